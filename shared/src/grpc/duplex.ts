/**
 * A bidirectional gRPC stream with the same interface for agent and coordinator. Buffers are
 * bounded: a sender waits or is refused while the other side does not read.
 */
import { type EventEmitter, once } from 'node:events'
import { KeelsonError } from '../errors/index.ts'
import { createSerialQueue } from '../runtime/index.ts'

/** One side of a session. Iterating it gives the incoming messages; only one loop may do so. */
export interface DuplexSession<In, Out> extends AsyncIterable<In> {
  /**
   * In place of that loop: gives the messages to `take`, one after the other. On a server it
   * leaves no garbage while it waits, which counts with thousands of sessions.
   */
  each(take: (message: In) => Promise<void>): Promise<void>
  /**
   * Sends in order; resolves once there is buffer space for the message. Raises the reason of
   * `signal` when the session has ended. Confirming delivery is up to the protocol.
   */
  send(message: Out): Promise<void>
  /** Sends at once or not at all: false if the buffer is full or the session has ended. */
  offer(message: Out): boolean
  /** Aborts when the session is over, with a KeelsonError that says why. */
  readonly signal: AbortSignal
  /**
   * Ends the session. On the server it is over, with this error as its status or with OK; on the
   * client an error cancels it, and no error says that no more messages will come from this side.
   */
  close(error?: KeelsonError): void
}

/** A stream that signals when it can accept more messages. */
export interface DrainableStream extends EventEmitter {
  readonly writableNeedDrain: boolean
}

/** Resolves when the buffer has space again, or `signal` aborts. */
export async function waitForDrain(stream: DrainableStream, signal: AbortSignal): Promise<void> {
  if (stream.writableNeedDrain && !signal.aborted) {
    await once(stream, 'drain', { signal }).catch(() => undefined)
  }
}

/** What differs between the two sides. */
export interface DuplexEnds<In, Out> {
  read(): AsyncIterable<In>
  /** The same as a loop over `read`, where that can be done with less. */
  each?(take: (message: In) => Promise<void>): Promise<void>
  write(message: Out): void
  /** Notifies the peer; `error` is absent for a clean end. */
  finish(error: KeelsonError | undefined): void
  /** Whether a good end by this side leaves the other side's messages to come. */
  readonly halfCloses: boolean
}

/** A session, and how its owner says that it is over. */
export interface OwnedSession<In, Out> {
  readonly session: DuplexSession<In, Out>
  /** The session ended: with an error, or well. Later calls change nothing. */
  over(error?: KeelsonError): void
}

/** Wraps a call's stream. */
export function createDuplexSession<In, Out>(
  stream: DrainableStream,
  ends: DuplexEnds<In, Out>,
): OwnedSession<In, Out> {
  const abort = new AbortController()
  const { signal } = abort
  let failure: KeelsonError | undefined
  let closed = false
  const inTurn = createSerialQueue()

  function over(error?: KeelsonError): void {
    if (signal.aborted) return

    failure = error
    abort.abort(error ?? new KeelsonError('CANCELLED', 'the session has ended'))
  }

  async function sendInTurn(message: Out): Promise<void> {
    if (stream.writableNeedDrain) await waitForDrain(stream, signal)

    signal.throwIfAborted()
    if (closed) throw new KeelsonError('CANCELLED', 'this side has closed the session')

    ends.write(message)
  }

  async function ended(): Promise<void> {
    // An aborted call ends like a finished one; its outcome arrives one event loop turn later.
    await new Promise<void>((resolve) => setImmediate(resolve))
    if (failure) throw failure
  }

  async function* incoming(): AsyncGenerator<In, void, undefined> {
    try {
      yield* ends.read()
    } catch (error) {
      if (!signal.aborted) throw KeelsonError.from(error, 'UNAVAILABLE', 'the session broke')
    }

    await ended()
  }

  async function each(take: (message: In) => Promise<void>): Promise<void> {
    if (!ends.each) {
      for await (const message of incoming()) await take(message)
      return
    }

    await ends.each(take)
    await ended()
  }

  const session: DuplexSession<In, Out> = {
    [Symbol.asyncIterator]: incoming,
    each,
    send: (message) => inTurn(() => sendInTurn(message)),
    offer(message) {
      if (closed || signal.aborted || stream.writableNeedDrain) return false

      ends.write(message)
      return true
    },
    signal,
    close(error) {
      if (closed || signal.aborted) return

      closed = true
      ends.finish(error)
      if (error || !ends.halfCloses) over(error)
    },
  }

  return { session, over }
}
