/** The mTLS server for connections from other nodes. It listens only while a peer is expected. */
import { once } from 'node:events'
import { createServer } from 'node:https'
import { createServer as createTcpServer } from 'node:net'
import type { Duplex } from 'node:stream'
import type { TLSSocket } from 'node:tls'
import { KeelsonError } from '@keelson/shared/errors'
import type { Clock } from '@keelson/shared/runtime'
import { authenticatePeer, type PeerCredentials, peerTlsOptions } from './authentication.ts'
import { type ChunkInspector, joinStreams } from './splice.ts'

/** The default listening port, the same on every node. */
export const PEER_PORT = 6092

/** After this the kernel asks whether a visitor is still there. */
const SILENT_MS = 5_000

/** The listener's address, credentials and handlers. */
export interface PeerListenerOptions {
  readonly address: string
  /** Default: PEER_PORT. */
  readonly port?: number
  /** Read for each connection, because the certificate and the CAs change while it listens. */
  readonly proof: () => Promise<PeerCredentials>
  readonly clock: Clock
  /** The record UID of an expected node; undefined for any other node. */
  readonly uidOf: (node: string) => string | undefined
  /** Handles a request from `node`; errors are sent to the caller. */
  readonly answer: (node: string, path: string) => Promise<object>
  /** Connects `node` with what is at that path; raises if it may not. */
  readonly connect: (node: string, path: string) => Promise<PeerUpstream>
}

/** The local stream that a peer is connected to, with an optional inspector of the peer's data. */
export interface PeerUpstream {
  readonly stream: Duplex
  readonly look?: ChunkInspector
}

export interface PeerListener {
  /** Ends what goes through it, too. */
  close(): Promise<void>
}

/** Starts listening. Throws UNAVAILABLE if the port cannot be bound. */
export async function listenForPeers(options: PeerListenerOptions): Promise<PeerListener> {
  const { address, clock, port = PEER_PORT, uidOf } = options
  let proof = await options.proof()
  const visitors = new Set<Duplex>()

  /** Throws for an unexpected peer. */
  const visitorOf = (socket: Duplex) => {
    const node = authenticatePeer(socket as TLSSocket, proof, clock, uidOf)
    if (uidOf(node) === undefined) {
      throw new KeelsonError('PERMISSION_DENIED', `no connection is expected from node ${node}`)
    }

    return node
  }

  const server = createServer({ requestCert: true, rejectUnauthorized: true })
  const listener = createTcpServer({
    pauseOnConnect: true,
    noDelay: true,
    // A visitor that has gone while the network was cut would be waited for for ever.
    keepAlive: true,
    keepAliveInitialDelay: SILENT_MS,
  })

  listener.on('connection', async (socket) => {
    visitors.add(socket)
    socket.once('close', () => visitors.delete(socket))
    socket.on('error', () => undefined)

    try {
      proof = await options.proof()
      server.setSecureContext(peerTlsOptions(proof))
      if (!socket.destroyed) server.emit('connection', socket)
    } catch {
      socket.destroy()
    }
  })
  server.on('request', async (request, response) => {
    const answer = await Promise.resolve()
      .then(() => options.answer(visitorOf(request.socket), request.url ?? ''))
      .then((body) => ({ status: 200, body }), refusalOf)

    response.writeHead(answer.status, { 'content-type': 'application/json' })
    response.end(JSON.stringify(answer.body))
  })
  server.on('upgrade', async (request, socket, head) => {
    socket.on('error', () => undefined)

    try {
      const { look, stream } = await options.connect(visitorOf(socket), request.url ?? '')
      socket.write(
        'HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: raw\r\n\r\n',
      )

      if (head.length > 0) socket.unshift(head)

      joinStreams(socket, stream, look)
      return
    } catch (error) {
      const { body, status } = refusalOf(error)
      const text = JSON.stringify(body)
      if (socket.writable) {
        socket.end(
          `HTTP/1.1 ${status} No\r\nContent-Length: ${Buffer.byteLength(text)}\r\n\r\n${text}`,
        )
      }
    }

    socket.end()
  })
  listener.listen(port, address)
  await once(listener, 'listening').catch((cause) => {
    throw new KeelsonError('UNAVAILABLE', `cannot listen at ${address} port ${port}`, { cause })
  })

  return {
    async close() {
      const closed = once(listener, 'close')
      listener.close()
      for (const one of visitors) one.destroy()
      await closed
    },
  }
}

function refusalOf(error: unknown) {
  const { code, message } = KeelsonError.from(error)
  return { status: 409, body: { code, message } }
}
