import { expect, test } from 'vitest'
import { createFleet, type Fleet } from '../fleet/index.ts'
import { brokenRules, randomFleet, STRICT_RULES } from './fixture.ts'
import {
  applyMove,
  capacityObjective,
  loadObjective,
  type MoveRules,
  type Objective,
  planRebalance,
  type RebalancePlan,
  SPREAD_OBJECTIVE,
} from './index.ts'

/** VMs with one unit of memory and a 10-byte volume each, given as [node, failover node]. */
function smallFleet(nodes: number, places: readonly (readonly [number, number])[]): Fleet {
  const fleet = createFleet({
    nodes: Array.from({ length: nodes }, (_, node) => ({
      name: `h${node}`,
      labels: {},
      capacity: { memory: 10, cpu: 10 },
    })),
    pools: Array.from({ length: nodes }, (_, node) => ({
      name: `p${node}`,
      node,
      capacityBytes: 100,
    })),
    failoverColumns: ['memory'],
    lossLabel: '',
  })

  for (const [index, pools] of places.entries()) {
    const name = String.fromCharCode(97 + index)
    fleet.putVolume({ name: `${name}-data`, sizeBytes: 10, pools, pinned: false })
    fleet.putVm({
      name,
      node: pools[0],
      failoverNode: pools[1],
      amounts: [{ column: 0, amount: 1 }],
      volumes: [`${name}-data`],
      pinned: false,
    })
  }

  return fleet
}

function told({ moves }: RebalancePlan): string[] {
  return moves.map(({ fromNode, kind, failoverNode, subject, toNode }) => {
    const end = failoverNode ? `, standby of ${failoverNode.vm} ${failoverNode.node}` : ''
    return `${kind} ${subject} ${fromNode} > ${toNode}${end}`
  })
}

const EVEN_VMS: Objective = {
  name: 'machines',
  terms: [{ measure: { of: 'vms' }, weight: 1, kind: 'sd' }],
}

const EVEN_STORAGE: Objective = {
  name: 'storage',
  terms: [{ measure: { of: 'storage' }, weight: 1, kind: 'sd' }],
}

interface Case {
  readonly title: string
  readonly fleet: Fleet
  readonly objective: Objective
  readonly rules?: Partial<MoveRules>
  readonly nodes?: readonly number[]
  readonly plan: readonly string[]
}

const CASES: readonly Case[] = [
  {
    title: 'a balanced fleet needs no moves',
    fleet: smallFleet(2, [
      [0, 1],
      [1, 0],
    ]),
    objective: EVEN_VMS,
    plan: [],
  },
  {
    title:
      'a rebalance evens out VM counts by migrating a VM to its failover node, without copying a replica',
    fleet: smallFleet(2, [
      [0, 1],
      [0, 1],
    ]),
    objective: EVEN_VMS,
    plan: ['Migrate a 0 > 1, standby of a 0'],
  },
  {
    title: 'a rebalance evens out storage by moving replicas to an empty node',
    fleet: smallFleet(3, [
      [0, 1],
      [0, 1],
      [1, 0],
    ]),
    objective: EVEN_STORAGE,
    plan: ['Replica b-data 1 > 2, standby of b 2', 'Replica c-data 0 > 2, standby of c 2'],
  },
  {
    title: 'no replica moves to a node that is excluded from the rebalance',
    fleet: smallFleet(3, [
      [0, 1],
      [0, 1],
      [1, 0],
    ]),
    objective: EVEN_STORAGE,
    nodes: [0, 1],
    plan: [],
  },
  {
    title: 'a failure domain rule keeps replicas in different racks',
    fleet: smallFleet(3, [
      [0, 1],
      [0, 1],
      [1, 0],
    ]),
    objective: EVEN_STORAGE,
    rules: {
      volumeSpread: () => [
        { domains: Int32Array.of(0, 1, 1), mode: 'Different', maximumPerDomain: 1 },
      ],
    },
    plan: ['Replica a-data 1 > 2, standby of a 2'],
  },
  {
    title:
      'a rebalance recomputes the allowed nodes after each move, so VMs with anti-affinity end up apart',
    fleet: smallFleet(2, [
      [0, 1],
      [0, 1],
      [0, 1],
      [0, 1],
    ]),
    objective: EVEN_VMS,
    rules: { dynamic: () => true, vmNodes: withoutTwin, failoverMode: () => 'None' },
    plan: ['Migrate a 0 > 1, standby of a -1', 'Migrate c 0 > 1, standby of c -1'],
  },
  {
    title: "a rebalance does not migrate a VM to a node that the VM's rules exclude",
    fleet: smallFleet(2, [
      [0, 1],
      [0, 1],
    ]),
    objective: EVEN_VMS,
    rules: { vmNodes: () => Uint8Array.of(1, 0) },
    plan: [],
  },
]

