import { isDeepStrictEqual } from 'node:util'
import type { Move, PlacementPolicy, WhatIfResult, WhatIfStep } from '@keelson/shared/model'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { walkRunOptions } from '../../testing/index.ts'
import { createFleet, type Fleet } from '../fleet/index.ts'
import { createTestFleet, GIB, type NodeLine, putVm, putVolume } from '../guarantee/fixture.ts'
import { verifyLoss } from '../guarantee/index.ts'
import {
  type ClusterModelOptions,
  createTestClusterModel,
  createTestFlavor,
  lossOfOne,
} from './fixture.ts'
import { simulateSteps } from './simulate.ts'
import { createStepEffects, createWhatIfSimulation } from './simulation.ts'
import { simulateStep } from './steps.ts'

const SIX: readonly NodeLine[] = [
  ['n1', 16, 'a'],
  ['n2', 16, 'a'],
  ['n3', 16, 'b'],
  ['n4', 16, 'b'],
  ['n5', 16, 'c'],
  ['n6', 16, 'c'],
]

/** Three racks, four VMs, three volumes. */
function smallCluster(): Fleet {
  const fleet = createTestFleet(SIX)
  putVolume(fleet, 'data', 100, ['n1', 'n3'])
  putVolume(fleet, 'logs', 50, ['n2', 'n5', 'n4'])
  putVolume(fleet, 'scratch', 10, ['n1'])
  putVm(fleet, 'db', 8, 'n1', { failoverNode: 'n3', volumes: ['data'] })
  putVm(fleet, 'web', 6, 'n2', { failoverNode: 'n5', volumes: ['logs'] })
  putVm(fleet, 'ci', 4, 'n1', { volumes: ['scratch'] })
  putVm(fleet, 'mail', 12, 'n6', { failoverNode: 'n4' })
  return fleet
}

/** Formats a result as lines of text. */
function linesOf({ brokenGuarantees, impacts, moves, shortages, summary }: WhatIfResult): string[] {
  return [
    summary,
    ...impacts.map(({ kind, reason, subject }) => `  ${kind} ${subject}: ${reason}`),
    ...moves.map((move) => `  ${move.number}. ${moveText(move)}`),
    ...shortages.map(({ missing, resource }) => `  short: ${resource} ${missing / GIB} GiB`),
    ...brokenGuarantees.map((check) => `  broken: ${check.summary}`),
  ]
}

function moveText({
  copiedBytes,
  fromNode,
  fromPool,
  kind,
  subject,
  toNode,
  toPool,
}: Move): string {
  const place = (node: string, pool: string) => (pool === '' ? node : `${node}/${pool}`)
  const from = fromNode === '' ? '' : ` ${place(fromNode, fromPool)}`
  return `${kind} ${subject}${from} -> ${place(toNode, toPool)}, ${copiedBytes / GIB} GiB`
}

function play(
  fleet: Fleet,
  steps: readonly WhatIfStep[],
  options: ClusterModelOptions = {},
): string {
  return simulateSteps(createTestClusterModel(fleet, options), steps).flatMap(linesOf).join('\n')
}

const failRack = (value: string): WhatIfStep => ({
  type: 'FailDomain',
  domain: { label: 'rack', value },
})

