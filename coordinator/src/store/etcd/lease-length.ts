/**
 * Chooses the length of the leader's etcd lease. A short lease gives a fast failover, but a busy
 * node cannot renew it in time, and each election adds load. So every recently expired lease
 * doubles the next.
 */
import type { Clock } from '@keelson/shared/runtime'

export const DEFAULT_LEASE_MS = 2_000
const LONGEST_MS = 16_000
/** How long an expiry counts. */
const MEMORY_MS = 600_000

/** Chooses the lease for each election of one coordinator. */
export interface LeaseLength {
  nextMs(): number
  /** Notes that a lease expired while this coordinator was alive. */
  expired(): void
}

/** Begins with `baseMs`. */
export function createLeaseLength(clock: Clock, baseMs: number = DEFAULT_LEASE_MS): LeaseLength {
  let expiries: readonly number[] = []
  return {
    nextMs() {
      expiries = expiries.filter((time) => clock.now() - time < MEMORY_MS)
      return Math.max(baseMs, Math.min(baseMs * 2 ** expiries.length, LONGEST_MS))
    },
    expired() {
      expiries = [...expiries, clock.now()]
    },
  }
}
