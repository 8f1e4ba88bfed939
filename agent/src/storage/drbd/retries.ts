/** Backoff for DRBD steps that failed or had no effect. */
import {
  type BackoffOptions,
  backoffMs,
  type Clock,
  type Rng,
  type Timer,
} from '@keelson/shared/runtime'
import type { ResourceConfig } from './driver.ts'
import type { StepName } from './plan.ts'

/** Tracks a separate backoff for each key. */
export interface RetryTracker {
  isDue(key: string): boolean
  /** Records an attempt. The delay until the next attempt grows each time, up to `longestMs`. */
  recordAttempt(key: string, longestMs?: number): void
  /** Resets the backoff. */
  forget(key: string): void
  /** Cancels the notifications that are still to come. */
  stop(): void
}

const BACKOFF: BackoffOptions = { initialMs: 4_000, maximumMs: 10 * 60_000 }

/** A node that is using the volume should reconnect quickly. */
const IN_USE_MS = 15_000
const CONNECTING_MS = 60_000

/** The longest delay between two attempts of a step. */
export function longestBackoffMs({ replication }: ResourceConfig, step: StepName): number {
  if (replication.primary) return IN_USE_MS

  // These have no effect while the peer is away, and a long outage must not delay its return.
  return step === 'connect' || step === 'discard' ? CONNECTING_MS : BACKOFF.maximumMs
}

/**
 * Creates a tracker of retry delays by key. `recordAttempt` assumes that the attempt will fail, and
 * starts a backoff that grows with each attempt. `isDue` says whether that backoff has ended. After
 * a success, the caller calls `forget` to reset it. `onDue` is called at the end of each backoff,
 * because no kernel event announces that.
 */
export function createRetryTracker(clock: Clock, rng: Rng, onDue?: () => void): RetryTracker {
  const attempts = new Map<string, { readonly failures: number; backoff: Timer | undefined }>()

  function forget(key: string): void {
    attempts.get(key)?.backoff?.cancel()
    attempts.delete(key)
  }

  return {
    isDue: (key) => attempts.get(key)?.backoff === undefined,
    recordAttempt(key, longestMs = BACKOFF.maximumMs) {
      const failures = (attempts.get(key)?.failures ?? 0) + 1
      forget(key)

      const delayMs = backoffMs(failures, { ...BACKOFF, maximumMs: longestMs }, rng)
      const backoff = clock.after(delayMs, () => {
        attempts.set(key, { failures, backoff: undefined })
        onDue?.()
      })

      attempts.set(key, { failures, backoff })
    },
    forget,
    stop() {
      for (const key of attempts.keys()) forget(key)
    },
  }
}
