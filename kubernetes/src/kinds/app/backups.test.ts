import { expect, it } from 'vitest'
import { judgeBackups } from './backups.ts'

const LAST = '2030-01-01T02:05:00Z'

function reasonAt(time: string, schedule: string, lastBackup = LAST, failure = '') {
  const status = { lastBackup, awaitedSince: undefined }
  return judgeBackups({ schedule, failure }, status, Date.parse(time)).conditions[0]!.reason
}

it.each(['0 2 * * *', '0 0 2 * * *'])('"%s" is overdue an hour after its second time', (cron) => {
  expect(reasonAt('2030-01-03T02:59:00Z', cron)).toBe('OnSchedule')
  expect(reasonAt('2030-01-03T03:00:00Z', cron)).toBe('Overdue')
})

it.each(['', '@every 1h'])('the schedule "%s" reports only failures', (cron) => {
  expect(reasonAt('2031-01-01T00:00:00Z', cron)).toBe('OnSchedule')
  expect(reasonAt('2031-01-01T00:00:00Z', cron, LAST, 'denied')).toBe('Failed')
})

it('counts the wait for a first backup from when it began', () => {
  const backups = { schedule: '0 2 * * *', failure: '' }
  const first = judgeBackups(backups, { lastBackup: '', awaitedSince: undefined }, Date.parse(LAST))
  const status = { lastBackup: '', awaitedSince: first.awaitedSince! }
  const later = judgeBackups(backups, status, Date.parse('2030-01-04T00:00:00Z'))

  expect([first.warnings, later.conditions[0]!.reason]).toEqual([[], 'Overdue'])
  expect(judgeBackups(backups, { ...status, lastBackup: LAST }, 0).awaitedSince).toBeNull()
})