describe('a what-if step', () => {
  it('restarts VMs on their failover nodes and rebuilds replicas when a rack fails', () => {
    const options = { guarantees: [lossOfOne('rack')] }
    expect(play(smallCluster(), [failRack('a')], options)).toMatchInlineSnapshot(`
      "rack=a (2 nodes) fails: 1 volume cannot be used; 1 VM stops; 2 volumes are temporarily degraded; 2 VMs restart; 4 moves, 150 GiB to copy; 1 further loss would break a guarantee
        Unavailable volume/scratch: its only replica is lost
        Stops vm/ci: it needs volume/scratch, which is not usable
        RedundancyReduced volume/data: 1 of 2 replicas until 100 GiB are copied to n6/p
        RedundancyReduced volume/logs: 2 of 3 replicas until 50 GiB are copied to n3/p
        Restarts vm/db: it restarts on n3, its reserved failover node
        Restarts vm/web: it restarts on n5, its reserved failover node
        1. Restart vm/db n1 -> n3, 0 GiB
        2. Restart vm/web n2 -> n5, 0 GiB
        3. AddReplica volume/data -> n6/p, 100 GiB
        4. AddReplica volume/logs -> n3/p, 50 GiB
        broken: rack=b: 1 replicated volume cannot be used"
    `)
  })

  it('reports a volume as unavailable and its VM as stopped when the node with the only replica fails', () => {
    expect(play(smallCluster(), [{ type: 'FailNode', node: 'n1' }])).toMatchInlineSnapshot(`
      "n1 fails: 1 volume cannot be used; 1 VM stops; 1 volume is temporarily degraded; 1 VM restarts; 2 moves, 100 GiB to copy
        Unavailable volume/scratch: its only replica is lost
        Stops vm/ci: it needs volume/scratch, which is not usable
        RedundancyReduced volume/data: 1 of 2 replicas until 100 GiB are copied to n6/p
        Restarts vm/db: it restarts on n3, its reserved failover node
        1. Restart vm/db n1 -> n3, 0 GiB
        2. AddReplica volume/data -> n6/p, 100 GiB"
    `)
  })

  it('reports stopped VMs and unavailable volumes as all racks fail in turn', () => {
    const steps: WhatIfStep[] = [failRack('a'), failRack('b'), failRack('c')]
    expect(play(smallCluster(), steps)).toMatchInlineSnapshot(`
      "rack=a (2 nodes) fails: 1 volume cannot be used; 1 VM stops; 2 volumes are temporarily degraded; 2 VMs restart; 4 moves, 150 GiB to copy
        Unavailable volume/scratch: its only replica is lost
        Stops vm/ci: it needs volume/scratch, which is not usable
        RedundancyReduced volume/data: 1 of 2 replicas until 100 GiB are copied to n6/p
        RedundancyReduced volume/logs: 2 of 3 replicas until 50 GiB are copied to n3/p
        Restarts vm/db: it restarts on n3, its reserved failover node
        Restarts vm/web: it restarts on n5, its reserved failover node
        1. Restart vm/db n1 -> n3, 0 GiB
        2. Restart vm/web n2 -> n5, 0 GiB
        3. AddReplica volume/data -> n6/p, 100 GiB
        4. AddReplica volume/logs -> n3/p, 50 GiB
      rack=b (2 nodes) fails: 1 volume cannot be used; 1 VM stops; 1 volume is temporarily degraded; 1 VM restarts; 2 moves, 100 GiB to copy
        Unavailable volume/logs: with 1 of 3 replicas left and up to date, its newest writes may be missing
        Stops vm/web: it needs volume/logs, which is not usable
        RedundancyReduced volume/data: 1 of 2 replicas until 100 GiB are copied to n5/p
        Restarts vm/db: it restarts on n5, its reserved failover node
        1. Restart vm/db n3 -> n5, 0 GiB
        2. AddReplica volume/data -> n5/p, 100 GiB
      rack=c (2 nodes) fails: 2 volumes cannot be used; 2 VMs stop
        Unavailable volume/data: all 2 replicas are lost
        Unavailable volume/logs: all 3 replicas are lost
        Stops vm/db: it needs volume/data, which is not usable
        Stops vm/mail: no remaining node has capacity for its 12 GiB of memory"
    `)
  })

  it('moves all displaced workloads back when a failed node returns', () => {
    const steps: WhatIfStep[] = [
      { type: 'FailNode', node: 'n1' },
      { type: 'ReturnNode', node: 'n1' },
    ]

    expect(play(smallCluster(), steps)).toMatchInlineSnapshot(`
      "n1 fails: 1 volume cannot be used; 1 VM stops; 1 volume is temporarily degraded; 1 VM restarts; 2 moves, 100 GiB to copy
        Unavailable volume/scratch: its only replica is lost
        Stops vm/ci: it needs volume/scratch, which is not usable
        RedundancyReduced volume/data: 1 of 2 replicas until 100 GiB are copied to n6/p
        Restarts vm/db: it restarts on n3, its reserved failover node
        1. Restart vm/db n1 -> n3, 0 GiB
        2. AddReplica volume/data -> n6/p, 100 GiB
      n1 comes back: 1 VM restarts; 2 moves, 8 GiB to copy
        Restarts vm/ci: it restarts on n1
        1. Replica volume/data n6/p -> n1/p, 0 GiB
        2. Migrate vm/db n3 -> n1, 8 GiB"
    `)
  })

  it('restarts the VMs of a returning node that was already offline before the simulation started', () => {
    const steps: WhatIfStep[] = [{ type: 'ReturnNode', node: 'n1' }]
    expect(play(smallCluster(), steps, { gone: ['n1'] })).toMatchInlineSnapshot(`
      "n1 comes back: 2 VMs restart
        Restarts vm/db: it restarts on n1
        Restarts vm/ci: it restarts on n1"
    `)
  })

  it('moves workloads off a drained node', () => {
    expect(play(smallCluster(), [{ type: 'DrainNode', node: 'n1' }])).toMatchInlineSnapshot(`
      "n1 is drained: 4 moves, 122 GiB to copy
        1. Migrate vm/ci n1 -> n2, 4 GiB
        2. Migrate vm/db n1 -> n3, 8 GiB
        3. Replica volume/data n1/p -> n6/p, 100 GiB
        4. Replica volume/scratch n1/p -> n2/p, 10 GiB"
    `)
  })

  it("moves a VM's volume off a drained node before migrating the VM, if the VM requires local data", () => {
    const vms = { ci: { locality: 'Required' as const } }
    const steps: WhatIfStep[] = [{ type: 'DrainNode', node: 'n1' }]
    const [result] = simulateSteps(createTestClusterModel(smallCluster(), { vms }), steps)
    const [copy, migration] = result!.moves.filter(({ subject }) => /scratch|ci/.test(subject))
    expect(copy!.kind).toBe('Replica')
    expect(migration).toMatchObject({ kind: 'Migrate', toNode: copy!.toNode })
    expect(migration!.after).toEqual([copy!.number])
  })

  it('reports stopped VMs and lost volumes when a node is removed and its workloads fit nowhere else', () => {
    const fleet = createTestFleet(SIX.slice(0, 2), 'rack', 64 * GIB)
    putVolume(fleet, 'big', 60, ['n1'])
    putVolume(fleet, 'full', 60, ['n2'])
    putVm(fleet, 'fits', 8, 'n1')
    putVm(fleet, 'not', 12, 'n1')
    expect(play(fleet, [{ type: 'RemoveNode', node: 'n1' }])).toMatchInlineSnapshot(`
      "n1 is removed: 1 volume loses its data; 1 VM stops; 1 move, 8 GiB to copy
        DataLost volume/big: its only replica is removed
        Stops vm/not: no remaining node has capacity for its 12 GiB of memory
        1. Migrate vm/fits n1 -> n2, 8 GiB
        short: storage_bytes 60 GiB"
    `)
  })

  it('restarts stopped VMs on newly added nodes', () => {
    const fleet = createTestFleet(SIX.slice(0, 2))
    putVm(fleet, 'a', 12, 'n1')
    putVm(fleet, 'b', 12, 'n2')
    const steps: WhatIfStep[] = [
      { type: 'FailNode', node: 'n1' },
      { type: 'AddNodes', profile: 'like:n1', count: 2, labels: { rack: 'z' } },
    ]

    expect(play(fleet, steps)).toMatchInlineSnapshot(`
      "n1 fails: 1 VM stops
        Stops vm/a: no remaining node has capacity for its 12 GiB of memory
        short: memory_bytes 8 GiB
      2 nodes like n1 added: n1-new-1, n1-new-2: 1 VM restarts; 1 move
        Restarts vm/a: it restarts on n1-new-1, which has the most free capacity
        1. Restart vm/a n1 -> n1-new-1, 0 GiB"
    `)
  })

  it('places as many VMs of a flavor as fit, and explains why the rest do not', () => {
    const fleet = createTestFleet(SIX)
    const flavor = createTestFlavor('small', 8)
    const steps: WhatIfStep[] = [
      { type: 'Place', flavor, count: 3 },
      { type: 'Place', flavor, count: 9 },
    ]

    const results = simulateSteps(createTestClusterModel(fleet), steps)
    expect(results.map(({ summary }) => summary)).toEqual([
      '3 × small placed',
      '5 of 9 × small placed: no room',
    ])
    expect(results.map(({ report }) => report?.placeable)).toEqual([true, false])
  })

  it('assigns failover nodes to existing VMs when a new policy adds a failure-tolerance guarantee', () => {
    const fleet = smallCluster()
    putVm(fleet, 'huge', 16, 'n4')
    const guarantees = [lossOfOne('rack')]
    const policy: PlacementPolicy = {
      scope: 'Cluster',
      name: '',
      version: 0,
      weights: {},
      guarantees,
    }

    expect(play(fleet, [{ type: 'SetPolicy', policy }])).toMatchInlineSnapshot(
      '"policy of the cluster replaced, 3 VMs get a failover node"',
    )
  })
})

