import type { RebalanceLimits } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { bandwidthAt } from './bandwidth.ts'

const MIB = 2 ** 20
const day = (hours: number, minutes = 0) => Date.UTC(2026, 0, 5, hours, minutes)

/** 10 MiB/s, 100 at night from 22:00 to 06:00, none from 12:00 to 13:00. */
const LIMITS: RebalanceLimits = {
  movesPerNode: 1,
  movesPerDomain: 4,
  failureDomain: '',
  bandwidthBytesPerSecond: 10 * MIB,
  windows: [
    { startMinute: 22 * 60, endMinute: 6 * 60, bandwidthBytesPerSecond: 100 * MIB },
    { startMinute: 12 * 60, endMinute: 13 * 60, bandwidthBytesPerSecond: 0 },
  ],
}

const FREE: RebalanceLimits = { ...LIMITS, bandwidthBytesPerSecond: 0, windows: [] }

describe('the bandwidth limit of a rebalance', () => {
  const cases: [time: number, mib: number][] = [
    [day(5, 59), 100],
    [day(6), 10],
    [day(11, 59), 10],
    [day(12), 0],
    [day(13), 10],
    [day(22), 100],
    [day(24), 100],
  ]

  it.each(cases)(
    'comes from the matching time window, or else from the general limit: at timestamp %i it is %i MiB/s',
    (time, mib) => {
      expect(bandwidthAt(LIMITS, time)).toBe(mib * MIB)
    },
  )

  it('is unlimited if no limit is set', () => {
    expect(bandwidthAt(FREE, day(9))).toBe(Number.POSITIVE_INFINITY)
  })

  it("comes from a time window all day long if the window's start time equals its end time", () => {
    const windows = [{ startMinute: 60, endMinute: 60, bandwidthBytesPerSecond: MIB }]
    for (const hour of [0, 1, 2, 23]) expect(bandwidthAt({ ...FREE, windows }, day(hour))).toBe(MIB)
  })
})
