import { type HardwareReadings, NO_METRICS } from '@keelson/shared/model'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { createRecentMetrics, METRICS_PERIODS } from './recent-metrics.ts'

const [hour, day] = METRICS_PERIODS as [(typeof METRICS_PERIODS)[0], (typeof METRICS_PERIODS)[0]]
const MINUTE_MS = 60_000
/** The tests count minutes from here, the beginning of a day. */
const START_MS = Date.parse('2026-12-17T00:00:00Z')
const at = (minute: number) => START_MS + minute * MINUTE_MS

function load(oneMinute: number, links: readonly string[] = []): HardwareReadings {
  return {
    node: 'n1',
    collectedAt: 0,
    ...NO_METRICS,
    load: { oneMinute, fiveMinutes: 0, fifteenMinutes: 0 },
    links: links.map((name) => ({ name, carrierChanges: 1 })),
  }
}

/** A log with one report per minute whose load is the number of the minute. */
function logOf(minutes: number, log = createRecentMetrics()) {
  for (let minute = 1; minute <= minutes; minute++) log.add('n1', at(minute), load(minute))
  return log
}

/** The load over time, as minutes. */
function loads(log: ReturnType<typeof logOf>, now: number, period = hour) {
  const series = log.read('n1', at(now), period)
  return series.find(({ name }) => name === 'load.oneMinute')?.points.map(({ value }) => value)
}

describe('the metrics of a node', () => {
  it('are kept for an hour at one-minute resolution', () => {
    expect(loads(logOf(3), 3)).toEqual([1, 2, 3])
    expect(loads(logOf(200), 200)).toEqual(Array.from({ length: 60 }, (_, n) => 141 + n))
  })

  it('are kept for a day as the last value of every 15 minutes', () => {
    expect(loads(logOf(44), 44, day)).toEqual([14, 29, 44])
    expect(loads(logOf(3000), 3000, day)).toHaveLength(96)
  })

  it('have a gap while the node sent nothing', () => {
    const log = logOf(10)
    expect(loads(log, 65)).toEqual([6, 7, 8, 9, 10])
    log.add('n1', at(65), load(65))
    expect(loads(log, 65)).toEqual([6, 7, 8, 9, 10, 65])
    log.add('n1', at(9000), load(9000))
    expect(loads(log, 9000)).toEqual([9000])
  })

  it('start over when the clock is set back', () => {
    const log = logOf(100)
    log.add('n1', at(50), load(50))
    expect(loads(log, 50)).toEqual([50])
  })

  it('are limited to 384 series, and the series of a network link are dropped a day after it disappears', () => {
    const log = createRecentMetrics()
    const names = (prefix: string) => Array.from({ length: 60 }, (_, n) => `${prefix}${n}`)
    const count = (minute: number) => log.read('n1', at(minute), day).length
    for (const [minute, prefix] of [...'abcdefg'].entries()) {
      log.add('n1', at(minute), load(1, names(prefix)))
    }

    expect(count(7)).toBe(384)
    for (let minute = 7; minute < 1500; minute += 15) log.add('n1', at(minute), load(1, names('g')))
    expect(count(1500)).toBe(63)
  })

  it('hold the last value of each interval, for any sequence of samples', async () => {
    const report = fc.record({
      laterMinutes: fc.constantFrom(0, 0.5, 1, 1, 7, 70, 1_500),
      changes: fc.array(fc.constantFrom(1, 1, 1, 1, 1, 1, 2, undefined), { minLength: 3 }),
    })

    await fc.assert(
      fc.property(fc.array(report, { size: 'medium' }), (reports) => {
        const log = createRecentMetrics()
        const entered: { minute: number; changes: readonly (number | undefined)[] }[] = []
        let minute = 0
        for (const { changes, laterMinutes } of reports) {
          minute += laterMinutes
          const links = changes.flatMap((carrierChanges, number) =>
            carrierChanges === undefined ? [] : { name: `l${number}`, carrierChanges },
          )

          log.add('n1', at(minute), { ...load(0), links })
          if (Math.floor(entered.at(-1)?.minute ?? -1) === Math.floor(minute)) entered.pop()

          entered.push({ minute, changes })
        }

        for (const period of METRICS_PERIODS) {
          const { intervalMs, slots } = period
          const startOf = (one: number) => at(one) - (at(one) % intervalMs)
          const kept = entered.filter(
            (one) => startOf(minute) - startOf(one.minute) < slots * intervalMs,
          )

          const series = log.read('n1', at(minute), period)
          for (const number of [0, 1, 2]) {
            const came = kept.filter(({ changes }) => changes[number] !== undefined)
            const last = new Map(came.map((one) => [startOf(one.minute), one.changes[number]]))
            const { points = [] } = series.find(({ name }) => name.includes(`[l${number}]`)) ?? {}
            expect(points.map((point) => [point.at, point.value])).toEqual([...last])
          }
        }
      }),
    )
  })

  it('start a series only at its first numeric value', () => {
    const log = createRecentMetrics()
    for (const [minute, value] of [Number.NaN, 1e300, 3, 4].entries()) {
      log.add('n1', at(minute), load(value))
    }

    expect(loads(log, 3)).toEqual([3, 4])
  })

  it('are removed with the node', () => {
    const log = logOf(3)
    log.forget('n1')
    expect(log.read('n1', at(3), hour)).toEqual([])
  })
})
