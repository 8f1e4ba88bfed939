/**
 * A TLS listener that selects the protocol by ALPN. Client certificates are requested but optional:
 * callers are authorized later, and an enrolling agent has none.
 */
import { constants } from 'node:crypto'
import { lookup } from 'node:dns/promises'
import { type AddressInfo, createServer as createTcpServer, isIP, type Socket } from 'node:net'
import {
  createServer,
  type SecureContext,
  type SecureContextOptions,
  type TLSSocket,
} from 'node:tls'
import type { KeyPairPem } from '../pki/index.ts'
import { systemClock } from '../runtime/index.ts'
import { createAdmissionQueue } from './admission-queue.ts'
import type { PortConfig } from './frames.ts'
import { createHandshakeLimiter } from './handshakes.ts'

export interface ListenerOptions
  extends Pick<PortConfig, 'listen' | 'authorityPem' | 'pair' | 'idleMs'> {
  /** Another certificate for who asks for this name; undefined for the usual one. */
  readonly contextFor: ((serverName: string) => Promise<SecureContext | undefined>) | undefined
  /** Who takes a connection, by names of ALPN; of those that a client offers the first counts. */
  readonly protocols: Readonly<Record<string, (connection: TLSSocket) => void>>
}

type Done = (error: Error | null, context?: SecureContext) => void

/** A listener, first closed. */
export interface Listener {
  /** Opens the port and returns its number. Raises why it cannot be had. */
  listen(): Promise<number>
  /** Shows this certificate, and trusts these CAs, from the next handshake on. */
  show(pair: KeyPairPem, authorityPem: string): void
  /** Takes no more connections; those there are have `graceMs` to end by themselves. */
  close(graceMs: number): Promise<void>
}

/** What a client speaks that does not say: it is no client of gRPC. */
const UNSAID = 'http/1.1'

/** Connections that wait in the kernel: as many as `net.core.somaxconn` allows. */
const BACKLOG = 65_535

/** Who has said nothing for so long is given up, as is a handshake that takes as long. */
const SILENT_MS = 120_000

export function createListener(options: ListenerOptions): Listener {
  const { authorityPem, contextFor, idleMs, listen, pair, protocols } = options
  const listeners: ReturnType<typeof createTcpServer>[] = []
  const connections = new Set<Socket>()
  const handshakes = createHandshakeLimiter(systemClock)
  const turns = createAdmissionQueue()
  let closing = false
  const tls = createServer({
    ALPNProtocols: Object.keys(protocols),
    requestCert: true,
    rejectUnauthorized: false,
    ...contextOf(authorityPem, pair),
    ...(contextFor && {
      SNICallback: async (name: string, done: Done) => done(null, await contextFor(name)),
    }),
  })

  tls.on('tlsClientError', (_, connection) => connection.destroy())
  tls.on('secureConnection', async (connection) => {
    // Handlers learn of a broken connection through their calls.
    connection.on('error', () => undefined)
    handshakes.end(connection)
    await turns.next()
    const protocol = closing ? undefined : protocols[connection.alpnProtocol || UNSAID]
    if (protocol && !connection.destroyed) protocol(connection)
    else connection.end()
  })

  async function shakeHands(socket: Socket): Promise<void> {
    // A socket that has closed may not know its peer any more.
    const peer = { remoteAddress: socket.remoteAddress, remotePort: socket.remotePort }
    await handshakes.begin(peer)
    socket.once('close', () => handshakes.end(peer))
    await turns.last()
    if (socket.destroyed) handshakes.end(peer)
    else tls.emit('connection', socket)
  }

  /** Listens on one address; the handshakes of all are the work of one server. */
  function listenOn(host: string, port: number): Promise<number> {
    const { promise, resolve, reject } = Promise.withResolvers<number>()
    const alive = { keepAlive: true, keepAliveInitialDelay: idleMs }
    const listener = createTcpServer({ noDelay: true, ...alive }, (socket) => {
      connections.add(socket)
      socket.on('close', () => connections.delete(socket))
      socket.on('error', () => undefined)
      socket.setTimeout(SILENT_MS, () => socket.destroy())

      // Its turn begins with its first word, or the words of thousands would be taken at once.
      socket.once('readable', () => {
        socket.setTimeout(0)
        if (socket.readableLength === 0) socket.destroy()
        else void shakeHands(socket)
      })
    })

    // Later errors are of one connection, such as one file too many: the others go on.
    listener.on('error', reject)
    listener.listen({ host, port, backlog: BACKLOG }, () => {
      listeners.push(listener)
      resolve((listener.address() as AddressInfo).port)
    })

    return promise
  }

  return {
    async listen() {
      const [, host = '', asked] = /^\[?(.*?)\]?:(\d+)$/.exec(listen) ?? []
      let port = Number(asked)
      const problems: unknown[] = []
      try {
        for (const address of await addressesOf(host)) {
          port = await listenOn(address, port).catch((error) => {
            problems.push(error)
            return port
          })
        }
      } catch (error) {
        problems.push(error)
      }

      if (listeners.length > 0) return port
      throw listenCause(problems[0])
    },

    show: (next, trustedPem) => tls.setSecureContext(contextOf(trustedPem, next)),

    async close(graceMs) {
      closing = true
      const force = setTimeout(() => {
        for (const connection of connections) connection.destroy()
      }, graceMs)

      const closed = listeners.map((one) => new Promise<unknown>((resolve) => one.close(resolve)))
      await Promise.all(closed)
      clearTimeout(force)
    },
  }
}

function contextOf(
  authorityPem: string,
  { certificatePem, privateKeyPem }: KeyPairPem,
): SecureContextOptions {
  return {
    ca: authorityPem,
    cert: certificatePem,
    key: privateKeyPem,
    // Tickets take a fifth of a handshake, and none of our clients comes back with one.
    secureOptions: constants.SSL_OP_NO_TICKET,
    // The transport's clients take their ciphers from there, too.
    ciphers: process.env.GRPC_SSL_CIPHER_SUITES,
  }
}

async function addressesOf(host: string): Promise<readonly string[]> {
  if (isIP(host) !== 0) return [host]
  if (host === '') throw new Error('it names no address; 0.0.0.0 stands for all of them')
  return (await lookup(host, { all: true })).map(({ address }) => address)
}

const LISTEN_PROBLEMS: Readonly<Record<string, string>> = {
  EADDRINUSE: 'another program is using this port',
  EACCES: 'ports below 1024 require root',
  EADDRNOTAVAIL: 'this host does not have this address',
}

/** People know these by name. */
function listenCause(cause: unknown): unknown {
  const code = String((cause as { readonly code?: unknown } | undefined)?.code)
  const known = LISTEN_PROBLEMS[code]
  return known === undefined ? cause : new Error(`${known} (${code})`)
}
