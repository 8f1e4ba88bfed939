/** Sends encoded requests to a coordinator: protobuf bytes over gRPC, and JSON text over HTTP. */
import { once } from 'node:events'
import { connect } from 'node:http2'
import { buffer } from 'node:stream/consumers'
import { fromBinary, toJson } from '@bufbuild/protobuf'
import { METHODS, routeOf } from './requests.ts'

/** A gRPC status. */
export interface Status {
  readonly code: number
  readonly message: string
  /** Of a batch. */
  readonly results?: readonly Status[]
}

/** One connection. */
export interface RawClient extends Disposable {
  send(route: string, request: Buffer | string, token: string): Promise<Status>
}

/** Connects to "host:port", and trusts the CA certificate `ca`. */
export function connectRaw(address: string, ca: string): RawClient {
  const session = connect(`https://${address}`, { ca })

  async function send(route: string, request: Buffer | string, token: string): Promise<Status> {
    const isJson = typeof request === 'string'
    const stream = session.request({
      ':method': 'POST',
      ':path': route,
      authorization: `Bearer ${token}`,
      'content-type': isJson ? 'application/json' : 'application/grpc',
    })

    const headers: Record<string, string> = {}
    stream.on('trailers', (trailers) => Object.assign(headers, trailers))
    stream.end(isJson ? request : grpcFrame(request))

    Object.assign(headers, (await once(stream, 'response'))[0])

    const body = await buffer(stream)
    if (isJson) return { code: 0, message: '', ...JSON.parse(body.toString()) }

    const message = decodeURIComponent(headers['grpc-message'] ?? '')
    const code = Number(headers['grpc-status'])
    if (code !== 0) return { code, message }

    const { output } = METHODS.find((method) => routeOf(method) === route)!
    return { code, message, ...(toJson(output, fromBinary(output, body.subarray(5))) as object) }
  }

  return { send, [Symbol.dispose]: () => session.destroy() }
}

function grpcFrame(message: Buffer): Buffer {
  const prefix = Buffer.alloc(5)
  prefix.writeUInt32BE(message.length, 1)
  return Buffer.concat([prefix, message])
}
