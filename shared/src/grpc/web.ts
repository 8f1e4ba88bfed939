/** Dispatches plain HTTP/1.1 and HTTP/2 requests from the network thread to a listener. */
import type { OutgoingHttpHeaders } from 'node:http'
import { Writable } from 'node:stream'
import type { PortCallStream, RequestHead } from '../port/index.ts'

/** A request whose body is read only on demand. */
export interface WebRequest extends RequestHead {
  /** Raises when it breaks off. */
  readonly body: AsyncIterable<Buffer>
}

/** An answer. It emits "close" when it has ended, or its client has left. */
export interface WebResponse extends Writable {
  readonly headersSent: boolean
  /** Adds a header to those of `writeHead`. */
  setHeader(name: string, value: string): void
  writeHead(status: number, headers: OutgoingHttpHeaders): void
}

/** Answers requests. */
export type WebListener = (request: WebRequest, response: WebResponse) => void

/** Has `listener` answer a request. */
export function dispatchWebRequest(
  listener: WebListener,
  head: RequestHead,
  stream: PortCallStream,
): void {
  const told: OutgoingHttpHeaders = {}
  const body = new Writable({
    write(bytes, _, done) {
      if (stream.write(bytes)) done()
      else stream.once('drain', done)
    },
    final(done) {
      stream.end()
      done()
    },
    destroy(_, done) {
      stream.cut()
      done(null)
    },
  })

  const response = Object.assign(body, {
    headersSent: false,
    setHeader(name: string, value: string) {
      told[name] = value
    },
    writeHead(status: number, headers: OutgoingHttpHeaders) {
      response.headersSent = true
      stream.head(status, { ...told, ...headers })
    },
  })

  stream.on('gone', () => body.destroy())
  listener({ ...head, body: stream.incoming() }, response)
}
