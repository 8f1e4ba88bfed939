/**
 * Accepts gRPC calls from grpc-js and relays them to the main thread, without decoding their
 * messages.
 */
import type { EventEmitter } from 'node:events'
import type { IncomingHttpHeaders } from 'node:http'
import {
  Metadata,
  type Server,
  type ServerDuplexStream,
  type ServerUnaryCall,
  type ServerWritableStream,
  type sendUnaryData,
  status,
} from '@grpc/grpc-js'
import { type CallHead, type Failure, type PortMethod, packBytes } from './frames.ts'
import type { Client, Relay } from './relay.ts'

type Unary = ServerUnaryCall<Buffer, Buffer>
type Stream = ServerWritableStream<Buffer, Buffer>
type Session = ServerDuplexStream<Buffer, Buffer>

const same = (bytes: Buffer) => bytes
const AS_BYTES = {
  requestSerialize: same,
  requestDeserialize: same,
  responseSerialize: same,
  responseDeserialize: same,
}

const CUT: Failure = {
  code: status.INTERNAL,
  details: 'the response was interrupted',
  trailers: {},
}

/** Has `server` pass the calls of a method to `relay`. */
export function addMethod(server: Server, method: PortMethod, relay: Relay): void {
  const { isServed, name, path, requestStream, responseStream } = method

  function pass(call: Unary | Stream | Session, respond?: sendUnaryData<Buffer>): void {
    const client = respond ? unaryClient(call, respond) : streamClient(call as Stream | Session)
    const request = 'request' in call ? packBytes(call.request) : ''
    const head = headOf(call)
    const leave = relay.begin(client, (id) => ['call', id, head, request])
    const events: EventEmitter = call
    events.on('cancelled', leave)
  }

  const definition = { path, requestStream, responseStream, ...AS_BYTES }
  server.addService({ [name]: definition }, isServed ? { [name]: pass } : {})
}

function headOf(call: Unary | Stream | Session): CallHead {
  const headers: IncomingHttpHeaders = {}
  for (const [name, value] of Object.entries(call.metadata.getMap())) headers[name] = String(value)
  const certificate = call.getAuthContext().sslPeerCertificate?.raw
  const deadlineMs = Number(call.getDeadline())
  return { path: call.getPath(), peer: call.getPeer(), deadlineMs, headers, certificate }
}

function metadataOf(headers: Failure['trailers']): Metadata {
  return Metadata.fromHttp2Headers(headers as IncomingHttpHeaders)
}

function errorOf({ code, details, trailers }: Failure) {
  return { code, details, metadata: metadataOf(trailers) }
}

function unaryClient(call: Pick<Unary, 'sendMetadata'>, respond: sendUnaryData<Buffer>): Client {
  const fail = (failure = CUT) => respond(errorOf(failure))
  return {
    head: (_, headers) => call.sendMetadata(metadataOf(headers)),
    write: () => fail(),
    answer: (bytes) => respond(null, bytes),
    end: fail,
    cut: fail,
  }
}

function streamClient(call: Stream | Session): Client {
  const end = (failure?: Failure) =>
    void (failure ? call.emit('error', errorOf(failure)) : call.end())

  return {
    head: (_, headers) => call.sendMetadata(metadataOf(headers)),
    write: (bytes, sent) => void call.write(bytes, sent),
    answer: () => end(CUT),
    end,
    cut: () => end(CUT),
    ...(!('request' in call) && { source: call, isSession: true }),
  }
}
