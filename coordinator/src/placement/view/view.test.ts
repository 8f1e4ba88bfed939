import { KeelsonError } from '@keelson/shared/errors'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { createTrialState, type StateView } from '../../state/index.ts'
import {
  actionToCommands,
  arbitraryWalks,
  createPopulatedWorld,
  walkRunOptions,
} from '../../testing/index.ts'
import { createPlacementFixture, GIB, volumeDemand } from '../fixture.ts'
import { compileVolume } from '../rules/index.ts'
import { createFleetView, type FleetView, fleetView } from './view.ts'

const RACK = 'topology.kubernetes.io/rack'

/** The contents of a view, in a form that can be compared. */
function contentOf(view: FleetView) {
  const { fleet } = view
  const rows = Array.from({ length: fleet.nodeCount }, (_, row) => row)
  return {
    nodes: fleet.nodes,
    pools: fleet.pools,
    poolRecords: view.pools.map(({ pool }) => pool),
    nodeRecords: view.nodes,
    columns: fleet.columns.map(({ capacity, name, reserve, used }) => ({
      name,
      capacity: [...capacity],
      used: [...used],
      reserve: reserve && [...reserve.byNode],
    })),
    poolCapacity: [...fleet.poolCapacity],
    poolProvisioned: [...fleet.poolProvisioned],
    vms: fleet.vms.byName(),
    volumes: fleet.volumes.byName(),
    facts: rows.map(view.facts),
    known: rows.map(view.capacityKnown),
    tainted: new Set(view.tainted),
    bound: new Set([...view.bound].sort()),
  }
}

function expectSame(state: StateView): void {
  expect(contentOf(fleetView(state))).toEqual(contentOf(createFleetView(state)))
}

