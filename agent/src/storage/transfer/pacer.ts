/** Holds a copy to a rate. */
import { type Clock, sleep } from '@keelson/shared/runtime'

/**
 * Returns a function that waits until the bytes passed to it fit the rate. Time that a slow stretch
 * has left unused is not made up for, so the copy never bursts.
 */
export function createPacer(
  clock: Clock,
  bytesPerSecond: number,
  signal: AbortSignal,
): (bytes: number) => Promise<void> {
  let lastAt = clock.now()

  return async (bytes) => {
    const dueMs = (1_000 * bytes) / bytesPerSecond
    const remainingMs = dueMs - Math.max(0, clock.now() - lastAt)
    if (remainingMs >= 1) await sleep(clock, remainingMs, signal)

    lastAt = clock.now()
  }
}