test.each(CASES)('$title', ({ fleet, nodes, objective, plan, rules }) => {
  const options = {
    objective,
    seed: 1,
    evaluations: 2000,
    ...(nodes
      ? { nodes: Uint8Array.from(fleet.nodes, (_, row) => Number(nodes.includes(row))) }
      : {}),
  }

  expect(told(planRebalance(fleet, { ...STRICT_RULES, ...rules }, options))).toEqual(plan)
})

/** Anti-affinity between the VMs a and b, and between c and d. */
function withoutTwin(vm: string, fleet: Fleet): Uint8Array {
  const twin = fleet.vms.get({ a: 'b', b: 'a', c: 'd', d: 'c' }[vm]!)!
  return Uint8Array.from(fleet.nodes, (_, row) => Number(row !== twin.node))
}

/** The fleet after planning and applying a rebalance. */
function after(fleet: Fleet, objective: Objective, rules: Partial<MoveRules> = {}): Fleet {
  const plan = planRebalance(
    fleet,
    { ...STRICT_RULES, ...rules },
    { objective, seed: 1, evaluations: 5000 },
  )

  expect(plan.after.score).toBeLessThan(plan.before.score)
  const end = fleet.clone()
  for (const move of plan.moves) applyMove(end, move)
  return end
}

test('a rebalance with the spread objective evens out memory, storage and failover reservations', () => {
  const end = after(smallFleet(4, Array(8).fill([0, 1])), SPREAD_OBJECTIVE)
  expect([...end.columns[0]!.used]).toEqual([2, 2, 2, 2])
  expect([...end.poolProvisioned]).toEqual([40, 40, 40, 40])
  expect([...end.columns[0]!.reserve!.byNode].every((kept) => kept <= 2)).toBe(true)
  expect(brokenRules(end)).toEqual([])
})

test('a rebalance with the capacity objective consolidates free capacity so that a large VM fits', () => {
  const fleet = smallFleet(3, [
    [0, 1],
    [1, 2],
    [2, 0],
  ])

  for (const node of [0, 1, 2]) fleet.setCapacity(node, 0, 4)
  const needs = { amounts: { memory: 3 }, storageBytes: 0 }
  const holes = (at: Fleet) =>
    at.nodes.filter((_, node) => {
      const { capacity, reserve, used } = at.columns[0]!
      return capacity[node]! - used[node]! - reserve!.byNode[node]! >= 3
    }).length

  expect(holes(fleet)).toBe(0)
  expect(holes(after(fleet, capacityObjective(needs)))).toBe(1)
})

test('a rebalance by CPU load puts busy VMs on different nodes', () => {
  const fleet = smallFleet(2, [
    [0, 1],
    [0, 1],
    [1, 0],
    [1, 0],
  ])

  const load = new Map([
    ['a', 900],
    ['b', 900],
    ['c', 10],
    ['d', 10],
  ])

  const { vms } = after(fleet, loadObjective(load, Float64Array.of(1000, 1000)))
  expect(vms.get('a')!.node).not.toBe(vms.get('b')!.node)
})

