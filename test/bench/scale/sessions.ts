/**
 * Simulates many nodes in a process forked by `scale/main.ts`. Each has its own TLS connection,
 * certificate and session, connects like an agent, and reports its desired state as reached. Bare
 * HTTP/2 keeps nodes small. Reports the connection count to the parent.
 */

import { createPublicKey } from 'node:crypto'
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  type IncomingHttpHeaders,
} from 'node:http2'
import { connect as connectTls, createSecureContext, type SecureContext } from 'node:tls'
import { createConnectionStateMachine } from '@keelson/agent/connection/session'
import { simulateHardware } from '@keelson/agent/sim'
import { helloOf, modelReport } from '@keelson/coordinator/testing'
import { AgentServiceService } from '@keelson/shared/agent-api'
import { agentMessageCodec, coordinatorMessageCodec } from '@keelson/shared/codec'
import { CODES } from '@keelson/shared/errors'
import { type AgentMessage, type DesiredState, withDelta } from '@keelson/shared/model'
import { createSigningRequest, type KeyPairPem, loadAuthority, nodeUri } from '@keelson/shared/pki'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { CAPABILITIES, hostName, modelOf, POOL_SIZE } from './state.ts'

/** What a process is forked with, as JSON in its first argument. */
export interface SessionsOrder {
  readonly clusterId: string
  readonly authority: KeyPairPem
  readonly ports: readonly number[]
  /** The hosts of this process. */
  readonly from: number
  readonly to: number
}

/** What it tells each quarter of a second. */
export interface SessionsReport {
  readonly ready: boolean
  /** Hosts whose session was welcomed. */
  readonly connected: number
  readonly attempts: number
  readonly handshakes: number
  /** Sessions that were welcomed so far. */
  readonly welcomes: number
  /** Why a session ended last; empty if none has. */
  readonly lastEnd: string
  /** Longest time in which none of these hosts could send a heartbeat. */
  readonly stillMs: number
}

const { path, requestSerialize, responseDeserialize } = AgentServiceService.session
/** Readings go along with a heartbeat this often: about a kilobyte. */
const READINGS_EVERY_MS = 10_000
const TICK_MS = 100
/** One process stands for thousands of processors: those that are connected must get turns. */
const DIALS_PER_TICK = 50

const order = JSON.parse(process.argv[2]!) as SessionsOrder
const authority = await loadAuthority(order.authority, { clock: systemClock, rng: systemRng })
const { privateKeyPem } = await createSigningRequest('everybody')
const publicKey = new Uint8Array(
  createPublicKey(privateKeyPem).export({ type: 'spki', format: 'der' }),
)

const hosts: Awaited<ReturnType<typeof createHost>>[] = []
for (let index = order.from; index < order.to; index++) hosts.push(await createHost(index))
let [attempts, handshakes, welcomes] = [0, 0, 0]
let lastEnd = ''
let dialsLeft = 0
let stillMs = 0
const tell = () =>
  process.send!({
    ready: true,
    attempts,
    handshakes,
    welcomes,
    lastEnd,
    stillMs,
    connected: hosts.filter((host) => host.isActive()).length,
  })

tell()
process.once('message', () => {
  for (const host of hosts) host.start()
  let tickedAt = performance.now()
  setInterval(() => {
    stillMs = Math.max(stillMs, performance.now() - tickedAt)
    tickedAt = performance.now()
    dialsLeft = DIALS_PER_TICK
    for (const host of hosts) host.run()
  }, TICK_MS)
  setInterval(tell, 250)
})

