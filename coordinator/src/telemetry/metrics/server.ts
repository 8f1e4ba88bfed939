/**
 * The Prometheus endpoint. On a loopback address it is unauthenticated HTTP. Otherwise it is HTTPS
 * with the coordinator's certificate, and requires a user token.
 */
import {
  createServer as createPlainServer,
  type IncomingMessage,
  type RequestListener,
} from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { CODES, KeelsonError } from '@keelson/shared/errors'
import { bearerToken, type CallContext } from '@keelson/shared/grpc'

type Scrape = Pick<CallContext, 'header' | 'method' | 'peer'>

/** What the endpoint needs. */
export interface MetricsServerOptions {
  /** "host:port". */
  readonly listen: string
  /** The present certificate. */
  readonly certificate: () => { readonly certificatePem: string; readonly privateKeyPem: string }
  /** Raises UNAUTHENTICATED for a token that is not valid. */
  readonly authenticate: (token: string) => void
  /** Called for each scrape that `authenticate` refuses. */
  readonly onRefused?: (scrape: Scrape, error: unknown) => void
  readonly render: () => Promise<string>
  readonly onError: (error: unknown) => void
}

/** A running endpoint. */
export interface MetricsServer {
  readonly port: number
  close(): void
}

/** Starts the endpoint; raises UNAVAILABLE if the address cannot be listened on. */
export async function serveMetrics(options: MetricsServerOptions): Promise<MetricsServer> {
  const colon = options.listen.lastIndexOf(':')
  const host = options.listen.slice(0, colon).replace(/^\[|\]$/g, '')
  const isOpen = /^(127(\.\d+){3}|::1|localhost)$/.test(host)
  const listener = answer(options, isOpen)
  const server = isOpen ? createPlainServer(listener) : serveTls(options, listener)
  await new Promise<void>((resolve, reject) => {
    server.once('error', (cause) =>
      reject(
        new KeelsonError('UNAVAILABLE', `metrics cannot be served on ${options.listen}`, { cause }),
      ),
    )
    server.listen(Number(options.listen.slice(colon + 1)), host, resolve)
  })

  return {
    port: (server.address() as AddressInfo).port,
    close() {
      server.close()
      server.closeAllConnections()
    },
  }
}

function serveTls({ certificate }: MetricsServerOptions, listener: RequestListener) {
  const context = () => {
    const { certificatePem, privateKeyPem } = certificate()
    return { cert: certificatePem, key: privateKeyPem }
  }

  const server = createTlsServer(context(), listener)

  // Certificates are renewed while the server runs; each connection begins with the present one.
  return server.prependListener('connection', () => server.setSecureContext(context()))
}

function checkToken(options: MetricsServerOptions, { headers, socket }: IncomingMessage): void {
  try {
    options.authenticate(bearerToken(headers.authorization) ?? '')
  } catch (error) {
    const peer = `${socket.remoteAddress}:${socket.remotePort}`
    const header: Scrape['header'] = (name) => headers[name]?.toString()
    options.onRefused?.({ header, method: 'GetMetrics', peer }, error)
    throw error
  }
}

function answer(options: MetricsServerOptions, isOpen: boolean): RequestListener {
  return async (request, response) => {
    const say = (status: number, text: string, headers = {}) =>
      response
        .writeHead(status, { 'content-type': 'text/plain; charset=utf-8', ...headers })
        .end(text)
    if (request.url !== '/metrics') return say(404, 'there is only /metrics\n')
    if (request.method !== 'GET') return say(405, 'only GET\n', { allow: 'GET' })

    try {
      if (!isOpen) checkToken(options, request)

      const text = await options.render()
      say(200, text, { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' })
    } catch (error) {
      const { code, message } = KeelsonError.from(error)
      if (CODES[code] === CODES.UNAUTHENTICATED) {
        return say(401, `${message}\n`, { 'www-authenticate': 'Bearer' })
      }

      if (CODES[code] === CODES.PERMISSION_DENIED) return say(403, `${message}\n`)
      if (code === 'RESOURCE_EXHAUSTED') return say(429, `${message}\n`)

      options.onError(error)
      say(503, 'the metrics cannot be read at present\n')
    }
  }
}
