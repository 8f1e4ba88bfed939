/**
 * The baseline for session cost: a grpc-js TLS server that accepts every node, ignores its messages
 * and has no cluster state.
 */
import * as grpc from '@grpc/grpc-js'
import { AgentServiceService } from '@keelson/shared/agent-api'
import { coordinatorMessageCodec } from '@keelson/shared/codec'

/** What it is started with, as JSON in BENCH_BARE_SERVER. */
export interface BareOrder {
  readonly port: number
  readonly authorityPem: string
  readonly certificatePem: string
  readonly privateKeyPem: string
}

const order = JSON.parse(process.env.BENCH_BARE_SERVER!) as BareOrder
const welcome = coordinatorMessageCodec.write({
  type: 'welcome',
  welcome: { clusterId: 'bench', heartbeatIntervalMs: 2_500, inventoryHashes: {} },
})

const server = new grpc.Server({ 'grpc.enable_channelz': 0 })
server.addService(
  { session: { ...AgentServiceService.session, requestDeserialize: (bytes: Buffer) => bytes } },
  {
    session(call: grpc.ServerDuplexStream<Buffer, unknown>) {
      call.on('error', () => undefined).resume()
      call.write(welcome)
    },
  },
)

const credentials = grpc.ServerCredentials.createSsl(
  Buffer.from(order.authorityPem),
  [
    {
      cert_chain: Buffer.from(order.certificatePem),
      private_key: Buffer.from(order.privateKeyPem),
    },
  ],
  true,
)

server.bindAsync(`127.0.0.1:${order.port}`, credentials, (error) => {
  if (error) throw error
})
