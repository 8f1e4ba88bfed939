import { expect, it } from 'vitest'
import { latestResults, parseRecords, type RunRecord, resultOf } from './results.ts'

function record(result: RunRecord['result'], day: number): RunRecord {
  return {
    suite: 'a',
    result,
    commit: '1'.repeat(40),
    endedAt: `2026-01-0${day}T00:00:00.000Z`,
    durationSeconds: 1,
    passed: 0,
    failed: 0,
    skipped: 0,
    versions: {},
    [result]: 1,
  }
}

it.each([
  ['passed', 'failed', 'failed'],
  ['failed', 'passed', 'passed'],
  ['failed', 'skipped', 'failed'],
  ['passed', 'skipped', 'passed'],
] as const)(
  "counts a suite's results %s and then %s as %s, whatever their order in the file",
  (earlier, later, expected) => {
    const records = [record(earlier, 1), record(later, 2)]

    expect(latestResults(records).get('a')?.result).toBe(expected)
    expect(latestResults(records.toReversed()).get('a')?.result).toBe(expected)
  },
)

it('does not count a run without tests as passed', () => {
  expect(resultOf({ passed: 0, failed: 0, skipped: 0 })).toBe('skipped')
})

it.each([
  ['a conflict marker', '======='],
  [
    'a result that contradicts its counts',
    JSON.stringify({ ...record('failed', 1), result: 'passed' }),
  ],
])('reports which line of the results file has %s', (_, line) => {
  const text = `${JSON.stringify(record('passed', 1))}\r\n${line}\r\n`

  expect(() => parseRecords(text)).toThrow('results.jsonl:2 is not a valid record')
})
