import { expect, it } from 'vitest'
import type { Measured } from './figures.ts'
import { addRound, compare, type Rounds } from './versions.ts'

function roundsOf(name: string, better: Measured['better'], ...values: readonly number[]): Rounds {
  const rounds: Rounds = new Map()
  for (const value of values) addRound(rounds, [{ name, value, unit: 'ms', better }])
  return rounds
}

it.each([
  [
    'accepts a slowdown within 10 percent',
    'lower',
    [109, 109, 109],
    [100, 100, 100],
    '≤ 1.1 ×',
    true,
  ],
  ['fails a larger slowdown', 'lower', [112, 112, 112], [100, 100, 100], '≤ 1.1 ×', false],
  ['no verdict if rounds disagree', 'lower', [80, 130, 160], [120, 100, 90], '≤ 1.1 ×', null],
  ['no verdict after a single round', 'lower', [150], [100], '≤ 1.1 ×', null],
  ['fails a slowdown despite drift', 'lower', [91, 130, 208], [61, 100, 168], '≤ 1.1 ×', false],
  ['fails a halved rate', 'higher', [50, 50], [100, 100], '≥ 0.909 ×', false],
  ['fails any increase from zero', 'lower', [1, 1], [0, 0], '≤ 0 ms', false],
] as const)('%s', (_, better, today, other, goal, met) => {
  const { figures } = compare(roundsOf('a', better, ...today), roundsOf('a', better, ...other))
  expect(figures).toMatchObject([{ name: 'a', goal, met }])
})

it('a comparison of two versions leaves out the figures that only one of them measures, and lists their names', () => {
  const { figures, leftOut } = compare(roundsOf('new', 'lower', 1), roundsOf('old', 'lower', 1))
  expect(figures).toEqual([])
  expect(leftOut).toEqual(['new', 'old'])
})
