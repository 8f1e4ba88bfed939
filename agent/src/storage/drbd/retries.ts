/** Backoff for DRBD steps that failed or had no effect. */
import {
  type BackoffOptions,
  backoffMs,
  type Clock,
  createSteadyClock,
  type Rng,
} from '@keelson/shared/runtime'

/** Attempts by key. */
export interface RetryTracker {
  isDue(key: string): boolean
  /** An attempt was made; the next one is due later each time. */
  note(key: string, longestMs?: number): void
  /** It went well, or does not matter any more. */
  forget(key: string): void
}

const LIMITS: BackoffOptions = { initialMs: 4_000, maximumMs: 10 * 60_000 }

/** No attempts yet. */
export function createRetryTracker(wall: Clock, rng: Rng): RetryTracker {
  const clock = createSteadyClock(wall)
  const made = new Map<string, { readonly failures: number; readonly nextAt: number }>()
  return {
    isDue: (key) => (made.get(key)?.nextAt ?? 0) <= clock.now(),
    note(key, longestMs = LIMITS.maximumMs) {
      const failures = (made.get(key)?.failures ?? 0) + 1
      const delayMs = backoffMs(failures, { ...LIMITS, maximumMs: longestMs }, rng)
      made.set(key, { failures, nextAt: clock.now() + delayMs })
    },
    forget: (key) => void made.delete(key),
  }
}