async function createHost(index: number) {
  const node = hostName(index)
  const machine = createConnectionStateMachine(systemRng)
  const cert = await authority.sign({
    commonName: node,
    publicKey,
    usage: 'clientAuth',
    names: [{ type: 'url', value: nodeUri(order.clusterId, node) }],
    validForMs: 3_600_000,
  })

  const bootedAt = Date.now()
  const { cpuCount, memoryBytes, readings } = simulateHardware(modelOf(index), bootedAt)
  const ca = order.authority.certificatePem
  const secureContext = createSecureContext({ ca, cert, key: privateKeyPem })
  let session: ClientHttp2Session | undefined
  let stream: ClientHttp2Stream | undefined

  // Each of the orders in which agents try their coordinators is that of as many hosts.
  const ports = index % 2 === 0 ? order.ports : order.ports.toReversed()
  let server = Math.floor(index / 2)
  let ledgerGeneration = 0
  let desired: DesiredState | undefined
  let readAt = Date.now() - systemRng.next() * READINGS_EVERY_MS

  const send = (message: AgentMessage) => {
    const bytes = requestSerialize(agentMessageCodec.write(message))
    const head = Buffer.alloc(5)
    head.writeUInt32BE(bytes.length, 1)
    stream?.write(Buffer.concat([head, bytes]))
  }

  /** As agents do, it keeps a connection whose server has only asked it to call again. */
  function end(code?: unknown): void {
    if (stream === undefined) return

    stream.destroy()
    stream = undefined
    machine.failed(Date.now(), 'UNAVAILABLE')
    if (Number(code) === CODES.CANCELLED) return

    session?.destroy()
    session = undefined
    server++
  }

  function dial(): void {
    attempts++
    dialsLeft--

    if (!session || session.closed || session.destroyed) {
      session = connectTo(ports[server % ports.length]!, secureContext)
    }

    const headers = { 'content-type': 'application/grpc', te: 'trailers' }
    const own = session.request({ ':method': 'POST', ':path': path, ...headers })
    stream = own

    let said: IncomingHttpHeaders = {}

    const over = (cause?: unknown) => {
      if (stream !== own) return

      const why = decodeURIComponent(String(said['grpc-message'] ?? ''))
      lastEnd = `${machine.state()}: ${why || String(cause ?? 'closed')}`
      end(said['grpc-status'])
    }

    own.on('error', over).on('end', over).on('close', over)
    own.on('trailers', (trailers) => {
      said = trailers
    })

    let rest: Buffer = Buffer.alloc(0)
    own.on('data', (data: Buffer) => {
      rest = Buffer.concat([rest, data])

      while (rest.length >= 5 && rest.length >= 5 + rest.readUInt32BE(1)) {
        const length = rest.readUInt32BE(1)
        hear(rest.subarray(5, 5 + length))
        rest = rest.subarray(5 + length)
      }
    })

    const facts = { capabilities: CAPABILITIES, cpuCount, memoryBytes, ledgerGeneration }
    send({ type: 'hello', hello: helloOf(node, facts) })
  }

  function hear(bytes: Buffer): void {
    const message = coordinatorMessageCodec.read(responseDeserialize(bytes), 'message')
    if (message.type === 'welcome') {
      welcomes++
      machine.welcomed(Date.now(), message.welcome.heartbeatIntervalMs)
    } else if (message.type === 'desired' || message.type === 'delta') {
      desired = message.type === 'desired' ? message.desired : withDelta(desired, message.delta)
      ledgerGeneration = desired.generation
      send({ type: 'observed', observed: modelReport(desired, { pool: () => POOL_SIZE }) })
    }
  }

  return {
    isActive: () => machine.state() === 'Active',
    start: () => machine.start(Date.now()),
    run(): void {
      if (dialsLeft <= 0 && machine.state() === 'Backoff') return

      const now = Date.now()
      const action = machine.run(now)
      if (action === 'Connect') dial()
      if (action === 'Disconnect') end()
      if (action !== 'Heartbeat') return

      const isDue = now - readAt >= READINGS_EVERY_MS
      if (isDue) readAt = now

      send({
        type: 'heartbeat',
        ledgerGeneration,
        ...(isDue && { readings: readings(now, bootedAt) }),
      })
    },
  }
}

/** Its streams tell when it breaks. */
function connectTo(port: number, secureContext: SecureContext): ClientHttp2Session {
  const socket = connectTls({
    host: '127.0.0.1',
    port,
    secureContext,
    ALPNProtocols: ['h2'],
    checkServerIdentity: () => undefined,
  })

  socket.once('secureConnect', () => handshakes++)

  // Reading the server's name is a tenth of a host's work here, and none of the server's.
  const createConnection = () => Object.assign(socket, { getPeerCertificate: () => ({}) })
  return connect(`https://127.0.0.1:${port}`, { createConnection }).on('error', () => undefined)
}
