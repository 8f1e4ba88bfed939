import type { ScheduleSpec } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { admitScheduleSpec } from './admit.ts'
import { dueAfter } from './cron.ts'

const SPEC: ScheduleSpec = {
  action: 'Backup',
  cron: '@daily',
  timeZone: '',
  sources: 'All',
  selector: '',
  sourceTenants: [],
  target: 'nas',
  keepLast: 1,
  keepDaily: 0,
  keepWeekly: 0,
  keepMonthly: 0,
  suspended: false,
}

it.each<[Partial<ScheduleSpec>, RegExp]>([
  [{ cron: '' }, /^spec.cron: .* five fields/],
  [{ cron: '* * * * * *' }, /five fields/],
  [{ cron: '2030-01-01T00:00:00' }, /five fields/],
  [{ cron: '0 24 * * *' }, /not a cron expression: .*hour/],
  [{ cron: '*/0 * * * *' }, /not a cron expression/],
  [{ cron: '@reboot' }, /not a cron expression/],
  [{ cron: '0 0 30 2 *' }, /matches no date/],
  [{ timeZone: 'Berlin' }, /^spec.time_zone/],
  [{ selector: '=' }, /^spec.selector/],
  [{ target: '' }, /needs a backup target/],
  [{ action: 'Snapshot' }, /have no backup target/],
  [{ action: 'RestoreTest' }, /has no retention rules/],
  [{ action: 'ClusterBackup', sources: 'Vms' }, /cannot select/],
  [{ keepLast: 0 }, /at least one retention rule/],
  [{ keepWeekly: 1_001 }, /^spec.keep_weekly: 1001 exceeds/],
])('a backup schedule with the invalid fields %o is refused', (fields, error) => {
  expect(() => admitScheduleSpec({ ...SPEC, ...fields })).toThrow(error)
})

it.each([
  [
    'the hour skipped when DST starts',
    '30 2 * * *',
    '2026-03-28T12:00',
    ['2026-03-29T01:00', '2026-03-30T00:30'],
  ],
  [
    'the hour repeated when DST ends',
    '30 2 * * *',
    '2026-10-24T12:00',
    ['2026-10-25T00:30', '2026-10-26T01:30'],
  ],
  [
    'two fixed hours',
    '30 2,14 * * *',
    '2026-10-25T00:00',
    ['2026-10-25T00:30', '2026-10-25T13:30'],
  ],
  ['every hour', '@hourly', '2026-10-24T23:30', ['2026-10-25T00:00', '2026-10-25T01:00']],
  [
    'a leap day',
    ' 0  12 29 feb *\r\n',
    '2026-01-01T00:00',
    ['2028-02-29T11:00', '2032-02-29T11:00'],
  ],
])(
  'a cron schedule in the Europe/Berlin time zone neither skips nor repeats a run for %s',
  (_, cron, from, expected) => {
    const spec = admitScheduleSpec({ ...SPEC, cron, timeZone: 'Europe/Berlin' })
    const first = dueAfter(spec, Date.parse(`${from}Z`))!
    expect([first, dueAfter(spec, first)]).toEqual(expected.map((time) => Date.parse(`${time}Z`)))
  },
)
