/** HTTPS to vSphere, whose certificates are mostly signed by its own CA. */
import type { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http'
import { Agent, request } from 'node:https'
import { isIP } from 'node:net'
import { connect, getCACertificates, type TLSSocket } from 'node:tls'
import { KeelsonError } from '@keelson/shared/errors'
import type { Terminal } from '../../../../../terminal/index.ts'

/** Connections to one server. */
export interface Https extends Disposable {
  /** Resolves with the headers of any status. UNAVAILABLE if the connection fails. */
  send(url: URL, headers: OutgoingHttpHeaders, body?: string): Promise<IncomingMessage>
}

const SILENCE_MS = 120_000

/** SHA-256, or the SHA-1 by which vCenter names the certificates of its hosts. */
function matches(certificate: X509Certificate, wanted: string): boolean {
  const digits = (text: string): string => text.replace(/^sha-?256:|[: ]/gi, '').toUpperCase()
  return [certificate.fingerprint256, certificate.fingerprint].map(digits).includes(digits(wanted))
}

async function handshake(url: URL, signal: AbortSignal): Promise<TLSSocket> {
  const host = url.hostname.replace(/^\[|]$/g, '')
  const socket = connect({
    host,
    port: Number(url.port || 443),
    ...(!isIP(host) && { servername: host }),
    ca: getCACertificates('system'),
    // The callers judge the certificate before they send anything.
    rejectUnauthorized: false,
    timeout: SILENCE_MS,
  })

  socket.once('timeout', () => socket.destroy(new Error('no answer')))

  try {
    await once(socket, 'secureConnect', { signal })
    return socket.removeAllListeners('timeout')
  } catch (error) {
    socket.destroy()
    throw unreachable(url, error)
  }
}

/** The error for a connection that has failed, which may work at the next attempt. */
export function unreachable({ host }: URL, error: unknown): KeelsonError {
  if (error instanceof KeelsonError) return error

  const { code, message } = error as NodeJS.ErrnoException
  return new KeelsonError('UNAVAILABLE', `the connection to ${host} failed: ${message || code}`)
}

/** The fingerprint to hold the server to: a given one, one that a CA signs, or a confirmed one. */
export async function trustCertificate(
  { ask, signal }: Terminal,
  url: URL,
  given: string | undefined,
): Promise<string> {
  if (given !== undefined) return given

  const socket = await handshake(url, signal)
  const { fingerprint256 } = socket.getPeerX509Certificate()!
  socket.destroy()
  if (socket.authorized) return fingerprint256

  const problem = `the certificate of ${url.host} is not trusted (${socket.authorizationError})`
  const answer = await ask?.(`${problem}\nIts SHA-256 is ${fingerprint256}\nTrust it? [y/N] `)
  if (/^y(es)?$/i.test(answer?.trim() ?? '')) return fingerprint256

  throw new KeelsonError('FAILED_PRECONDITION', problem, {
    details: [
      "compare its SHA-256 fingerprint with the one on the server's console",
      `if it matches, pass --fingerprint ${fingerprint256}`,
    ],
  })
}

/** Every connection must show the certificate with this fingerprint. */
export function openHttps(origin: URL, fingerprint: string, signal: AbortSignal): Https {
  async function connectPinned(): Promise<TLSSocket> {
    const socket = await handshake(origin, signal)
    const shown = socket.getPeerX509Certificate()!
    if (matches(shown, fingerprint)) return socket

    socket.destroy()
    throw new KeelsonError('PERMISSION_DENIED', `${origin.host} shows another certificate`, {
      details: [`expected ${fingerprint}`, `found ${shown.fingerprint256}`],
    })
  }

  const agent = new Agent({ keepAlive: true })

  agent.createConnection = (_, done) => {
    connectPinned().then(
      (socket) => done!(null, socket),
      (error) => done!(error, undefined as never),
    )

    return undefined
  }

  return {
    send: (url, headers, body) =>
      new Promise((resolve, reject) => {
        const method = body === undefined ? 'GET' : 'POST'
        const call = request(url, { agent, method, headers, signal }, resolve)
        call.setTimeout(SILENCE_MS, () => call.destroy(new Error('no answer')))
        call.on('error', (error) => reject(unreachable(url, error))).end(body)
      }),
    [Symbol.dispose]: () => agent.destroy(),
  }
}

/** The whole body of a response. */
export async function bodyOf(url: URL, response: IncomingMessage): Promise<Buffer> {
  return Buffer.concat(
    await response.toArray().catch((error) => Promise.reject(unreachable(url, error))),
  )
}
