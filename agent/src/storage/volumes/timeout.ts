/** Waits for a promise with a time limit. */
import type { Clock } from '@keelson/shared/runtime'

/** Waits up to `ms` for `work`. Rejects if `work` rejects in that time; a timeout is no error. */
export async function waitAtMost(clock: Clock, ms: number, work: Promise<unknown>): Promise<void> {
  const { promise: timeout, resolve } = Promise.withResolvers<void>()
  const timer = clock.after(ms, resolve)
  await Promise.race([work, timeout]).finally(() => timer.cancel())
}
