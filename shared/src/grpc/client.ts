/**
 * Makes gRPC calls as promises and async iterables, with a deadline, an abort signal and failover
 * to the next server. A call is given to another server only if the first one cannot have begun to
 * act on it; otherwise the caller learns that the call may have had its effect.
 */

import { setTimeout as delay } from 'node:timers/promises'
import * as grpc from '@grpc/grpc-js'
import { errorChain, KeelsonError } from '../errors/index.ts'
import { LONGEST_TIMER_MS } from '../runtime/index.ts'
import { COORDINATORS_HEADER } from './address-book.ts'
import { LEADER_ONLY_HEADER } from './calls.ts'
import { withCertificateDates } from './certificate-dates.ts'
import type { Channel, Connection } from './channel.ts'
import { createConnectionRace } from './connection-race.ts'
import { createDuplexSession, type DuplexSession } from './duplex.ts'
import type { DuplexMethod, StreamMethod, UnaryMethod } from './methods.ts'
import { fromServiceError, isSafeToRetryElsewhere } from './status.ts'
import { MAX_TRAILER_BYTES, TRAILER_LIMIT_HEADER } from './trailers.ts'

/** How long to wait, and what to send along. */
export interface CallOptions {
  /** Time for the whole call, all servers together; 30 s for a unary call, none for a stream. */
  readonly timeoutMs?: number
  /** Cancels the call. */
  readonly signal?: AbortSignal
  /** Headers. */
  readonly metadata?: Readonly<Record<string, string>>
  /** Called with the headers that the server sends before a unary response, if any. */
  readonly onHeaders?: (header: (name: string) => string | undefined) => void
}

/** One request, one response. Raises what the server raised, or UNAVAILABLE, DEADLINE_EXCEEDED… */
export function callUnary<Req, Res>(
  channel: Channel,
  method: UnaryMethod<Req, Res>,
  request: Req,
  options: CallOptions = {},
): Promise<Res> {
  const deadline = Date.now() + (options.timeoutMs ?? 30_000)
  return onFirstServer(channel, options, deadline, ({ client }) => {
    const { promise, resolve, reject } = Promise.withResolvers<Res>()
    const call = client.makeUnaryRequest(
      method.path,
      method.requestSerialize,
      method.responseDeserialize,
      request,
      metadataOf(channel, options),
      sentDeadline(deadline),
      (error, response) => (error ? reject(error) : resolve(response as Res)),
    )

    call.on('metadata', (headers) => learnFrom(channel, headers))

    const { onHeaders } = options
    if (onHeaders) {
      call.on('metadata', (headers) => onHeaders((name) => headers.get(name)[0]?.toString()))
    }

    return cancelOnAbort(call, options.signal, promise)
  })
}

/**
 * One request, many responses. Ending the loop early cancels the call; a slow loop slows the server
 * down. Raises as `callUnary` does; another server is tried only before the first response.
 */
export async function* callStream<Req, Res>(
  channel: Channel,
  method: StreamMethod<Req, Res>,
  request: Req,
  options: CallOptions = {},
): AsyncGenerator<Res, void, undefined> {
  const deadline = deadlineOf(options)
  let address = ''
  let call: grpc.ClientReadableStream<Res> | undefined
  const cancel = () => call?.cancel()
  options.signal?.addEventListener('abort', cancel, { once: true })

  try {
    const { responses, first } = await onFirstServer(channel, options, deadline, async (server) => {
      address = server.address
      call = server.client.makeServerStreamRequest(
        method.path,
        method.requestSerialize,
        method.responseDeserialize,
        request,
        metadataOf(channel, options),
        sentDeadline(deadline),
      )

      // The iterator reports errors; an error event without a listener would end the process.
      call.on('error', () => undefined)
      if (options.signal?.aborted) cancel()

      const responses: AsyncIterator<Res> = call.iterator({ destroyOnReturn: false })
      return { responses, first: await responses.next() }
    })

    for (let next = first; !next.done; next = await responses.next()) yield next.value
  } catch (error) {
    throw explain(error, address, channel, options)
  } finally {
    options.signal?.removeEventListener('abort', cancel)
    cancel()
  }
}

