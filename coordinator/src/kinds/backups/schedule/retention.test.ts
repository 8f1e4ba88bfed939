import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { expiredPoints, type RecoveryPoint, type Retention } from './retention.ts'

const HOUR_MS = 3_600_000
const NONE: Retention = {
  keepLast: 0,
  keepDaily: 0,
  keepWeekly: 0,
  keepMonthly: 0,
  timeZone: 'UTC',
}

function survivors(points: readonly RecoveryPoint[], rules: Partial<Retention>): RecoveryPoint[] {
  const expired = expiredPoints(points, { ...NONE, ...rules })
  return points.filter((point) => !expired.includes(point))
}

/** Every 12 hours, back from Tuesday, 3 March 2026, at 23:00 UTC. */
const HISTORY = Array.from(
  { length: 200 },
  (_, index): RecoveryPoint => ({
    createdAt: Date.UTC(2026, 2, 3, 23) - index * 12 * HOUR_MS,
    health: 'Good',
  }),
)

it.each<[Partial<Retention>, string]>([
  [{ keepLast: 2 }, '03-03T23 03-03T11'],
  [{ keepDaily: 3 }, '03-03T23 03-02T23 03-01T23'],
  [{ keepDaily: 3, timeZone: 'Europe/Berlin' }, '03-03T23 03-03T11 03-02T11'],
  [{ keepWeekly: 3 }, '03-03T23 03-01T23 02-22T23'],
  [{ keepMonthly: 4 }, '03-03T23 02-28T23 01-31T23 12-31T23'],
  [{ keepLast: 2, keepDaily: 2, keepMonthly: 2 }, '03-03T23 03-03T11 03-02T23 02-28T23'],
])('the retention rules %o keep the recovery points taken at %s', (rules, expected) => {
  const times = survivors(HISTORY, rules).map(({ createdAt }) => new Date(createdAt).toISOString())
  expect(times.map((time) => time.slice(5, 13)).join(' ')).toBe(expected)
})

it('backup retention keeps the same good backups whether it runs after every backup or only once, and regardless of failed backups', async () => {
  const count = fc.nat(3)
  const anyRules = fc.record({
    keepLast: count,
    keepDaily: count,
    keepWeekly: count,
    keepMonthly: count,
  })

  const health = fc.constantFrom('Good', 'Failed', 'Damaged', 'Pending')
  const anyPoints = fc.uniqueArray(
    fc.record({ createdAt: fc.nat(2_000).map((hours) => hours * HOUR_MS), health }),
    { selector: ({ createdAt }) => createdAt, maxLength: 30, size: 'max' },
  )

  const good = (points: readonly RecoveryPoint[]): RecoveryPoint[] =>
    points.filter((point) => point.health === 'Good')

  await fc.assert(
    fc.property(anyPoints, anyRules, (unsorted, rules) => {
      const points = unsorted.toSorted((a, b) => a.createdAt - b.createdAt)
      let kept: RecoveryPoint[] = []
      for (const point of points) kept = survivors([...kept, point], rules)
      expect(good(kept)).toEqual(survivors(good(points), rules))
      expect(good(kept).at(-1)).toBe(good(points).at(-1))
      expect(kept).toEqual(expect.arrayContaining(points.filter((one) => one.health === 'Pending')))
    }),
    { seed: 1 },
  )
})
