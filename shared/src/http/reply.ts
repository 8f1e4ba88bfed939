/** Wraps an HTTP response so that only the first reply is sent. */
import type { KeelsonError } from '../errors/index.ts'
import type { ReportCodec, WebResponse } from '../grpc/index.ts'
import { errorResponseHead, statusJson } from './status.ts'

/** Responses must not be cached, framed, rendered as a page or loaded cross-origin. */
const PROTECTION = {
  'cache-control': 'no-store',
  'content-security-policy': "default-src 'none'; frame-ancestors 'none'",
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
}

/** The answer to one request. */
export interface Reply {
  readonly response: WebResponse
  /** Whether the response is complete or the client has disconnected. */
  isOver(): boolean
  /** Sends status and headers ahead of a body that comes in pieces. */
  begin(type: string): void
  json(status: number, text: string, headers?: Readonly<Record<string, string>>): void
  text(status: number, line: string): void
  refuse(error: KeelsonError): void
}

/** Wraps a response. */
export function createReply(response: WebResponse, reports: ReportCodec | undefined): Reply {
  let isClosed = false
  response.on('close', () => {
    isClosed = true
  })

  // The handler learns of a broken connection when the call ends.
  response.on('error', () => undefined)

  const send = (status: number, type: string, body: string, headers = {}) => {
    if (isClosed || response.headersSent) return

    const length = { 'content-length': Buffer.byteLength(body) }
    response.writeHead(status, { ...PROTECTION, 'content-type': type, ...length, ...headers })
    response.end(body)
  }

  const reply: Reply = {
    response,
    isOver: () => isClosed || response.writableEnded,
    begin(type) {
      if (isClosed || response.headersSent) return

      response.writeHead(200, { ...PROTECTION, 'content-type': type })
    },
    json: (status, text, headers) => send(status, 'application/json', `${text}\n`, headers),
    text: (status, line) => send(status, 'text/plain; charset=utf-8', `${line}\n`),
    refuse(error) {
      const { headers, status } = errorResponseHead(error)
      reply.json(status, JSON.stringify(statusJson(error, reports)), headers)
    },
  }

  return reply
}