describe("the fleet view (the scheduler's cached model of the cluster)", () => {
  it('matches a view built from scratch after each incremental update with a random change', async () => {
    await fc.assert(
      fc.property(arbitraryWalks(60), (actions) => {
        const world = createPopulatedWorld()
        for (const action of actions) {
          for (const command of actionToCommands(world, action)) {
            try {
              world.decide(command)
            } catch (error) {
              if (!(error instanceof KeelsonError)) throw error
            }

            expectSame(world.state)
          }
        }
      }),
      walkRunOptions(20),
    )
  })

  it('follows changes to a scratch copy of the cluster state without affecting the view of the original state', async () => {
    await fc.assert(
      fc.property(arbitraryWalks(30), arbitraryWalks(30), (first, then) => {
        const [origin, ahead] = [createPopulatedWorld(), createPopulatedWorld()]

        const walk = function* (world: typeof origin, actions: typeof first) {
          for (const action of actions) {
            for (const command of actionToCommands(world, action)) {
              try {
                yield world.decide(command).writes
              } catch (error) {
                if (!(error instanceof KeelsonError)) throw error
              }
            }
          }
        }

        for (const world of [origin, ahead]) Array.from(walk(world, first))
        const trial = createTrialState(origin.state)
        for (const writes of walk(ahead, then)) {
          trial.apply(writes, ahead.state.revision)
          expectSame(trial)
        }

        expectSame(origin.state)
      }),
      walkRunOptions(20),
    )
  })

  it('gives the same allowed pools from its cache as a fresh computation does, after each random change', async () => {
    const demands = [
      volumeDemand(),
      volumeDemand({ replicas: 2 }),
      volumeDemand({ pool: 'p0', rules: { nodes: ['n0', 'n1'] } }),
    ]

    await fc.assert(
      fc.property(arbitraryWalks(40), (actions) => {
        const world = createPopulatedWorld()
        for (const action of actions) {
          for (const command of actionToCommands(world, action)) {
            try {
              world.decide(command)
            } catch (error) {
              if (!(error instanceof KeelsonError)) throw error
            }

            const subject = { name: 'new', uid: 'new' }
            for (const demand of demands) {
              const kept = compileVolume(fleetView(world.state), subject, demand)
              const anew = compileVolume(createFleetView(world.state), subject, demand)
              expect(kept.mask).toEqual(anew.mask)

              for (const [row, open] of kept.mask.open.entries()) {
                expect(kept.rules.every(({ check }) => check(row) === null)).toBe(open === 1)
              }
            }
          }
        }
      }),
      walkRunOptions(10),
    )
  })

  it('is updated in place when a volume is added, and replaced when a node label changes', () => {
    const scene = createPlacementFixture()
    scene.node('n1', 'a')

    const view = fleetView(scene.state)
    scene.volume('v', 10, ['n1'])
    expect(fleetView(scene.state)).toBe(view)
    expect([...view.fleet.poolProvisioned]).toEqual([10 * GIB])
    scene.node('n1', 'b')
    expect(fleetView(scene.state)).not.toBe(view)
    expectSame(scene.state)
  })

  it('adds a new node without rereading the workloads on other nodes', () => {
    const scene = createPlacementFixture()
    scene.node('n1', 'a')
    scene.volume('v', 10, ['n1'])
    scene.vm('m', 'n1')

    const { fleet } = fleetView(scene.state)
    scene.node('n2', 'b')
    expect(fleetView(scene.state).fleet.volumes.get('v')).toBe(fleet.volumes.get('v'))
    expect(fleetView(scene.state).fleet.vms.get('m')).toBe(fleet.vms.get('m'))
    expectSame(scene.state)
  })

  it('matches a view built from scratch after nodes and pools that hold workloads are added or removed', async () => {
    const [node, name] = [fc.constantFrom('n1', 'n2', 'n3', 'n4'), fc.constantFrom('x', 'y', 'z')]
    const step = fc.record({ act: fc.nat(10), node, other: node, name, looks: fc.boolean() })
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 30, size: 'max' }), (steps) => {
        const scene = createPlacementFixture()
        const guarantee = { failureDomain: RACK, losses: 1, mode: 'Enforce' } as const
        scene.policy({ guarantees: [guarantee] })
        fleetView(scene.state)

        for (const { act, node, looks, name, other } of steps) {
          const placeVm = (field: 'standbyNode' | 'targetNode') => {
            scene.vm(name, node)
            const vm = scene.state.virtualMachines.get(name)!
            const status = { ...vm.status, [field]: other === node ? '' : other }
            scene.write({ kind: 'virtualMachine', id: name, value: { ...vm, status } })
          }

          const acts = [
            () => scene.node(node, name),
            () => scene.pool(node, 'other', 50),
            () => scene.write({ kind: 'node', id: node, value: undefined }),
            () => scene.write({ kind: 'pool', id: `${node}/p`, value: undefined }),
            () => scene.volume(name, 10, [...new Set([node, other])]),
            () => scene.write({ kind: 'volume', id: name, value: undefined }),
            () => placeVm('standbyNode'),
            () => placeVm('targetNode'),
            () => {
              placeVm('targetNode')
              const vm = scene.state.virtualMachines.get(name)!
              const { reserved: _, ...status } = vm.status
              scene.write({ kind: 'virtualMachine', id: name, value: { ...vm, status } })
            },
            () => scene.policy({ guarantees: [], cpuOvercommitPercent: 200 }),
            () => scene.policy({ guarantees: [{ ...guarantee, failureDomain: '' }] }),
          ]

          acts[act]!()
          if (looks) expectSame(scene.state)
        }
      }),
      walkRunOptions(200),
    )
  })

  it('is replaced when a pool grows by 50%, but updated in place when the pool grows by only 0.5%', () => {
    const scene = createPlacementFixture()
    scene.node('n1', 'a')

    const view = fleetView(scene.state)
    scene.pool('n1', 'p', 100.5)
    expect(fleetView(scene.state)).toBe(view)
    expect([...view.fleet.poolCapacity]).toEqual([100.5 * GIB])
    scene.pool('n1', 'p', 150)
    expect(fleetView(scene.state)).not.toBe(view)
    expect(fleetView(scene.state).fleet.volumes).toBe(view.fleet.volumes)
    expectSame(scene.state)
  })

  it("counts a VM's recorded reservation on its node and on its migration target", () => {
    const scene = createPlacementFixture()
    for (const name of ['n1', 'n2']) scene.node(name, 'a')
    scene.vm('m', 'n1')

    const vm = scene.state.virtualMachines.get('m')!
    const status = { ...vm.status, targetNode: 'n2' }
    scene.write({ kind: 'virtualMachine', id: 'm', value: { ...vm, status } })

    const [memory] = fleetView(scene.state).fleet.columns
    expect(memory!.used[0]).toBe(vm.status.reserved!.memoryBytes)
    expect(memory!.used[1]).toBe(memory!.used[0])
    scene.write({ kind: 'virtualMachine', id: 'm', value: undefined })
    expect([...fleetView(scene.state).fleet.columns[0]!.used]).toEqual([0, 0])
  })

  it('reserves memory and a CPU for the host, unless the node reports allocatable amounts', () => {
    const scene = createPlacementFixture()
    const allocatable = { cpuMillis: 12_000, memoryBytes: 60 * GIB, storageBytes: 0 }
    scene.node('bare', 'a')
    scene.node('said', 'a', { status: { allocatable } })
    scene.node('silent', 'a', {
      status: { capacity: { cpuMillis: 0, memoryBytes: 0, storageBytes: 0 } },
    })

    const view = fleetView(scene.state)
    const [memory, cpu] = view.fleet.columns
    expect([...memory!.capacity]).toEqual([64 * GIB - Math.ceil(64 * GIB * 0.05), 60 * GIB, 0])
    expect([...cpu!.capacity]).toEqual([15_000, 12_000, 0])
    expect([0, 1, 2].map(view.capacityKnown)).toEqual([true, true, false])
  })

  it('starts reserving failover capacity for a whole rack once both node-loss and rack-loss guarantees are enforced', () => {
    const scene = createPlacementFixture()
    for (const name of ['n1', 'n2', 'n3']) scene.node(name, name === 'n3' ? 'b' : 'a')
    expect(fleetView(scene.state).fleet.columns[0]!.reserve).toBeUndefined()
    scene.policy({
      guarantees: [
        { failureDomain: '', losses: 1, mode: 'Enforce' },
        { failureDomain: RACK, losses: 1, mode: 'Enforce' },
      ],
    })

    const { columns, lossDomains } = fleetView(scene.state).fleet
    expect(columns.every(({ reserve }) => reserve !== undefined)).toBe(true)
    expect([...lossDomains]).toEqual([0, 0, 1])
  })
})
