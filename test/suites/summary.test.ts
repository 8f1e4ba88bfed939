import { expect, it } from 'vitest'
import { summarize } from './summary.ts'

const OUTCOME = {
  name: 'units',
  passed: 1,
  failed: 1,
  skipped: 0,
  wallMs: 61_000,
  processorMs: 90_000,
  output: '',
  tests: [],
}

it('the summary of a test run ends with the failures and their causes, followed by the totals', () => {
  const tests = [
    { name: 'adds', durationMs: 2000, failure: '' },
    { name: 'divides', durationMs: 1000, failure: 'Error: 1\n  2\n  3\n  4\n  at file.ts' },
  ]

  expect(summarize([{ ...OUTCOME, tests }], 61_000).split('\n')).toEqual([
    'The slowest tests:',
    '   0 min  2 s  units: adds',
    '   0 min  1 s  units: divides',
    'The failed tests:',
    '  units: divides',
    '    Error: 1',
    '    2',
    '    3',
    '    4',
    'All of it took  1 min  1 s, and  1 min 30 s of processor time.',
    '1 passed, 1 failed, 0 skipped',
  ])
})

it('shows the last output of a program that failed as a whole', () => {
  const output = ['  r1 is over', '  PROBLEM r2 holds ""', 'torture: see above', ''].join('\n')
  expect(summarize([{ ...OUTCOME, name: 'torture', output }], 1000).split('\n')).toEqual([
    'The failed tests:',
    '  torture',
    '    r1 is over',
    '    PROBLEM r2 holds ""',
    '    torture: see above',
    'All of it took  0 min  1 s, and  1 min 30 s of processor time.',
    '1 passed, 1 failed, 0 skipped',
  ])
})
