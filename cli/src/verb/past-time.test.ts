import { expect, it } from 'vitest'
import { parsePastTime } from './past-time.ts'

const now = new Date('2026-12-17T20:00').getTime()

it.each([
  ['yesterday', '2026-12-16T20:00'],
  ['7d', '2026-12-10T20:00'],
  ['90m', '2026-12-17T18:30'],
  ['2026-12-01', '2026-12-01T00:00'],
  ['2026-12-01T14:30', '2026-12-01T14:30'],
  ['2026-12-01T14:30Z', '2026-12-01T14:30Z'],
])('parses "%s" as the past time %s', (text, time) =>
  expect(parsePastTime(text, now)).toBe(new Date(time).getTime()),
)

it.each([
  ['tomorrow', 'is not a time'],
  ['', 'is not a time'],
  ['2026-13-01', 'is not a time'],
  ['2026-12-18', 'is in the future'],
])('refuses "%s" as a past time, because it %s', (text, problem) =>
  expect(() => parsePastTime(text, now)).toThrow(problem),
)
