import type { AffinityRule, GroupRule, PlacementRules } from '@keelson/shared/model'
import { NO_RULES, RACK_LABEL } from '@keelson/shared/model'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { createPlacementFixture, type PlacementFixture, vmDemand } from '../fixture.ts'
import { fleetView } from '../view/index.ts'
import { compileVm } from './compile-vm.ts'

const NODES = ['n0', 'n1', 'n2', 'n3', 'n4', 'n5']
/** "" is a node without the label. */
const RACKS = ['a', 'a', 'b', 'b', 'c', '']
const NEWCOMER = 'new'

/** An existing VM. */
interface Neighbour {
  readonly name: string
  readonly node: number
  readonly rules: PlacementRules
}

const label = fc.constantFrom('', RACK_LABEL)
const relation = fc.constantFrom('Together' as const, 'Apart' as const)
const affinity = (names: readonly string[]): fc.Arbitrary<AffinityRule> =>
  fc.record({
    target: fc.constant('VirtualMachine' as const),
    names: fc.subarray([...names], { minLength: 1, maxLength: 2 }),
    labelSelector: fc.constant(''),
    relation,
    failureDomain: label,
    strength: fc.constant('Required' as const),
    weight: fc.constant(1),
  })

/** All members of the group have the same rule, because placement fails otherwise. */
const group: fc.Arbitrary<GroupRule> = fc.record({
  name: fc.constant('g'),
  relation,
  failureDomain: label,
  strength: fc.constant('Required' as const),
  maximumPerDomain: fc.integer({ min: 1, max: 2 }),
})

const situation = group.chain((rule) => {
  const rules = (names: readonly string[]) =>
    fc.record({
      affinities: fc.array(affinity(names), { maxLength: 2 }),
      groups: fc.constantFrom([], [rule]),
    })

  const neighbour = (name: string) =>
    fc
      .record({ node: fc.nat({ max: 5 }), rules: rules([NEWCOMER, 'other']) })
      .map((one): Neighbour => ({ name, node: one.node, rules: { ...NO_RULES, ...one.rules } }))

  return fc.record({
    neighbours: fc.tuple(...['m0', 'm1', 'm2'].map(neighbour)),
    own: rules(['m0', 'm1', 'm2', 'absent']).map((own) => ({ ...NO_RULES, ...own })),
  })
})

function sceneOf(neighbours: readonly Neighbour[]): PlacementFixture {
  const scene = createPlacementFixture()
  for (const [index, name] of NODES.entries()) scene.node(name, RACKS[index]!)
  for (const { node, name, rules } of neighbours) scene.vm(name, NODES[node]!, {}, rules)
  return scene
}

/** Undefined for a node without the label. */
function domainOf(failureDomain: string, node: number): string | undefined {
  return failureDomain === '' ? NODES[node] : RACKS[node] || undefined
}

/** An independent implementation of the rules, as the API specifies them. */
function allows(node: number, own: PlacementRules, neighbours: readonly Neighbour[]): boolean {
  const near = (failureDomain: string, one: Neighbour) =>
    domainOf(failureDomain, one.node) === domainOf(failureDomain, node)

  const keepsAffinities = own.affinities.every(({ failureDomain, names, relation: how }) => {
    const others = neighbours.filter(({ name }) => names.includes(name))
    if (others.length === 0) return true
    if (domainOf(failureDomain, node) === undefined) return false
    return how === 'Apart'
      ? others.every((one) => !near(failureDomain, one))
      : others.every((one) => near(failureDomain, one))
  })

  const isLeftAlone = neighbours.every((one) =>
    one.rules.affinities.every(
      ({ failureDomain, names, relation: how }) =>
        how !== 'Apart' || !names.includes(NEWCOMER) || !near(failureDomain, one),
    ),
  )

  const keepsGroups = own.groups.every(({ failureDomain, maximumPerDomain, relation: how }) => {
    const members = neighbours.filter(({ rules }) => rules.groups.length > 0)
    if (how === 'Together' && members.length === 0) return true
    if (domainOf(failureDomain, node) === undefined) return false

    const there = members.filter((one) => near(failureDomain, one)).length
    return how === 'Together' ? there > 0 : there < maximumPerDomain
  })

  return keepsAffinities && isLeftAlone && keepsGroups
}

describe('affinity and group rules', () => {
  it('allow exactly the nodes that a reference implementation allows, for random rules and existing workloads', async () => {
    await fc.assert(
      fc.property(situation, ({ neighbours, own }) => {
        const view = fleetView(sceneOf(neighbours).state)
        const demand = vmDemand({ rules: own })
        const { mask, rules } = compileVm(view, { name: NEWCOMER, uid: 'u' }, demand, [])
        for (const [node, open] of mask.open.entries()) {
          expect(open === 1, NODES[node]!).toBe(allows(node, own, neighbours))
          expect(rules.every(({ check }) => check(node) === null)).toBe(open === 1)
          const failed = rules.findIndex(({ check }) => check(node) !== null)
          expect(mask.failed[node]).toBe(failed + 1)
        }
      }),
      { numRuns: 300, seed: 1 },
    )
  })
})
