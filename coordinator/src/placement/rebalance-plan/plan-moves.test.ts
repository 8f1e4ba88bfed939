/** Plans rebalances from cluster records, and executes each move with the real decision code. */
import { type EvictionPolicy, isDiskful, RACK_LABEL } from '@keelson/shared/model'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  convergedEngineReport,
  convergedReport,
  createPopulatedWorld,
  newDisk,
  vmSpec,
  type World,
  walkRunOptions,
} from '../../testing/index.ts'
import { planMoves } from './plan-moves.ts'

const GIB = 2 ** 30
const NO_LIMITS = {
  movesPerNode: 8,
  movesPerDomain: 8,
  failureDomain: '',
  bandwidthBytesPerSecond: 0,
  windows: [],
}

const SPREAD = {
  objective: 'Spread' as const,
  budgetBytes: 0,
  maximumMoves: 100,
  labelSelector: '',
  seed: 1,
}

function reportAll(world: World): void {
  for (const node of world.state.nodes.sortedIds()) {
    world.run('RecordObserved', node, { node, observed: convergedReport(world.state, node) })
  }

  for (const vm of [...world.state.virtualMachines.values()]) {
    if (vm.status.engine) reportRun(world, vm.meta.name)
  }
}

/** Simulates the VM engine reaching the state that the VM's record requests. */
function reportRun({ run, state }: World, name: string): void {
  run('ReportVirtualMachine', name, convergedEngineReport(state.virtualMachines.get(name)!))
}

function cordon(world: World, nodes: readonly string[], schedulable: boolean): void {
  const fields = { setLabels: {}, removeLabels: [], schedulable }
  for (const node of nodes) world.run('UpdateNode', node, { node, ...fields })
}

interface Draw {
  readonly sizes: readonly number[]
  readonly classes: readonly boolean[]
  readonly vms: number
  /** Whether the VMs are running. */
  readonly areRun?: boolean
  readonly evictionPolicy?: EvictionPolicy
}

/** A cluster with all workloads on n0 and n1, as if n2 and n3 had joined later. */
function lopsided({ areRun, classes, evictionPolicy, vms, sizes }: Draw): World {
  const world = createPopulatedWorld()
  cordon(world, ['n2', 'n3'], false)

  for (const [index, size] of sizes.entries()) {
    const name = `v${index}`
    const storageClass = classes[index] ? 'different' : ''
    const spec = { sizeBytes: size * GIB, storageClass, pool: '', replicas: 2, nodes: [] }
    world.run('CreateVolume', name, { name, labels: {}, spec: { ...spec, sourceSnapshot: '' } })
  }

  for (let index = 0; index < vms; index++) {
    const name = `m${index}`
    const spec = vmSpec({
      disks: [newDisk(name, 'root', { sizeBytes: GIB, replicas: 2 })],
      volumeLocality: index % 2 === 0 ? 'Required' : 'Preferred',
      ...(evictionPolicy && { evictionPolicy }),
    })

    const fields = { name, labels: {}, tenant: '', spec, volumeUids: [`uid-${name}-root`] }
    world.run('CreateVirtualMachine', name, fields)
    if (areRun) reportRun(world, name)
  }

  cordon(world, ['n2', 'n3'], true)
  reportAll(world)
  return world
}

const draws: fc.Arbitrary<Draw> = fc.record({
  sizes: fc.array(fc.integer({ min: 1, max: 2 }), { minLength: 1, maxLength: 5 }),
  classes: fc.array(fc.boolean(), { minLength: 5, maxLength: 5 }),
  vms: fc.integer({ min: 0, max: 4 }),
  areRun: fc.boolean(),
})

function carryOut(world: World, plan: ReturnType<typeof planMoves>): string[] {
  const { operation = '' } = world.run('ApplyRebalance', 'plan', {
    plan: { id: 'plan', ...plan },
    limits: NO_LIMITS,
  })

  for (let round = 0; round < 60; round++) {
    for (let before = -1; before !== world.state.revision;) {
      before = world.state.revision
      world.run('AdvanceRebalance', operation, { operation })
    }

    reportAll(world)
  }

  return world.state.rebalances
    .get(operation)!
    .moves.map(({ message, phase }) => `${phase}${message && `: ${message}`}`)
}

