import { NO_RULES, type PlacementRules } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { createPopulatedWorld, vmSpec } from '../../testing/index.ts'
import { planMoves } from './plan-moves.ts'

const PREFERRED = { strength: 'Preferred', failureDomain: '' } as const
const SPREAD = {
  objective: 'Spread',
  budgetBytes: 0,
  maximumMoves: 100,
  labelSelector: '',
} as const

function group(relation: 'Apart' | 'Together'): Partial<PlacementRules> {
  return { groups: [{ ...PREFERRED, name: 'pair', relation, maximumPerDomain: 1 }] }
}

function affinity(relation: 'Apart' | 'Together'): Partial<PlacementRules> {
  const target = { target: 'VirtualMachine', names: ['m0'], labelSelector: '' } as const
  return { affinities: [{ ...PREFERRED, ...target, relation, weight: 1 }] }
}

it.each([
  ['an anti-affinity group', [group('Apart'), group('Apart')], false],
  ['an affinity group', [group('Together'), group('Together')], true],
  ['a one-sided anti-affinity', [{}, affinity('Apart')], false],
  ['a one-sided affinity', [{}, affinity('Together')], true],
])(
  'a rebalance moves VMs to an empty node and still respects %s that is preferred but not required',
  (_, rules, isTogether) => {
    const { run, state } = createPopulatedWorld()

    function allowOnly(...nodes: string[]): void {
      for (const node of state.nodes.sortedIds()) {
        const schedulable = nodes.includes(node)
        run('UpdateNode', node, { node, schedulable, setLabels: {}, removeLabels: [] })
      }
    }

    for (const [index, row] of [...(isTogether ? '001110' : '010101')].entries()) {
      const name = `m${index}`
      const spec = vmSpec({ rules: { ...NO_RULES, ...rules[index] } })
      allowOnly(`n${row}`)
      run('CreateVirtualMachine', name, { name, labels: {}, tenant: '', spec, volumeUids: [] })
    }

    allowOnly('n0', 'n1', 'n2')

    for (const seed of [1, 2, 3, 4, 5]) {
      const { moves } = planMoves(state, { ...SPREAD, seed })
      const nodeOf = (name: string): string =>
        moves.findLast(({ subject }) => subject === `vm/${name}`)?.toNode ??
        state.virtualMachines.get(name)!.status.node

      expect(state.virtualMachines.sortedIds().map(nodeOf)).toContain('n2')
      expect(nodeOf('m0') === nodeOf('m1')).toBe(isTogether)
    }
  },
)
