import { KeelsonError } from '@keelson/shared/errors'
import {
  type Flavor,
  NO_RULES,
  type PlacementPolicy,
  RACK_LABEL,
  type VolumeDemand,
  type WhatIfStep,
} from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { IN_SYNC } from '../guarantee/index.ts'
import { createFleetView, fleetView } from '../view/index.ts'
import { createTestFlavor, createTestState, lossOfOne, type NodeLine } from './fixture.ts'
import { createFlavorCounter } from './flavor-capacity.ts'
import { buildClusterModel, placedRules } from './model-from-state.ts'
import { newNodes, PROFILES } from './profiles.ts'
import { simulateSteps } from './simulate.ts'

const FOUR: readonly NodeLine[] = [
  ['n1', 'a', 16],
  ['n2', 'a', 16],
  ['n3', 'b', 16],
  ['n4', 'c', 16],
]

const STANDING = {
  volumes: { data: ['n1', 'n3'], logs: ['n2'] },
  vms: {
    db: ['n1', 8, ['data'], 'n3'],
    ci: ['n2', 4, ['logs']],
  },
} as const

function play(state: ReturnType<typeof createTestState>, ...steps: WhatIfStep[]) {
  return simulateSteps(buildClusterModel(fleetView(state)), steps)
}

const failRack: WhatIfStep = { type: 'FailDomain', domain: { label: RACK_LABEL, value: 'a' } }

describe('a what-if simulation on cluster records', () => {
  it('reports the affected VMs and volumes, and the recovery moves, when a rack fails', () => {
    const [result] = play(createTestState(FOUR, STANDING), failRack)
    expect(result!.impacts.map(({ kind, subject }) => `${kind} ${subject}`)).toEqual([
      'Unavailable volume/logs',
      'Stops vm/ci',
      'RedundancyReduced volume/data',
      'Restarts vm/db',
    ])
    expect(result!.moves.map(({ kind, toNode }) => `${kind} ${toNode}`)).toEqual([
      'Restart n3',
      'AddReplica n4',
    ])
  })

  it('restarts the VM of an offline node when that node returns', () => {
    const nodes = FOUR.with(0, ['n1', 'a', 16, 'Offline'])
    const [result] = play(createTestState(nodes, STANDING), { type: 'ReturnNode', node: 'n1' })
    expect(result!.summary).toBe('n1 comes back: 1 VM restarts')
    const back = play(
      createTestState(nodes, STANDING),
      { type: 'ReturnNode', node: 'n1' },
      failRack,
    )[1]!

    expect(back).toEqual(play(createTestState(FOUR, STANDING), failRack)[0]!)
  })

  it('moves a single-replica volume with its VM when their node is drained', () => {
    const [result] = play(createTestState(FOUR, STANDING), { type: 'DrainNode', node: 'n2' })
    const [copy, migration] = result!.moves
    expect([copy!.subject, migration!.subject]).toEqual(['volume/logs', 'vm/ci'])
    expect([copy!.toNode, migration!.after]).toEqual([migration!.toNode, [1]])
  })

  it('adds nodes from a hardware profile or as copies of an existing node, and places workloads on them', () => {
    const flavor = createTestFlavor('big', 200)
    const add = (profile: string): WhatIfStep => ({
      type: 'AddNodes',
      profile,
      count: 2,
      labels: { [RACK_LABEL]: 'd' },
    })

    const place: WhatIfStep = { type: 'Place', flavor, count: 3 }
    const results = play(
      createTestState(FOUR),
      place,
      add('ax162'),
      place,
      add('like:n1'),
      failRack,
    )

    expect(results.map(({ summary }) => summary)).toEqual([
      expect.stringMatching(/^0 of 3 × big placed: /),
      '2 nodes ax162 added: ax162-new-1, ax162-new-2',
      expect.stringMatching(/^2 of 3 × big placed: /),
      '2 nodes like n1 added: n1-new-1, n1-new-2',
      'rack=a (2 nodes) fails',
    ])
    expect(results[2]!.report).toMatchObject({ placeable: false, subject: expect.any(String) })
  })

  it('rejects an unknown hardware profile and lists the known profiles', () => {
    const nodes = { names: ['x'], profile: 'ax999', labels: {} }
    const refused = (() => {
      try {
        newNodes(createTestState(FOUR), nodes)
      } catch (error) {
        return KeelsonError.from(error)
      }

      return undefined
    })()

    expect(refused).toMatchObject({ code: 'INVALID_ARGUMENT' })
    expect(refused!.details.join('\n')).toContain('ax162: AMD EPYC 9454P, 48 cores, 256 GiB')
    expect(refused!.details).toHaveLength(Object.keys(PROFILES).length)
    expect(() => newNodes(createTestState(FOUR), { ...nodes, profile: 'like:nx' })).toThrow(
      '"nx" not found',
    )
  })

  it('assigns failover nodes to VMs when a new policy adds a guarantee', () => {
    const guarantees = [lossOfOne(RACK_LABEL)]
    const policy: PlacementPolicy = {
      scope: 'Cluster',
      name: '',
      version: 0,
      weights: {},
      guarantees,
    }

    const state = createTestState(FOUR, { vms: { web: ['n1', 8] } })
    const before = JSON.stringify([...state.nodes.values(), ...state.policies.values()])
    const [result] = play(state, { type: 'SetPolicy', policy })
    expect(result!.summary).toBe('policy of the cluster replaced, 1 VM gets a failover node')
    expect(JSON.stringify([...state.nodes.values(), ...state.policies.values()])).toBe(before)
  })

  it('does not modify the cached fleet view', () => {
    const state = createTestState(FOUR, STANDING)
    play(state, failRack, { type: 'DrainNode', node: 'n3' })

    const { fleet } = fleetView(state)
    const fresh = createFleetView(state).fleet
    expect(fleet.columns.map(({ capacity, used }) => [capacity, used])).toEqual(
      fresh.columns.map(({ capacity, used }) => [capacity, used]),
    )
    expect([fleet.poolCapacity, fleet.poolProvisioned]).toEqual([
      fresh.poolCapacity,
      fresh.poolProvisioned,
    ])
    expect(fleet.vms.values()).toEqual(fresh.vms.values())
  })
})