describe('a what-if simulation rejects a step with an error when', () => {
  const cases: [name: string, steps: WhatIfStep[], code: string, message: string][] = [
    [
      'failing an unknown node',
      [{ type: 'FailNode', node: 'nx' }],
      'NOT_FOUND',
      'steps[0]: node "nx"',
    ],
    [
      'failing an unknown failure domain',
      [failRack('x')],
      'NOT_FOUND',
      'no node has the label rack=x',
    ],
    [
      'failing a node that has already failed',
      [failRack('a'), { type: 'FailNode', node: 'n1' }],
      'FAILED_PRECONDITION',
      'steps[1]: n1 has already failed',
    ],
    [
      'returning a node that has not failed',
      [{ type: 'ReturnNode', node: 'n1' }],
      'FAILED_PRECONDITION',
      'node "n1" has not failed',
    ],
    [
      'referring to a removed node',
      [
        { type: 'RemoveNode', node: 'n1' },
        { type: 'ReturnNode', node: 'n1' },
      ],
      'NOT_FOUND',
      'steps[1]: node "n1"',
    ],
    [
      'draining a failed node',
      [
        { type: 'FailNode', node: 'n1' },
        { type: 'DrainNode', node: 'n1' },
      ],
      'FAILED_PRECONDITION',
      'remove or return it',
    ],
  ]

  it.each(cases)('%s', (_name, steps, code, message) => {
    const run = () => simulateSteps(createTestClusterModel(smallCluster()), steps)
    expect(run).toThrow(expect.objectContaining({ code }))
    expect(run).toThrow(message)
  })
})