describe('a rebalance plan', () => {
  it('completes every move when executed, and lowers the imbalance to the predicted value', async () => {
    await fc.assert(
      fc.property(draws, (draw) => {
        const world = lopsided(draw)
        const plan = planMoves(world.state, SPREAD)
        if (plan.moves.length === 0) return

        expect(plan.imbalanceAfter).toBeLessThan(plan.imbalanceBefore)

        const fates = carryOut(world, plan)
        expect(fates).toEqual(plan.moves.map(() => 'Done'))

        const after = planMoves(world.state, SPREAD)
        expect(after.imbalanceBefore).toBeCloseTo(plan.imbalanceAfter, 6)
      }),
      walkRunOptions(12),
    )
  })

  it('does not move a volume that has a pending snapshot or a replica move in progress', () => {
    const world = lopsided({ sizes: [1, 1, 1, 1], classes: [], vms: 0 })
    world.run('CreateSnapshot', 's', { name: 's', labels: {}, volume: 'v0' })
    world.run('MoveReplica', 'v1', { volume: 'v1', fromNode: 'n0', toNode: 'n2', toPool: '' })

    const subjects = planMoves(world.state, SPREAD).moves.map(({ subject }) => subject)
    expect(subjects.length).toBeGreaterThan(0)
    expect(subjects).not.toContain('volume/v0')
    expect(subjects).not.toContain('volume/v1')
  })

  it('separates busy VMs based on their measured CPU load', () => {
    const { state } = lopsided({ sizes: [], classes: [], vms: 4, areRun: true })
    const nodeOf = (name: string) => state.virtualMachines.get(name)!.status.node
    const busy = ['m0', 'm1', 'm2', 'm3']
      .filter((name) => nodeOf(name) === nodeOf('m0'))
      .slice(0, 2)

    const loads = Object.fromEntries(busy.map((name) => [name, 1_500]))
    const { moves } = planMoves(state, { ...SPREAD, objective: 'Load', loads })
    const ends = busy.map(
      (name) => moves.findLast(({ subject }) => subject === `vm/${name}`)?.toNode ?? nodeOf(name),
    )

    expect([busy.length, new Set(ends).size]).toEqual([2, 2])

    const reasons = moves.map(({ reason }) => reason).join()
    expect(reasons).toMatch(/of its CPU time in use, .*: moves 1.5 CPUs of load/)
  })

  it('live-migrates running VMs instead of stopping them', () => {
    const few = { sizes: [], classes: [], vms: 4, areRun: true }
    const vmsOf = (draw: Draw) =>
      planMoves(lopsided(draw).state, SPREAD).moves.filter(({ kind }) => kind !== 'Replica')

    expect(new Set(vmsOf(few).map(({ kind }) => kind))).toEqual(new Set(['Migrate']))
    expect(vmsOf({ ...few, evictionPolicy: 'Restart' })).toEqual([])
  })

  it('moves nothing from or to an offline node, and nothing to a cordoned node', () => {
    const world = lopsided({ sizes: [1, 1, 1, 1], classes: [], vms: 0 })
    cordon(world, ['n3'], false)
    world.run('SetNodePhase', 'n2', { node: 'n2', phase: 'Offline', reason: 'no heartbeat' })

    const nodes = planMoves(world.state, SPREAD).moves.flatMap(({ toNode }) => toNode)
    expect(nodes).not.toContain('n2')
    expect(nodes).not.toContain('n3')
  })
})

it('moves a replica that violates a placement rule before any other move', () => {
  const world = createPopulatedWorld()
  const spec = { sizeBytes: GIB, storageClass: 'different', pool: '', replicas: 2, nodes: [] }
  const fields = { name: 'data', labels: {}, spec: { ...spec, sourceSnapshot: '' } }
  world.run('CreateVolume', 'data', fields)
  reportAll(world)

  const rackOf = (node: string) => world.state.nodes.get(node)!.meta.labels[RACK_LABEL]!
  const placed = () => world.state.volumes.get('data')!.status.replicas
  const [first, second] = placed().filter(isDiskful)
  const setLabels = { [RACK_LABEL]: rackOf(first!.node) }
  world.run('UpdateNode', second!.node, { node: second!.node, setLabels, removeLabels: [] })
  world.run('RefreshVolumes', 'data', { volumes: ['data'] })

  const plan = planMoves(world.state, SPREAD)
  expect(plan.summary).toMatch(/^1 move fixes a rule violation; /)
  expect(plan.moves[0]).toMatchObject({
    subject: 'volume/data',
    reason: expect.stringContaining('2 of its 2 replicas'),
  })
  carryOut(world, plan)
  world.run('RefreshVolumes', 'data', { volumes: ['data'] })
  expect(
    new Set(
      placed()
        .filter(isDiskful)
        .map(({ node }) => rackOf(node)),
    ).size,
  ).toBe(2)
  expect(world.state.volumes.get('data')!.status.conditions).toContainEqual(
    expect.objectContaining({ type: 'Compliant', status: 'True' }),
  )
})
