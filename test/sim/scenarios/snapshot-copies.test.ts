/** Snapshots keep their copies while their volume's replicas move, are lost or are removed. */
import { EXPENDABLE_LABEL } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { createSnapshotCommand, failureTolerance } from '../../../coordinator/src/kinds/index.ts'
import { ACTOR } from '../admin.ts'
import { checkMoments } from '../checks.ts'
import { runScenario, type Scenario } from '../scenario.ts'

const SNAPSHOTS = { manual: {}, scheduled: { [EXPENDABLE_LABEL]: 'true' } }
const MOVE = { volume: 'v', toNode: '', toPool: '' }

async function createWithSnapshots(scenario: Scenario, replicas: number): Promise<string[]> {
  const { admin, complete, createVolume, run, state, until, wait } = scenario
  await createVolume('v', { replicas })

  const nodes = replicaNodes(scenario)
  for (const [name, labels] of Object.entries(SNAPSHOTS)) {
    // An attached volume is written to, so each snapshot has other content.
    await run('AttachVolume', { volume: 'v', node: nodes[0]!, sharedMs: 0, force: false })
    await wait(3_000)
    await run('DetachVolume', { volume: 'v', node: '' })
    await wait(3_000)

    const named = { name, labels, dryRun: false }
    await complete(admin.sendCommand((one) => createSnapshotCommand(one, ACTOR, named, 'v')))
    await until(() => state().snapshots.get(name)?.status.phase === 'Ready')
  }

  return nodes
}

function replicaNodes({ state }: Scenario): string[] {
  const { replicas } = state().volumes.get('v')!.status
  return replicas
    .filter(({ phase, role }) => role === 'Diskful' && phase !== 'Deleting')
    .map(({ node }) => node)
    .sort()
}

/** The nodes whose disks hold the snapshot. */
function holders({ state, world }: Scenario, name: string): string[] {
  const { uid } = state().snapshots.get(name)!.meta
  return world.hosts
    .filter(({ disk }) => [...disk.pools.values()].some(({ snapshots }) => snapshots.has(uid)))
    .map((host) => host.name)
    .sort()
}

async function settle({ state, until, wait }: Scenario): Promise<void> {
  await until(() => state().runningOperations().length === 0)
  await wait(30_000)
  await until(() => state().runningOperations().length === 0)
}

function expectOnEveryReplica(scenario: Scenario): void {
  for (const name of Object.keys(SNAPSHOTS)) {
    expect(holders(scenario, name), name).toEqual(replicaNodes(scenario))
  }

  expect(checkMoments(scenario.world)).toEqual([])
}

function exposedSubjects({ state }: Scenario): readonly string[] {
  const { data } = failureTolerance(state(), { coordinators: [], voters: [] })!
  return data.gaps.flatMap(({ subjects }) => subjects)
}

it.for([1, 2, 3])('draining each of %i replicas in turn keeps all copies', (replicas) =>
  runScenario({ nodes: 5 }, async (scenario) => {
    const { run, state, until } = scenario

    // Healing would make up for a copy that a move loses.
    await run('UpdateSettings', { values: { 'replication.heal': false } })

    for (const node of await createWithSnapshots(scenario, replicas)) {
      await run('DrainNode', { node, concurrency: 0 })
      await until(() => !replicaNodes(scenario).includes(node))
      await settle(scenario)
      expectOnEveryReplica(scenario)
      await run('RestoreNode', { node })
    }

    await run('RollbackSnapshot', { snapshot: 'scheduled' })
    await settle(scenario)
    expect(state().volumes.get('v')!.status.phase).toBe('Ready')
  }),
)

it('a replica that replaces a lost one gets the snapshots, and the status shows the gap', () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    const [lost] = await createWithSnapshots(scenario, 2)
    expect(exposedSubjects(scenario)).toEqual([])

    scenario.faults.destroy(lost!)
    await scenario.until(() => exposedSubjects(scenario).includes('snapshot/manual'), 10)
    await settle(scenario)
    expect(exposedSubjects(scenario)).toEqual([])
    expectOnEveryReplica(scenario)
  }))