describe('the constraints that a simulation derives from existing VMs and volumes', () => {
  it("list each volume's copies, the offline nodes, and which VMs can fail over", () => {
    const nodes = FOUR.with(1, ['n2', 'a', 16, 'Offline'])
    const view = fleetView(createTestState(nodes, { ...STANDING, guarantees: [lossOfOne('')] }))
    const rules = placedRules(view)
    expect(rules.copies('data')).toEqual({ ...IN_SYNC, copies: 2 })
    expect([...rules.offline!]).toEqual([0, 1, 0, 0])
    expect(rules.vm('db').failoverMode).toBe('Any')
    expect(rules.vm('ci').failoverMode, 'its volume has one replica').toBe('None')
    expect([...rules.vm('db').nodes!]).toEqual([1, 0, 1, 1])
    expect(rules.replicaConstraints('data').pools).toBe(rules.replicaConstraints('data').pools)
  })
})

describe('the number of additional VMs or volumes of a flavor that fit', () => {
  const question = { failureDomain: RACK_LABEL, labelSelector: '' }

  it('is lower if they must survive a node failure, and lower still if they must survive a rack failure', () => {
    const [count] = [createTestFlavor('m', 4)].map(
      createFlavorCounter(fleetView(createTestState(FOUR)), question),
    )

    expect(count).toMatchObject({
      flavor: 'm',
      now: { bindingResource: 'memory' },
      domains: [{ domain: 'a' }, { domain: 'b' }, { domain: 'c' }],
    })

    const counts = [count!.now, count!.withNodeLoss, count!.withDomainLoss].map((one) => one.count)
    expect(counts).toEqual([...counts].sort((a, b) => b - a))
    expect(counts[2]).toBeLessThan(counts[0]!)

    for (const one of [count!.now, count!.withNodeLoss, count!.withDomainLoss]) {
      expect(one.upperBound).toBeGreaterThanOrEqual(one.count)
    }

    const [a] = count!.domains
    expect(count!.domains.reduce((sum, one) => sum + one.capacity.count, 0)).toBe(count!.now.count)
    expect(a!.capacity.count * 2).toBe(count!.now.count)
  })

  it('counts only the selected nodes, and includes nodes without a rack label', () => {
    const nodes: readonly NodeLine[] = [...FOUR, ['n5', '', 16]]
    const [count] = [createTestFlavor('m', 4)].map(
      createFlavorCounter(fleetView(createTestState(nodes)), {
        ...question,
        labelSelector: '!topology.kubernetes.io/rack',
      }),
    )

    expect(count!.domains.map(({ domain }) => domain)).toEqual(['', 'a', 'b', 'c'])
    expect(count!.domains[0]!.capacity.count).toBe(count!.now.count)
    expect(count!.domains[1]!.capacity.count).toBe(0)
  })

  it('is zero for single-replica volumes that must survive a node failure', () => {
    const flavors = [1, 2].map((replicas): Flavor => {
      const volume: VolumeDemand = {
        sizeBytes: 100 * 2 ** 30,
        storageClass: '',
        pool: '',
        poolKinds: [],
        replicas,
        rules: NO_RULES,
        replicaRules: [],
        tieBreakerMode: 'Auto',
        tenant: '',
      }

      return { name: `r${replicas}`, demand: { type: 'Volume', volume } }
    })

    const [one, two] = flavors.map(createFlavorCounter(fleetView(createTestState(FOUR)), question))
    expect([one!.now.count, one!.withNodeLoss.count]).toEqual([40, 0])
    expect(one!.withNodeLoss.summary).toBe(
      'none fit: a volume with one replica is lost with its node',
    )
    expect([two!.now.count, two!.withNodeLoss.count]).toEqual([20, 20])
    expect(two!.now.bindingResource).toBe('storage')
  })
})