const anyCluster = fc
  .record({
    nodes: fc.array(fc.record({ gib: fc.integer({ min: 8, max: 32 }), rack: fc.nat(3) }), {
      minLength: 3,
      maxLength: 7,
    }),
    volumes: fc.array(
      fc.record({
        gib: fc.integer({ min: 1, max: 30 }),
        nodes: fc.uniqueArray(fc.nat(6), { minLength: 1, maxLength: 3 }),
      }),
      { maxLength: 8 },
    ),
    vms: fc.array(
      fc.record({
        gib: fc.integer({ min: 1, max: 10 }),
        node: fc.nat(6),
        failoverNode: fc.nat(20),
        volume: fc.nat(12),
      }),
      { maxLength: 10 },
    ),
    poolGib: fc.integer({ min: 40, max: 120 }),
  })
  .map(({ nodes, vms, poolGib, volumes }) => {
    const lines = nodes.map(({ gib, rack }, i): NodeLine => [`n${i}`, gib, `r${rack}`])
    const fleet = createTestFleet(lines, 'rack', poolGib * GIB)
    const at = (row: number) => `n${row % nodes.length}`
    for (const [i, volume] of volumes.entries()) {
      putVolume(fleet, `v${i}`, volume.gib, [...new Set(volume.nodes.map(at))])
    }

    for (const [i, { gib, node, failoverNode, volume }] of vms.entries()) {
      const racks = fleet.lossDomains
      const row = failoverNode < nodes.length ? failoverNode : -1
      const apart = row >= 0 && racks[row] !== racks[node % nodes.length]
      putVm(fleet, `m${i}`, gib, at(node), {
        ...(apart && { failoverNode: `n${row}` }),
        volumes: volume < volumes.length ? [`v${volume}`] : [],
      })
    }

    return fleet
  })

const anyStep: fc.Arbitrary<WhatIfStep> = fc.oneof(
  fc.nat(6).map((row): WhatIfStep => ({ type: 'FailNode', node: `n${row}` })),
  fc.nat(3).map((rack) => failRack(`r${rack}`)),
  fc.nat(6).map((row): WhatIfStep => ({ type: 'ReturnNode', node: `n${row}` })),
  fc.nat(6).map((row): WhatIfStep => ({ type: 'DrainNode', node: `n${row}` })),
  fc.nat(6).map((row): WhatIfStep => ({ type: 'RemoveNode', node: `n${row}` })),
  fc.constant<WhatIfStep>({
    type: 'AddNodes',
    profile: 'like:n0',
    count: 1,
    labels: { rack: 'r9' },
  }),
  fc.constant<WhatIfStep>({ type: 'Place', flavor: createTestFlavor('f', 4), count: 2 }),
)

/** The full contents of a fleet, independent of insertion order. */
function contentsOf(fleet: Fleet) {
  return {
    columns: fleet.columns.map(({ capacity, reserve, used }) => ({
      capacity: [...capacity],
      used: [...used],
      reserve: [...(reserve?.byNode ?? [])],
    })),
    pools: [[...fleet.poolCapacity], [...fleet.poolProvisioned]],
    vms: fleet.vms.byName(),
    volumes: fleet.volumes.byName(),
  }
}

/** Simulates as many of the steps as are valid. */
function playPossible(
  fleet: Fleet,
  steps: readonly WhatIfStep[],
  options: ClusterModelOptions = {},
) {
  const possible: WhatIfStep[] = []
  let results: readonly WhatIfResult[] = []
  for (const step of steps) {
    try {
      results = simulateSteps(createTestClusterModel(fleet, options), [...possible, step])
      possible.push(step)
    } catch (error) {
      expect(error).toHaveProperty('code', expect.stringMatching(/NOT_FOUND|FAILED_PRECONDITION/))
    }
  }

  return { possible, results }
}

