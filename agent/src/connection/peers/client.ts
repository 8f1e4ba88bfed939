/** Client for requests and byte streams to another node's agent, over mTLS. */
import { once } from 'node:events'
import { IncomingMessage } from 'node:http'
import { request as dial, type RequestOptions } from 'node:https'
import type { Duplex } from 'node:stream'
import { text } from 'node:stream/consumers'
import type { TLSSocket } from 'node:tls'
import { type Code, KeelsonError } from '@keelson/shared/errors'
import type { Clock } from '@keelson/shared/runtime'
import { authenticatePeer, type PeerCredentials, peerTlsOptions } from './authentication.ts'
import { PEER_PORT } from './listener.ts'

/** Another node of the cluster. */
export interface PeerEndpoint {
  readonly node: string
  /** UID of the node's record, because another node may have had the same name before. */
  readonly uid: string
  readonly address: string
  /** Default: PEER_PORT. */
  readonly port?: number
}

/** What a call is made with. */
export interface CallOptions {
  readonly proof: PeerCredentials
  readonly clock: Clock
  readonly signal: AbortSignal
}

const ANSWER_MS = 30_000

/**
 * Sends a request to a peer. Throws the peer's error, or UNAVAILABLE. `first` runs once connected;
 * if it throws, nothing is sent.
 */
export async function callPeer(
  to: PeerEndpoint,
  path: string,
  options: CallOptions,
  first?: () => Promise<void>,
): Promise<unknown> {
  const signal = AbortSignal.any([options.signal, AbortSignal.timeout(ANSWER_MS)])
  const response = await send(to, { path, method: 'POST', signal }, options, first)
  if (!(response instanceof IncomingMessage)) {
    throw new KeelsonError('INTERNAL', 'the peer node sent a response instead of a stream')
  }

  return JSON.parse(await text(response))
}

/** Opens a stream to a path on a peer. Throws the peer's error, or UNAVAILABLE. */
export async function openPeerStream(
  to: PeerEndpoint,
  path: string,
  options: CallOptions,
): Promise<Duplex> {
  const headers = { connection: 'upgrade', upgrade: 'raw' }
  const stream = await send(to, { path, headers, signal: options.signal }, options)
  if (stream instanceof IncomingMessage) {
    throw new KeelsonError('INTERNAL', 'the peer node sent a stream instead of a response')
  }

  return stream
}

async function send(
  to: PeerEndpoint,
  request: RequestOptions,
  { clock, proof }: CallOptions,
  first?: () => Promise<void>,
): Promise<IncomingMessage | Duplex> {
  const { address: host, node, port = PEER_PORT, uid } = to
  const call = dial({
    host,
    port,
    agent: false,
    ...peerTlsOptions(proof),
    ...request,
    // Who it is, is looked at below, before anything is sent.
    rejectUnauthorized: false,
  })

  call.on('error', () => undefined)

  try {
    const [socket] = (await once(call, 'socket')) as [TLSSocket]
    await once(socket, 'secureConnect')

    const found = authenticatePeer(socket, proof, clock, (name) =>
      name === node ? uid : undefined,
    )
    if (found !== node) {
      throw new KeelsonError('UNAUTHENTICATED', `${found} answers at the address of ${node}`)
    }

    await first?.()

    // A socket that has already closed emits no more events.
    if (socket.destroyed) throw new Error('the connection has ended')

    const answered = Promise.race([
      once(call, 'response') as Promise<[IncomingMessage]>,
      once(call, 'upgrade').then(([, stream, head]) => {
        if (head.length > 0) stream.unshift(head)
        return [stream as Duplex]
      }),
    ])

    call.end()

    const [response] = await answered
    if (!(response instanceof IncomingMessage) || response.statusCode === 200) return response

    const { code, message } = JSON.parse(await text(response)) as { code: Code; message: string }
    throw new KeelsonError(code, `${node}: ${message}`)
  } catch (error) {
    call.destroy()
    if (error instanceof KeelsonError) throw error
    throw new KeelsonError('UNAVAILABLE', `${node} does not answer at ${host} port ${port}`, {
      cause: error,
    })
  }
}
