/**
 * A token bucket per tenant, whose rate is divided among the busy tenants of a top-level tenant.
 * Calls over the limit are delayed before any is refused, so clients that never retry slow down.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { CallContext } from '@keelson/shared/grpc'
import { topLevelTenant } from '@keelson/shared/model'
import { type Clock, createSteadyClock, sleep } from '@keelson/shared/runtime'
import { tenantOf } from '../tenancy/index.ts'

/** Returns a promise if the call must wait. Raises RESOURCE_EXHAUSTED, reason `rate-limited`. */
export type RateLimit = (
  context: Pick<CallContext, 'identity' | 'method' | 'signal'>,
) => Promise<void> | undefined

/** An idle tenant saves up the requests of this period. */
export const BURST_MS = 10_000
const MAX_DELAY_MS = 5_000
/** Keys and mouse movements have their own bucket, so that a busy script cannot freeze a screen. */
const CONSOLE_INPUT_PER_SECOND = 1_000

/** A `perSecond` of 0 means no limit. `onLimited` hears of each delayed or refused call. */
export function createRateLimit(
  wall: Clock,
  perSecond: number,
  onLimited: (tenant: string) => void,
): RateLimit {
  const clock = createSteadyClock(wall)
  /** By top-level tenant and tenant, when each bucket will be full again. */
  const groups = new Map<string, Map<string, number>>()

  /** The same by tenant, if each had the whole rate. */
  const ownFullAt = new Map<string, number>()

  return (context) => {
    const tenant = tenantOf(context)
    if (tenant === undefined || perSecond === 0) return undefined

    const isInput = context.method.endsWith('/WriteConsole')
    const group = `${topLevelTenant(tenant)}${isInput ? '/input' : ''}`
    const rate = isInput ? Math.max(perSecond, CONSOLE_INPUT_PER_SECOND) : perSecond
    const now = clock.now()

    const fullAt = groups.get(group) ?? new Map<string, number>()
    groups.set(group, fullAt)

    for (const [other, time] of fullAt) {
      if (time <= now) fullAt.delete(other)
    }

    const busyTenants = fullAt.size + (fullAt.has(tenant) ? 0 : 1)
    const next = Math.min(
      (fullAt.get(tenant) ?? now) + (busyTenants * 1_000) / rate,
      now + BURST_MS + MAX_DELAY_MS,
    )

    const delayMs = Math.round(next - now - BURST_MS)
    if (delayMs > 0) onLimited(tenant)

    // Busy relatives slow a tenant down, but only its own calls can get it refused.
    const own = `${group} ${tenant}`
    const ownNext = Math.max(ownFullAt.get(own) ?? now, now) + 1_000 / rate
    if (Math.round(ownNext - now - BURST_MS) > MAX_DELAY_MS) {
      throw new KeelsonError(
        'RESOURCE_EXHAUSTED',
        `tenant "${tenant}" exceeds its rate limit of ${rate} requests per second`,
        { reason: 'rate-limited', details: ['nothing was changed; try again in a few seconds'] },
      )
    }

    ownFullAt.set(own, ownNext)
    fullAt.set(tenant, next)
    return delayMs > 0 ? sleep(clock, delayMs, context.signal) : undefined
  }
}