describe('properties of what-if simulations', () => {
  it('a simulation never modifies its input model', async () => {
    await fc.assert(
      fc.property(anyCluster, fc.array(anyStep, { maxLength: 6 }), (fleet, steps) => {
        const before = contentsOf(fleet)
        const versions = [...fleet.nodeVersion]
        playPossible(fleet, steps, { guarantees: [lossOfOne('rack')] })
        expect(contentsOf(fleet)).toEqual(before)
        expect([...fleet.nodeVersion]).toEqual(versions)
      }),
      walkRunOptions(200),
    )
  })

  it('repeating a failure after the nodes have returned gives the same result', async () => {
    let moved = 0
    await fc.assert(
      fc.property(anyCluster, fc.nat(6), (fleet, row) => {
        const node = `n${row % fleet.nodeCount}`
        const fail: WhatIfStep = { type: 'FailNode', node }
        const [first, back, second] = simulateSteps(createTestClusterModel(fleet), [
          fail,
          { type: 'ReturnNode', node },
          fail,
        ])

        expect(isDeepStrictEqual(second, first)).toBe(true)
        moved += first!.moves.length
        expect(back!.shortages).toEqual([])
        expect(back!.impacts.filter(({ kind }) => kind !== 'Restarts')).toEqual([])
      }),
      walkRunOptions(300),
    )
    expect(moved).toBeGreaterThan(300)
  })

  it('failing nodes and then bringing them back restores the original placements exactly', async () => {
    await fc.assert(
      fc.property(anyCluster, fc.nat(3), (fleet, rack) => {
        const nodes = fleet.nodes.filter(({ labels }) => labels.rack === `r${rack}`)
        if (nodes.length === 0) return

        const play = createWhatIfSimulation(createTestClusterModel(fleet))
        simulateStep(play, failRack(`r${rack}`), createStepEffects())

        for (const { name: node } of nodes) {
          simulateStep(play, { type: 'ReturnNode', node }, createStepEffects())
        }

        expect(contentsOf(play.fleet)).toEqual(contentsOf(fleet))
        expect(play.stopped.size).toBe(0)
      }),
      walkRunOptions(300),
    )
  })

  it('a rack failure that the guarantee check deems survivable stops only single-replica volumes and their VMs', async () => {
    let held = 0
    await fc.assert(
      fc.property(anyCluster, fc.nat(3), (fleet, rack) => {
        const world = createTestClusterModel(fleet)
        const check = verifyLoss(fleet, world.rules, 'rack').checks.find(
          ({ domains }) => domains[0] === `r${rack}`,
        )
        if (!check?.holds) return

        held++

        const [result] = simulateSteps(world, [failRack(`r${rack}`)])
        const single = (name: string) => fleet.volumes.get(name)!.pools.length === 1
        const stops = result!.impacts.filter(({ kind, subject }) => {
          const name = subject.slice(subject.indexOf('/') + 1)
          if (kind === 'Unavailable') return !single(name)
          return kind === 'Stops' && !fleet.vms.get(name)!.volumes.some(single)
        })

        expect(stops).toEqual([])
      }),
      walkRunOptions(400),
    )
    expect(held, 'losses that are survived').toBeGreaterThan(100)
  })

  it('no move exceeds the capacity of a node or pool', async () => {
    await fc.assert(
      fc.property(anyCluster, anyStep, (fleet, step) => {
        if (step.type === 'AddNodes' || step.type === 'Place') return

        const { results } = playPossible(fleet, [step])
        const vms = fleet.vms.copy()
        const copy = createFleet({
          nodes: fleet.nodes,
          pools: fleet.pools,
          failoverColumns: [],
          lossLabel: '',
        })

        for (const vm of vms.values()) copy.putVm(vm)

        for (const { kind, subject, toNode } of results.flatMap(({ moves }) => moves)) {
          if (kind !== 'Restart' && kind !== 'Migrate') continue

          const node = copy.nodeRow(toNode)
          const before = copy.columns[0]!.used[node]!
          copy.putVm({ ...vms.get(subject.slice(3))!, node })

          const { capacity, used } = copy.columns[0]!
          expect(used[node], `${subject} to ${toNode}`).toBeLessThanOrEqual(
            Math.max(capacity[node]!, before),
          )
        }
      }),
      walkRunOptions(300),
    )
  })
})
