/** The injectable clock and timers, which let any code that waits run under virtual time. */

/** A timer that was started; `cancel` is idempotent. */
export interface Timer {
  cancel(): void
}

/** Wall-clock time and timers. */
export interface Clock {
  /** Milliseconds since the Unix epoch. */
  now(): number
  /**
   * Monotonic milliseconds, independent of the wall clock; absent if the wall clock is never set.
   * For `createSteadyClock`.
   */
  elapsed?(): number
  /**
   * Calls `callback` once after `delayMs`. A process lives on until its timers fire or are
   * cancelled.
   */
  after(delayMs: number, callback: () => void): Timer
}

/** 24.8 days. Node ends a timer that is to take longer at once. */
export const LONGEST_TIMER_MS = 2 ** 31 - 1

/** The process's real clock. */
export const systemClock: Clock = {
  now: () => Date.now(),
  // Whole milliseconds, as `now` has them: durations are sent as integers.
  elapsed: () => Math.floor(performance.now()),
  after(delayMs, callback) {
    let timer: NodeJS.Timeout

    const wait = (leftMs: number) => {
      const end = leftMs > LONGEST_TIMER_MS ? () => wait(leftMs - LONGEST_TIMER_MS) : callback
      timer = setTimeout(end, Math.min(leftMs, LONGEST_TIMER_MS))
    }

    wait(Math.max(0, delayMs))
    return { cancel: () => clearTimeout(timer) }
  },
}

/**
 * A clock for leases, timeouts and other durations. It starts at the wall clock time and never goes
 * back when that is set. It does follow forward jumps, since that is how a suspended computer
 * learns the time. Compare its times only with each other: stored, sent and received times need the
 * wall clock.
 */
export function createSteadyClock(wall: Clock = systemClock): Clock {
  const elapsedMs = () => wall.elapsed?.() ?? wall.now()
  let aheadMs = Number.NEGATIVE_INFINITY
  return {
    ...wall,
    now() {
      const elapsed = elapsedMs()
      aheadMs = Math.max(aheadMs, wall.now() - elapsed)
      return elapsed + aheadMs
    },
  }
}

/** Resolves after `delayMs`, or rejects with the signal's reason as soon as it is aborted. */
export function sleep(clock: Clock, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) return reject(signal.reason)

    const onAbort = () => {
      timer.cancel()
      reject(signal?.reason)
    }

    const timer = clock.after(delayMs, () => {
      signal?.removeEventListener('abort', onAbort)
      resolve()
    })

    signal?.addEventListener('abort', onAbort, { once: true })
  })
}
