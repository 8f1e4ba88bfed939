import { describe, expect, it } from 'vitest'
import type { DomainRule } from '../fleet/index.ts'
import { createSpreadRules } from './spread.ts'

const rack = Int32Array.of(0, 0, 1, 1, 2, -1)
const zone = Int32Array.of(0, 0, 0, 0, 1, 1)
const crossing = Int32Array.of(0, 1, 0, 1, 0, 1)

function rule(domains: Int32Array, mode: DomainRule['mode'], maximumPerDomain = 1): DomainRule {
  return { domains, mode, maximumPerDomain }
}

describe('rules that spread replicas over failure domains', () => {
  it.each([
    ['without rules, all nodes are equivalent', [], [0, 0, 0, 0, 0, 0], 0],
    [
      'under one rule, the nodes of each domain are equivalent',
      [rule(zone, 'Different')],
      [0, 0, 0, 0, 1, 1],
      1,
    ],
    ['a required rule excludes unlabeled nodes', [rule(rack, 'Different')], [0, 0, 1, 1, 2, -1], 1],
    [
      'a preferred rule allows unlabeled nodes',
      [rule(rack, 'PreferDifferent')],
      [0, 0, 1, 1, 2, 3],
      1,
    ],
    [
      'one replica per zone makes one per rack redundant',
      [rule(rack, 'Different'), rule(zone, 'Different')],
      [0, 0, 0, 0, 1, -1],
      1,
    ],
    [
      'two replicas per zone do not make one per rack redundant',
      [rule(rack, 'Different'), rule(zone, 'Different', 2)],
      [0, 0, 1, 1, 2, -1],
      2,
    ],
    [
      'rules whose domains cut across each other are both kept',
      [rule(zone, 'Different'), rule(crossing, 'Different')],
      [0, 1, 0, 1, 2, 3],
      2,
    ],
    [
      'a duplicate rule is dropped',
      [rule(zone, 'Different'), rule(zone, 'Different')],
      [0, 0, 0, 0, 1, 1],
      1,
    ],
  ] as const)('%s', (_, rules, sorts, kept) => {
    const prepared = createSpreadRules(rules, 3, 6)
    expect([...prepared.classOf]).toEqual(sorts)
    expect(prepared.rules.length).toBe(kept)
    expect(prepared.classCount).toBe(new Set(sorts.filter((sort) => sort >= 0)).size)
  })

  it('do not constrain a volume with a single replica', () => {
    const prepared = createSpreadRules([rule(rack, 'Different')], 1, 6)
    expect(prepared.rules).toEqual([])
    expect([...prepared.classOf]).toEqual([0, 0, 0, 0, 0, 0])
  })
})
