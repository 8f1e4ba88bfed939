/**
 * Hands requests to nodes. Nodes open all connections, so they poll. A request stays in memory only
 * while its sender waits for the result.
 */
import { EventEmitter, once } from 'node:events'
import type { Clock } from '@keelson/shared/runtime'

/** A result has the ID of its request. */
interface Identified {
  readonly id: string
}

/** The relay of one term. A queue is a node or one of its jobs, which the caller authenticates. */
export interface PollRelay<Request extends Identified, Result extends Identified> {
  /** Undefined if the node has not answered in time. */
  send(queue: string, request: Request, signal: AbortSignal): Promise<Result | undefined>
  /** The queue's next request; undefined if none has come for a while. */
  take(queue: string, signal: AbortSignal): Promise<Request | undefined>
  /** Ignores a result that nobody waits for. */
  answer(queue: string, result: Result): void
  /** The requests that have no result yet. */
  unanswered(): Request[]
}

const POLL_MS = 20_000

/** Creates an empty relay. */
export function createPollRelay<Request extends Identified, Result extends Identified>(
  clock: Clock,
  answerTimeoutMs: number,
): PollRelay<Request, Result> {
  const pending = new Set<{ readonly queue: string; readonly request: Request; isTaken: boolean }>()
  const events = new EventEmitter().setMaxListeners(0)

  /** The event's arguments; undefined after the timeout or the end of the call. */
  async function next(
    event: string,
    timeoutMs: number,
    call: AbortSignal,
  ): Promise<unknown[] | undefined> {
    const timeout = new AbortController()
    const timer = clock.after(timeoutMs, () => timeout.abort())
    const signal = AbortSignal.any([call, timeout.signal])
    const values = await once(events, event, { signal }).catch(() => undefined)
    timer.cancel()
    return values
  }

  return {
    async send(queue, request, signal) {
      const entry = { queue, request, isTaken: false }
      pending.add(entry)
      events.emit(`request ${queue}`)

      const values = await next(`result ${queue} ${request.id}`, answerTimeoutMs, signal)
      pending.delete(entry)
      return values?.[0] as Result | undefined
    },
    async take(queue, signal) {
      const endAt = clock.now() + POLL_MS
      while (!signal.aborted) {
        const entry = [...pending].find((one) => one.queue === queue && !one.isTaken)
        if (entry) {
          entry.isTaken = true
          return entry.request
        }

        if (!(await next(`request ${queue}`, Math.max(0, endAt - clock.now()), signal))) break
      }

      return undefined
    },
    answer: (queue, result) => void events.emit(`result ${queue} ${result.id}`, result),
    unanswered: () => Array.from(pending, ({ request }) => request),
  }
}