/**
 * Opens a session and resolves once a server has let this side in. Raises as `callUnary` does. A
 * session that a server ends with UNAVAILABLE makes the next `openSession` begin with another.
 */
export async function openSession<Out, In>(
  channel: Channel,
  method: DuplexMethod<Out, In>,
  options: CallOptions = {},
): Promise<DuplexSession<In, Out>> {
  const { signal } = options
  const deadline = deadlineOf(options)
  return onFirstServer(channel, options, deadline, async (connection) => {
    const call = connection.client.makeBidiStreamRequest(
      method.path,
      method.requestSerialize,
      method.responseDeserialize,
      metadataOf(channel, options),
      sentDeadline(deadline),
    )

    // An error event without a listener would end the process.
    call.on('error', () => undefined)

    const { session, over } = createDuplexSession<In, Out>(call, {
      halfCloses: true,
      read: () => call.iterator({ destroyOnReturn: false }),
      write: (message) => void call.write(message),
      finish: (error) => (error ? call.cancel() : call.end()),
    })

    const cancel = () => session.close(cancelled(signal))
    session.signal.addEventListener('abort', () => signal?.removeEventListener('abort', cancel))
    signal?.addEventListener('abort', cancel, { once: true })
    if (signal?.aborted) cancel()

    await new Promise<void>((resolve, reject) => {
      call.once('metadata', () => resolve())
      call.on('error', (error: grpc.ServiceError) => {
        const known = explain(error, connection.address, channel, options)
        if (known.code === 'UNAVAILABLE') channel.avoid(connection)

        over(known)
        reject(error)
      })
      call.on('status', () => {
        over()
        resolve()
      })
    })

    return session
  })
}

/** Where one of several servers has died, another one takes its place within this time. */
const FAILOVER_MS = 10_000
const AGAIN_MS = 200

/**
 * The result of `attempt` on the first server that is there. Several servers are asked again for a
 * while, unless the caller has no deadline: who can wait for ever asks again in its own time.
 */
async function onFirstServer<T>(
  channel: Channel,
  options: CallOptions,
  deadline: number,
  attempt: (connection: Connection) => Promise<T>,
): Promise<T> {
  const giveUpAt = Number.isFinite(deadline) ? Math.min(deadline, Date.now() + FAILOVER_MS) : 0
  for (;;) {
    try {
      return await onAnyServer(channel, options, deadline, attempt)
    } catch (error) {
      if (!(error instanceof NoServerError) || Date.now() + AGAIN_MS > giveUpAt) throw error

      await delay(AGAIN_MS, undefined, options.signal && { signal: options.signal }).catch(() => {
        throw cancelled(options.signal)
      })
    }
  }
}

/** No server can have begun to act on the call. */
class NoServerError extends KeelsonError {}

async function onAnyServer<T>(
  channel: Channel,
  options: CallOptions,
  deadline: number,
  attempt: (connection: Connection) => Promise<T>,
): Promise<T> {
  const failures: KeelsonError[] = []
  const race = createConnectionRace((connection) => {
    const timeoutMs = connection.connectTimeoutMs ?? channel.connectTimeoutMs
    return connected(connection, Math.min(deadline, Date.now() + timeoutMs), options)
  })

  const candidates = new Set(channel.connections())
  const tried = new Set<Connection>()
  while (tried.size < candidates.size) {
    const untried = [...candidates].filter((one) => !tried.has(one))
    const { connection, outcome } = await race(
      channel.racesConnections ? untried : untried.slice(0, 1),
    )

    tried.add(connection)

    try {
      await outcome
      const result = await attempt(connection)
      channel.prefer(connection)
      return result
    } catch (error) {
      const { address } = connection
      const known = await withCertificateDates(explain(error, address, channel, options), address)
      const elsewhere = isServiceError(error)
        ? isSafeToRetryElsewhere(error)
        : known.code === 'UNAVAILABLE'
      if (!elsewhere) throw known

      failures.push(known)

      // A standby's refusal names the other coordinators.
      if (isServiceError(error)) learnFrom(channel, error.metadata)

      for (const learned of channel.connections()) candidates.add(learned)
    }
  }

  const [first, ...more] = failures
  if (first && more.length === 0) throw first

  const distrusted = failures.every((failure) => failure.code === 'UNAUTHENTICATED')
  const details = failures.map((failure) => errorChain(failure))
  const problem = `none of ${failures.length} servers answered`
  if (distrusted) throw new KeelsonError('UNAUTHENTICATED', problem, { details })
  throw new NoServerError('UNAVAILABLE', problem, { details })
}

