/**
 * Accepts plain HTTP/1.1 and HTTP/2 requests on the network thread, and relays them to the main
 * thread.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import {
  createServer as createHttp2Server,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2'
import type { Duplex } from 'node:stream'
import type { TLSSocket } from 'node:tls'
import type { Server } from '@grpc/grpc-js'
import type { Client, Relay } from './relay.ts'

/** Answers requests. Those of HTTP/2 look the same. */
type WebListener = (request: IncomingMessage, response: ServerResponse) => void

/** Who takes connections of HTTP/1.1. */
export interface HttpServers {
  accept(connection: Duplex): void
  /** Connections end after the answers that are under way. */
  close(): void
}

/** Gives `listener` what comes over HTTP/1.1, and what comes to `grpc` and is not for it. */
export function createHttpServers(listener: WebListener, grpc: Server): HttpServers {
  // An import would load all that this module offers, such as `fetch`: megabytes.
  const http1 = process.getBuiltinModule('node:http').createServer(listener)
  let closing = false
  http1.on('request', (request, response) => {
    // What was not read of a request that is answered is in the way of the next one.
    response.on('finish', () => request.resume())
    response.on('close', () => {
      if (closing) http1.closeIdleConnections()
    })
  })

  // It never listens itself, and counts connections and their time only from this event on.
  http1.emit('listening')

  const http2 = createHttp2Server(listener as never)
  http2.on('request', (request, response) =>
    response.on('finish', () => request.complete || request.stream.close()),
  )
  divert(grpc, (stream, headers) => http2.emit('stream', stream, headers, 0, []))
  return {
    accept: (connection) => void http1.emit('connection', connection),
    close() {
      closing = true
      http1.close()
    },
  }
}

/** Passes a request to `relay`. */
export function relayHttpRequest(
  relay: Relay,
  ...[request, response]: Parameters<WebListener>
): void {
  const { headers, method = '', url = '' } = request
  const socket = request.socket as TLSSocket
  const peer = `${socket.remoteAddress}:${socket.remotePort}`
  const certificate = socket.authorized ? socket.getPeerCertificate()?.raw : undefined
  const client: Client = {
    head(status, told) {
      response.writeHead(status, told)

      // A body of unknown length may be long in coming.
      if (told['content-length'] === undefined) response.flushHeaders()
    },
    write: (bytes, sent) => void response.write(bytes, sent),
    answer: (bytes) => void response.end(bytes),
    end: () => void response.end(),
    cut: () => void response.destroy(),
    source: request,
  }

  const head = { method, url, headers, peer, certificate }
  const leave = relay.begin(client, (id) => ['request', id, head])

  // A broken connection is known by the end of its requests.
  response.on('close', leave).on('error', () => undefined)
}

/** The place where the library refuses streams that are not gRPC; it has no public one. */
interface Doorkeeper {
  _verifyContentType(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): boolean
}

function divert(
  grpc: Server,
  take: (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => void,
): void {
  const doorkeeper = grpc as unknown as Doorkeeper

  doorkeeper._verifyContentType = (stream, headers) => {
    if (headers['content-type']?.startsWith('application/grpc')) return true

    take(stream, headers)
    return false
  }
}
