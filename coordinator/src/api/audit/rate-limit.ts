/**
 * A token bucket per tenant. Calls over the limit are delayed before any is refused, so clients
 * that never retry, as released ones do, only slow down.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { CallContext } from '@keelson/shared/grpc'
import { type Clock, createSteadyClock, sleep } from '@keelson/shared/runtime'
import { tenantOf } from '../tenancy/index.ts'

/** Returns a promise if the call must wait. Raises RESOURCE_EXHAUSTED, reason `rate-limited`. */
export type RateLimit = (
  context: Pick<CallContext, 'identity' | 'method' | 'signal'>,
) => Promise<void> | undefined

/** An idle tenant saves up the requests of this period. */
const BURST_MS = 10_000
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
  /** When each bucket will be full again. */
  const fullAt = new Map<string, number>()
  return (context) => {
    const tenant = tenantOf(context)
    if (tenant === undefined || perSecond === 0) return undefined
    const isInput = context.method.endsWith('/WriteConsole')
    const bucket = isInput ? `${tenant}/input` : tenant
    const rate = isInput ? Math.max(perSecond, CONSOLE_INPUT_PER_SECOND) : perSecond
    const now = clock.now()
    const next = Math.max(fullAt.get(bucket) ?? now, now) + 1_000 / rate
    const delayMs = Math.round(next - now - BURST_MS)
    if (delayMs > 0) onLimited(tenant)
    if (delayMs > MAX_DELAY_MS)
      throw new KeelsonError(
        'RESOURCE_EXHAUSTED',
        `tenant "${tenant}" exceeds its rate limit of ${rate} requests per second`,
        { reason: 'rate-limited', details: ['nothing was changed; try again in a few seconds'] },
      )
    fullAt.set(bucket, next)
    return delayMs > 0 ? sleep(clock, delayMs, context.signal) : undefined
  }
}
