/** Backoff for DRBD steps that failed or had no effect. */
import {
  type BackoffOptions,
  backoffMs,
  type Clock,
  createSteadyClock,
  type Rng,
} from '@keelson/shared/runtime'

/** Tracks a separate backoff for each key. */
export interface RetryTracker {
  isDue(key: string): boolean
  /** Records an attempt. The delay until the next attempt grows each time, up to `longestMs`. */
  recordAttempt(key: string, longestMs?: number): void
  /** Resets the backoff. */
  forget(key: string): void
}

const BACKOFF: BackoffOptions = { initialMs: 4_000, maximumMs: 10 * 60_000 }

/**
 * Creates a tracker of retry delays by key. `recordAttempt` assumes that the attempt will fail, and
 * starts a backoff that grows with each attempt. `isDue` says whether that backoff has ended. After
 * a success, the caller calls `forget` to reset it.
 */
export function createRetryTracker(wallClock: Clock, rng: Rng): RetryTracker {
  const clock = createSteadyClock(wallClock)
  const attempts = new Map<string, { readonly failures: number; readonly nextAt: number }>()
  return {
    isDue: (key) => (attempts.get(key)?.nextAt ?? 0) <= clock.now(),
    recordAttempt(key, longestMs = BACKOFF.maximumMs) {
      const failures = (attempts.get(key)?.failures ?? 0) + 1
      const delayMs = backoffMs(failures, { ...BACKOFF, maximumMs: longestMs }, rng)
      attempts.set(key, { failures, nextAt: clock.now() + delayMs })
    },
    forget: (key) => void attempts.delete(key),
  }
}
