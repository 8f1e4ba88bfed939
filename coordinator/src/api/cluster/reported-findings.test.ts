import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { createReportedFindings } from './reported-findings.ts'

const violation = (subject: string) => ({ rule: 'agrees', subject, message: 'is missing' })

it("a new report of findings replaces the same reporter's previous report, and expires after five minutes", async () => {
  const clock = createFakeClock()
  const reported = createReportedFindings(clock)
  const subjects = () => reported.all().map(({ subject }) => subject)
  reported.take('one', [violation('a'), violation('b')])
  reported.take('other', [violation('c')])
  reported.take('one', [violation('b')])
  expect(subjects()).toEqual(['b', 'c'])
  await clock.advance(200_000)
  reported.take('other', [violation('d')])
  await clock.advance(100_000)
  expect(subjects()).toEqual(['d'])
})