it('a move that leaves the snapshots deletes none, and a removal hands them over', () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    const [leaving, staying] = await createWithSnapshots(scenario, 2)
    await scenario.run('MoveReplica', { ...MOVE, fromNode: leaving!, leaveSnapshots: true })
    await settle(scenario)
    expect([holders(scenario, 'manual'), holders(scenario, 'scheduled')]).toEqual([
      [staying],
      [staying],
    ])
    expect(exposedSubjects(scenario)).toEqual(['snapshot/manual', 'snapshot/scheduled'])

    await scenario.run('RemoveReplica', { volume: 'v', node: staying! })
    await settle(scenario)
    expectOnEveryReplica(scenario)
  }))

it('the snapshots follow a storage migration to other nodes, onto every new replica', () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    const [old] = await createWithSnapshots(scenario, 1)
    const nodes = ['n1', 'n2', 'n3', 'n4'].filter((node) => node !== old).slice(0, 2)
    await scenario.run('MigrateVolume', { volume: 'v', replicas: 2, nodes })
    await settle(scenario)
    expect(replicaNodes(scenario)).toEqual(nodes)
    expectOnEveryReplica(scenario)
  }))

it.for(['move', 'rollback', 'deletion'])('the copy to an added replica yields to a %s', (request) =>
  runScenario({ nodes: 5 }, async (scenario) => {
    const { run, state, until } = scenario
    const [first] = await createWithSnapshots(scenario, 2)
    await run('AddReplica', { volume: 'v', node: '', pool: '' })
    await until(() => state().volumes.get('v')!.status.move?.fromNode === '', 10)

    if (request === 'move') await run('MoveReplica', { ...MOVE, fromNode: first! })
    else if (request === 'rollback') await run('RollbackSnapshot', { snapshot: 'manual' })
    else await run('DeleteSnapshot', { name: 'manual' })

    await scenario.wait(11 * 60_000)
    await settle(scenario)
    expect(holders(scenario, 'scheduled')).toEqual(replicaNodes(scenario))
    expect(state().snapshots.has('manual')).toBe(request !== 'deletion')
  }),
)

it('moves the snapshots along with a replica of DRBD 8.4, which is retired meanwhile', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const [fromNode = ''] = await createWithSnapshots(scenario, 2)
    await scenario.run('MoveReplica', { ...MOVE, fromNode })
    expect(scenario.state().volumes.get('v')!.status.retiredNodes).toEqual([fromNode])

    await settle(scenario)
    expect(replicaNodes(scenario)).not.toContain(fromNode)

    for (const name of Object.keys(SNAPSHOTS)) {
      expect(holders(scenario, name)).toEqual(replicaNodes(scenario))
    }
  }))

it('takes no copy before the replicas have reported since the last writer', () =>
  runScenario({}, async (scenario) => {
    const { admin, complete, createVolume, faults, run, state, wait, world } = scenario
    await createVolume('v', { replicas: 3 })
    await wait(5_000)

    // Their last reports show all replicas in sync, and no primary.
    const reconnects = ['n1', 'n3'].map((node) => faults.cutControl(node))
    await run('AttachVolume', { volume: 'v', node: 'n1', sharedMs: 0, force: false })
    await run('DetachVolume', { volume: 'v', node: '' })

    const named = { name: 'early', labels: {}, dryRun: false }
    await complete(admin.sendCommand((one) => createSnapshotCommand(one, ACTOR, named, 'v')))
    await wait(2_000)
    expect(holders(scenario, 'early')).toEqual([])

    for (const reconnect of reconnects) reconnect()
    await wait(10_000)
    expect(state().snapshots.get('early')?.status.phase).toBe('Ready')
    expect(checkMoments(world)).toEqual([])
  }))

it('ends a move whose source gives up a snapshot that is still to be transferred', () =>
  runScenario({}, async (scenario) => {
    const { faults, run, state, until, wait } = scenario
    const [source = '', peer] = await createWithSnapshots(scenario, 2)
    const target = ['n1', 'n2', 'n3'].find((node) => node !== source && node !== peer)!

    faults.cutControl(target)
    await run('MoveReplica', { ...MOVE, fromNode: source, toNode: target })
    faults.fillPool(source)
    await until(() => !holders(scenario, 'scheduled').includes(source))
    await wait(5_000)

    expect([...state().operations.values()]).toContainEqual(
      expect.objectContaining({
        kind: 'VolumeMove',
        message: expect.stringContaining(`it was deleted on ${source}`),
      }),
    )
    expect(holders(scenario, 'scheduled')).toContain(peer)
  }))