test('a rebalance spreads volumes that no VM uses evenly over the pools', () => {
  const fleet = smallFleet(3, [])
  for (const name of ['x', 'y', 'z']) {
    fleet.putVolume({ name, sizeBytes: 10, pools: [0], pinned: false })
  }

  expect([...after(fleet, EVEN_STORAGE).poolProvisioned]).toEqual([10, 10, 10])
})

test('a shared volume keeps a replica on the node of each of its VMs after every rebalance move', () => {
  const fleet = smallFleet(4, [
    [0, 1],
    [0, 1],
  ])

  fleet.putVolume({ name: 'shared', sizeBytes: 40, pools: [0, 1], pinned: false })

  for (const name of ['a', 'b']) {
    const vm = fleet.vms.get(name)!
    fleet.putVm({ ...vm, volumes: [...vm.volumes, 'shared'] })
  }

  const plan = planRebalance(fleet, STRICT_RULES, {
    objective: EVEN_STORAGE,
    seed: 1,
    evaluations: 5000,
  })

  for (const move of plan.moves) {
    applyMove(fleet, move)
    expect(brokenRules(fleet)).toEqual([])
  }
})

test('a rebalance spreads VMs that need no local data over all nodes without moving replicas, and keeps a failover node for each', () => {
  const fleet = smallFleet(3, [
    [0, 1],
    [0, 1],
    [0, 1],
  ])

  const end = after(fleet, EVEN_VMS, { locality: () => 'Ignored', failoverMode: () => 'Any' })
  const vms = [...end.vms.values()]
  expect(vms.map(({ node }) => node).sort()).toEqual([0, 1, 2])
  expect(vms.every(({ node, failoverNode }) => failoverNode >= 0 && failoverNode !== node)).toBe(
    true,
  )
  expect([...end.poolProvisioned]).toEqual([30, 30, 0])
})

test('a rebalance moves VMs off an overloaded node until its memory use is within capacity', () => {
  const fleet = smallFleet(3, [
    [0, 1],
    [0, 1],
    [0, 1],
    [0, 2],
  ])

  fleet.setCapacity(0, 0, 2)
  const end = after(fleet, EVEN_VMS)
  expect(end.columns[0]!.used[0]).toBeLessThanOrEqual(2)
})

test('a rebalance of a cluster without nodes plans no moves', () => {
  const plan = planRebalance(smallFleet(0, []), STRICT_RULES, {
    objective: SPREAD_OBJECTIVE,
    seed: 1,
  })

  expect(plan.moves).toEqual([])
})

test('applying a move fails if the VM or replica is not at the source', () => {
  const fleet = smallFleet(2, [
    [0, 1],
    [0, 1],
  ])

  const options = { objective: EVEN_VMS, seed: 1, evaluations: 2000 }
  const [move] = planRebalance(fleet, STRICT_RULES, options).moves
  applyMove(fleet, move!)
  expect(() => applyMove(fleet, move!)).toThrow('is not on node 0')
})

test.each([1, 2, 3])('replicas never share a rack at any step of a plan, seed %i', (seed) => {
  const fleet = randomFleet({ seed, nodes: 12, vms: 40, rack: 4, replicas: 3 })
  const racks = fleet.domainsOf('rack')

  const shared = (at: Fleet, volume: string) => {
    const { pools } = at.volumes.get(volume)!
    return pools.length - new Set(pools.map((pool) => racks[at.poolNode[pool]!])).size
  }

  const rules: MoveRules = {
    ...STRICT_RULES,
    volumeSpread: () => [{ domains: racks, mode: 'Different', maximumPerDomain: 1 }],
  }

  const plan = planRebalance(fleet, rules, {
    objective: SPREAD_OBJECTIVE,
    seed,
    evaluations: 20_000,
  })

  expect(plan.moves.some(({ kind }) => kind === 'Replica')).toBe(true)

  for (const move of plan.moves) {
    const { kind, subject } = move
    const before = kind === 'Replica' ? shared(fleet, subject) : 0
    applyMove(fleet, move)
    if (kind === 'Replica') expect(shared(fleet, subject)).toBeLessThanOrEqual(before)

    expect(brokenRules(fleet)).toEqual([])
  }
})
