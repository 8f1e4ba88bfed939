/** Limits the requests that anonymous callers can make the coordinator send to the provider. */
import { KeelsonError } from '@keelson/shared/errors'
import type { Clock } from '@keelson/shared/runtime'

const WINDOW_MS = 60_000
const MAX_PER_ADDRESS = 300
/** Also bounds the number of addresses in memory. */
const MAX_TOTAL = 3_000

/** Returns a function that counts one call, or raises RESOURCE_EXHAUSTED. */
export function createSignInLimit(clock: Pick<Clock, 'now'>): (address: string) => void {
  const counts = new Map<string, number>()
  let total = 0
  let startedAt = -Infinity

  return (address) => {
    if (Math.abs(clock.now() - startedAt) >= WINDOW_MS) {
      counts.clear()
      total = 0
      startedAt = clock.now()
    }

    const count = counts.get(address) ?? 0
    if (count >= MAX_PER_ADDRESS || total >= MAX_TOTAL) {
      throw new KeelsonError('RESOURCE_EXHAUSTED', 'too many sign-in requests; wait a minute', {
        reason: 'rate-limited',
      })
    }

    counts.set(address, count + 1)
    total++
  }
}