/**
 * Resolves when the connection is up, or has just failed: then the call itself learns why. Raises
 * UNAVAILABLE when neither has happened at `limit`, as with a host that drops packets.
 */
export async function connected(
  { address, client }: Connection,
  limit: number,
  { signal }: CallOptions,
): Promise<void> {
  const { READY, TRANSIENT_FAILURE, SHUTDOWN } = grpc.connectivityState
  const channel = client.getChannel()
  const started = Date.now()
  for (;;) {
    if (signal?.aborted) throw cancelled(signal)

    const state = channel.getConnectivityState(true)
    if (state === SHUTDOWN) throw new KeelsonError('CANCELLED', 'the channel is closed')
    if (state === READY || state === TRANSIENT_FAILURE) return

    const { promise: change, resolve, reject } = Promise.withResolvers<void>()
    channel.watchConnectivityState(state, limit, (late) => {
      if (!late) return resolve()

      const cause = new Error(`no connection within ${Date.now() - started} ms`)
      reject(new KeelsonError('UNAVAILABLE', `cannot reach ${address}`, { cause }))
    })
    await cancelOnAbort({ cancel: resolve }, signal, change)
  }
}

async function cancelOnAbort<T>(
  call: { cancel(): void },
  signal: AbortSignal | undefined,
  result: Promise<T>,
): Promise<T> {
  const cancel = () => call.cancel()
  if (signal?.aborted) cancel()

  signal?.addEventListener('abort', cancel, { once: true })

  try {
    return await result
  } finally {
    signal?.removeEventListener('abort', cancel)
  }
}

function explain(
  error: unknown,
  address: string,
  channel: Channel,
  { signal }: CallOptions,
): KeelsonError {
  if (signal?.aborted) return cancelled(signal)
  if (isServiceError(error)) return fromServiceError(error, address, channel.reports)
  return KeelsonError.from(error, 'UNKNOWN', `the call to ${address} failed`)
}

function isServiceError(error: unknown): error is grpc.ServiceError {
  return error instanceof Error && 'code' in error && 'details' in error && 'metadata' in error
}

function cancelled(signal: AbortSignal | undefined): KeelsonError {
  return new KeelsonError('CANCELLED', 'the call was cancelled', { cause: signal?.reason })
}

function deadlineOf({ timeoutMs }: CallOptions): number {
  return timeoutMs === undefined ? Number.POSITIVE_INFINITY : Date.now() + timeoutMs
}

/** A plain grpc-js server overflows on a long timeout, which the wire rounds up to seconds. */
export function sentDeadline(deadline: number): grpc.CallOptions {
  return deadline - Date.now() < LONGEST_TIMER_MS - 1_000 ? { deadline } : {}
}

function learnFrom({ addressBook }: Channel, metadata: grpc.Metadata): void {
  const [addresses] = metadata.get(COORDINATORS_HEADER)
  if (addresses !== undefined) addressBook?.learn(addresses.toString().split(' '))
}

function metadataOf(channel: Channel, options: CallOptions): grpc.Metadata {
  const metadata = new grpc.Metadata()
  metadata.set(TRAILER_LIMIT_HEADER, String(MAX_TRAILER_BYTES))
  if (!channel.acceptsForwarding) metadata.set(LEADER_ONLY_HEADER, 'yes')
  if (channel.addressBook) metadata.set(COORDINATORS_HEADER, 'yes')

  for (const [name, value] of Object.entries(options.metadata ?? {})) metadata.set(name, value)
  return metadata
}
