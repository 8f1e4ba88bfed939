/**
 * Proxies users' gRPC calls from a standby coordinator to the leader, without decoding them. The
 * connection has no credentials of its own, so the leader authorizes and audits the caller's token.
 */
import { once } from 'node:events'
import { type ClientDuplexStream, Metadata, type ServiceError, status } from '@grpc/grpc-js'
import { KeelsonError } from '../errors/index.ts'
import type { CallHead, Failure } from '../port/index.ts'
import { COORDINATORS_HEADER, isServerAddress } from './address-book.ts'
import { LAST_KNOWN_HEADER, LEADER_ONLY_HEADER } from './calls.ts'
import { type Channel, createChannel } from './channel.ts'
import { connected, sentDeadline } from './client.ts'
import type { CallArrival } from './handlers.ts'
import type { Method } from './methods.ts'
import { fromServiceError, isFromServer, isSafeToRetryElsewhere, toPortFailure } from './status.ts'

/** The server to forward to, and its CA. */
export interface ForwardTarget {
  /** "host:port". */
  readonly address: string
  readonly authorityPem: string
}

/** How a standby forwards calls, over gRPC or HTTP. */
export interface ForwardOptions {
  /** The server that answers instead of this one, if any. */
  readonly elsewhere?: (() => ForwardTarget | undefined) | undefined
  /** Headers that identify the client to that server. */
  readonly forwardingHeaders?: (peer: string) => Readonly<Record<string, string>>
}

/** Forwards the calls of one server. */
export interface CallForwarder {
  /** False if this server has to answer the call itself. */
  forward(method: Method<unknown, unknown>, call: CallArrival): boolean
  close(): void
}

/** Health is per coordinator, and the cluster's own components find the leader. */
const FORWARDED_PATH = /^\/(keelson\.v1|grpc\.reflection)\./
/** A client that asks for the coordinators' addresses goes on to the leader by itself. */
const LOCAL_HEADERS = [COORDINATORS_HEADER, LAST_KNOWN_HEADER, LEADER_ONLY_HEADER]
const CALLER_HEADER = /^(authorization|idempotency-key|keelson-.*(?<!-bin))$/
const IDLE_MS = 30_000

interface Upstream {
  readonly channel: Channel
  readonly calls: Set<AbortController>
  readonly idle: NodeJS.Timeout
}

/** Each client connection gets one to the leader, whose limits are per connection. */
export function createCallForwarder(options: ForwardOptions): CallForwarder {
  const upstreams = new Map<string, Upstream>()

  function upstreamFor({ address, authorityPem }: ForwardTarget, peer: string): Upstream {
    const key = `${peer} ${address} ${authorityPem}`
    const upstream: Upstream = upstreams.get(key) ?? {
      channel: createChannel({ servers: [address], authorityPem }),
      calls: new Set(),
      idle: setTimeout(() => {
        if (upstream.calls.size === 0 && upstreams.delete(key)) upstream.channel.close()
      }, IDLE_MS).unref(),
    }

    upstreams.set(key, upstream)
    return upstream
  }

  return {
    forward(method, call) {
      const [head, stream] = call
      const target = options.elsewhere?.()
      if (!target || !isServerAddress(target.address) || !mayForward(head)) return false

      const { calls, channel, idle } = upstreamFor(target, head.peer)
      const abort = new AbortController()
      calls.add(abort)
      stream.on('gone', () => abort.abort())

      const headers = { ...head.headers, ...options.forwardingHeaders?.(head.peer) }
      void relay(channel, method, [{ ...head, headers }, stream, call[2]], abort.signal)
        .catch((cause) =>
          stream.end(toPortFailure(leaderUnreachable(target.address, false, cause))),
        )
        .finally(() => {
          calls.delete(abort)
          idle.refresh()
        })

      return true
    },
    close() {
      for (const { calls, channel, idle } of upstreams.values()) {
        for (const call of calls) call.abort()
        clearTimeout(idle)
        channel.close()
      }

      upstreams.clear()
    },
  }
}

/** If the request may have been sent, clients must not simply repeat it elsewhere. */
export function leaderUnreachable(address: string, isSent: boolean, cause: unknown): KeelsonError {
  const message = `the leader at ${address} is not responding`
  if (!isSent) return new KeelsonError('UNAVAILABLE', message, { cause })

  const details = ['the change may still have been applied; check before retrying']
  return new KeelsonError('UNAVAILABLE', message, { cause, details, reason: 'outcome-unknown' })
}

function mayForward({ headers, path }: CallHead): boolean {
  return FORWARDED_PATH.test(path) && LOCAL_HEADERS.every((name) => headers[name] === undefined)
}

const asIs = (bytes: Buffer): Buffer => bytes

/** Raises only before the call is sent. On the wire, every call is a bidirectional stream. */
async function relay(
  channel: Channel,
  { requestStream, responseStream }: Method<unknown, unknown>,
  [{ deadlineMs, headers, path }, stream, request]: CallArrival,
  signal: AbortSignal,
): Promise<void> {
  const metadata = new Metadata()
  for (const [name, value] of Object.entries(headers)) {
    if (CALLER_HEADER.test(name)) metadata.set(name, String(value))
  }

  // One hop: two coordinators can briefly take each other for the leader.
  metadata.set(LEADER_ONLY_HEADER, 'yes')

  const connection = channel.connections()[0]!
  await connected(connection, Date.now() + channel.connectTimeoutMs, { signal })
  signal.throwIfAborted()

  const deadline = sentDeadline(deadlineMs)
  const call = connection.client.makeBidiStreamRequest(path, asIs, asIs, metadata, deadline)
  signal.addEventListener('abort', () => call.cancel(), { once: true })
  call.on('metadata', (received) => stream.head(200, ownHeaders(received)))
  call.on('data', (bytes: Buffer) => {
    if (!responseStream) stream.answer(bytes)
    else if (!stream.write(bytes)) call.pause()
  })
  stream.on('drain', () => call.resume())
  send(requestStream ? stream.incoming() : [request], call, signal).catch(() => call.cancel())
  await new Promise<void>((resolve) => {
    call.on('error', (error: ServiceError) => {
      stream.end(failureOf(error, connection.address))
      resolve()
    })
    call.on('end', resolve)

    // A paused stream that has all its messages emits nothing when it is cancelled.
    signal.addEventListener('abort', () => call.resume(), { once: true })
  })
  stream.end()
}

async function send(
  messages: AsyncIterable<Buffer> | Iterable<Buffer>,
  call: ClientDuplexStream<Buffer, Buffer>,
  signal: AbortSignal,
): Promise<void> {
  for await (const bytes of messages) {
    if (!call.write(bytes)) await once(call, 'drain', { signal })
  }

  call.end()
}

function failureOf(error: ServiceError, address: string): Failure {
  const { code, details, metadata } = error
  const isLost = code === status.UNAVAILABLE || code === status.CANCELLED
  if (isFromServer(error) || !(isLost || fromServiceError(error, address).code === 'UNAVAILABLE')) {
    return { code, details, trailers: ownHeaders(metadata) }
  }

  return toPortFailure(leaderUnreachable(address, !isSafeToRetryElsewhere(error), error))
}

/** Without the headers that this server's transport sets too. */
function ownHeaders(metadata: Metadata): Failure['trailers'] {
  const entries = Object.entries(metadata.toHttp2Headers())
  return Object.fromEntries(entries.filter(([name]) => name !== 'content-type' && name !== 'date'))
}
