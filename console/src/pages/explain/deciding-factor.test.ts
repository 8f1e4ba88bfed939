import { expect, it } from 'vitest'
import { decidingFactor } from './deciding-factor.ts'

const verdict = (node: string, locality: number, headroom: number) => ({
  node,
  pool: '',
  chosen: node === 'n1',
  rejectedBy: '',
  reason: '',
  scores: [
    { name: 'headroom', value: headroom, weight: 0.02 },
    { name: 'locality', value: locality, weight: 4 },
  ],
  totalScore: headroom * 0.02 + locality * 4,
})

it.each([
  [[], 'No other node is eligible.'],
  [[{ ...verdict('n2', 1, 1), rejectedBy: 'memory' }], 'No other node is eligible.'],
  [[verdict('n2', 0.9, 0)], 'Ahead of n2 mainly because it has the replicas.'],
  [
    [verdict('n2', 0, 0), verdict('n3', 1, 0.1)],
    'Ahead of n3 mainly because it has more free capacity afterward.',
  ],
  [[verdict('n2', 1, 0.5)], 'n2 has the same score.'],
  [[verdict('n2', 1, 1)], 'n2 would score higher now.'],
])('names the deciding factor of a placement, case %#', (others, sentence) => {
  const chosen = verdict('n1', 1, 0.5)
  expect(decidingFactor(chosen, [chosen, ...others])).toBe(sentence)
})
