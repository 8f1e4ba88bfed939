/**
 * Limits a rebalance's average bandwidth with a leaky bucket. Starting a move adds its bytes as
 * debt, which shrinks at the current time window's rate. The next move starts when the debt is
 * zero, whatever the speed of each copy.
 */
import type { RebalanceLimits } from '@keelson/shared/model'
import type { RebalanceRecord } from '../../../state/index.ts'

/** The bytes of started moves that still count against the bandwidth limit at a given time. */
export type BandwidthDebt = RebalanceRecord['owed']

const MINUTE_MS = 60_000
const MINUTES_OF_DAY = 24 * 60

/**
 * The bandwidth limit at a given time, in bytes per second: 0 allows no copying, and Infinity is
 * unlimited. The first matching time window applies.
 */
export function bandwidthAt(
  { bandwidthBytesPerSecond, windows }: RebalanceLimits,
  time: number,
): number {
  const minute = Math.floor(time / MINUTE_MS) % MINUTES_OF_DAY

  // A window that does not end after its start wraps around midnight.
  const window = windows.find(({ endMinute, startMinute }) =>
    startMinute < endMinute
      ? startMinute <= minute && minute < endMinute
      : startMinute <= minute || minute < endMinute,
  )
  if (window) return window.bandwidthBytesPerSecond

  // In a window, 0 forbids copying. As the general limit, 0 means that no limit is set.
  return bandwidthBytesPerSecond === 0 ? Number.POSITIVE_INFINITY : bandwidthBytesPerSecond
}

/**
 * A rebalance limits its bandwidth with a leaky bucket: each started copy adds its size to a
 * "debt", which drains at the allowed rate. Given the debt at the time `debt.at`, returns the debt
 * at `now`. It is computed minute by minute, because the rate depends on the time of day.
 */
export function remainingDebt(
  debt: BandwidthDebt,
  limits: RebalanceLimits,
  now: number,
): BandwidthDebt {
  let { at, bytes } = debt
  while (bytes > 0 && at < now) {
    const intervalEnd = Math.min(now, (Math.floor(at / MINUTE_MS) + 1) * MINUTE_MS)
    bytes -= (bandwidthAt(limits, at) * (intervalEnd - at)) / 1000
    at = intervalEnd
  }

  return { bytes: Math.max(0, bytes), at: now }
}
