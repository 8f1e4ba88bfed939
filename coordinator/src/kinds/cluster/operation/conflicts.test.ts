/** Every pair of operations on one volume or VM, with neither or either of them cancelled. */
import { OPERATION_KINDS, type OperationKind } from '@keelson/shared/model'
import { beforeAll, describe, expect, it } from 'vitest'
import { expectRecovered, keepsData } from '../../../testing/operations/checks.ts'
import {
  loadCluster,
  type ModelCluster,
  prepareCluster,
  runSteps,
  SCENARIOS,
  type StoredCluster,
} from '../../../testing/operations/index.ts'

/** All other pairs run side by side. */
const CONFLICTS: readonly string[] = [
  'SnapshotCreate excludes VolumeResize, ReplicaAdd, VolumeVerify, VolumeMove, VolumeMigration, VolumeRollback, Rebalance, NodeDrain, PoolDrain, VirtualMachineRollback, VirtualMachineClone',
  'VolumeResize excludes SnapshotCreate, VolumeClone, ReplicaAdd, VolumeVerify, VolumeMove, VolumeMigration, VolumeRollback, Rebalance, NodeDrain, PoolDrain, BackupCreate, VirtualMachineRollback, VirtualMachineClone, VolumeExport',
  'VolumeClone excludes VolumeResize, ReplicaAdd, VolumeVerify, VolumeMove, VolumeMigration, VolumeRollback, Rebalance, NodeDrain, PoolDrain, VirtualMachineRollback, VirtualMachineClone',
  'ReplicaAdd excludes SnapshotCreate, VolumeClone, VolumeVerify, VolumeMove, VolumeMigration, VolumeRollback, Rebalance, NodeDrain, PoolDrain, VirtualMachineRollback, VirtualMachineClone, VolumeExport',
  'VolumeVerify yields to VolumeResize, ReplicaAdd, VolumeMove, VolumeMigration, VolumeRollback',
  'VolumeMove excludes SnapshotCreate, VolumeResize, VolumeClone, ReplicaAdd, VolumeVerify, VolumeMigration, VolumeRollback, Rebalance, NodeDrain, PoolDrain, BackupCreate, VirtualMachineRollback, VirtualMachineClone, VolumeExport',
  'VolumeMigration excludes SnapshotCreate, VolumeResize, VolumeClone, ReplicaAdd, VolumeVerify, VolumeMove, VolumeRollback, Rebalance, NodeDrain, PoolDrain, VirtualMachineMove, BackupCreate, VirtualMachineRollback, VirtualMachineClone, VirtualMachineReinstall, VirtualMachineRescue, VolumeExport',
  'VolumeRollback excludes SnapshotCreate, VolumeResize, VolumeClone, ReplicaAdd, VolumeVerify, VolumeMove, VolumeMigration, Rebalance, NodeDrain, PoolDrain, BackupCreate, VolumeExport',
  'VirtualMachineMove excludes VolumeMigration, VolumeRollback, PoolDrain, VirtualMachineRollback, VirtualMachineClone, VirtualMachineReinstall, VirtualMachineRescue',
  'BackupCreate excludes VolumeResize, ReplicaAdd, VolumeVerify, VolumeMove, VolumeMigration, VolumeRollback, VirtualMachineRollback, VirtualMachineClone',
  'VirtualMachineRollback excludes VolumeMigration, VolumeRollback, Rebalance, NodeDrain, PoolDrain, VirtualMachineMove, VirtualMachineClone, VirtualMachineReinstall, VirtualMachineRescue',
  'VirtualMachineClone excludes SnapshotCreate, VolumeResize, VolumeClone, ReplicaAdd, VolumeVerify, VolumeMove, VolumeMigration, VolumeRollback, PoolDrain, BackupCreate, VirtualMachineRollback, VolumeExport',
  'VirtualMachineImport excludes VolumeRollback, PoolDrain',
  'VirtualMachineReinstall excludes VolumeRollback, PoolDrain, VirtualMachineRollback, VirtualMachineRescue',
  'VirtualMachineRescue excludes VolumeRollback, PoolDrain, VirtualMachineRollback, VirtualMachineReinstall',
  'VolumeExport excludes VolumeResize, ReplicaAdd, VolumeVerify, VolumeMove, VolumeMigration, VolumeRollback, Rebalance, NodeDrain, PoolDrain, VirtualMachineRollback, VirtualMachineClone',
]

const stores = new Map<string, StoredCluster>()
const usesVm = (kind: OperationKind): boolean => kind.startsWith('VirtualMachine')

beforeAll(async () => {
  for (const hasVm of [false, true]) {
    const kinds = OPERATION_KINDS.filter((kind) => hasVm || !usesVm(kind))
    const prepare = [...new Set(kinds.flatMap((kind) => SCENARIOS[kind][0].prepare ?? []))]
    stores.set(String(hasVm), (await prepareCluster({ prepare })).save())
  }
})

/** Returns the new operation; undefined if the request is refused or joins a running one. */
async function start(cluster: ModelCluster, kind: OperationKind): Promise<string | undefined> {
  const known = new Set(cluster.state.operations.sortedIds())
  await runSteps(cluster, SCENARIOS[kind][0].start).catch((error: Error & { code?: string }) => {
    expect(`${error.code} ${error.message}`).toMatch(/FAILED_PRECONDITION|ALREADY_EXISTS/)
  })

  return cluster.state
    .runningOperations()
    .find((one) => one.kind === kind && !known.has(one.meta.name))?.meta.name
}

async function runPair(
  first: OperationKind,
  second: OperationKind,
  cancelled?: 0 | 1,
): Promise<string> {
  const cluster = loadCluster(stores.get(String(usesVm(first) || usesVm(second)))!, keepsData)
  const names = [await start(cluster, first), await start(cluster, second)]
  if (!names[0]) return 'impossible'
  if (!names[1]) return 'excludes'

  const isPreempted = cluster.state.operations.get(names[0])!.phase !== 'Running'
  if (cancelled !== undefined) cluster.attempt('CancelOperation', { name: names[cancelled]! })

  cluster.settle()
  cluster.wait(1)
  expectRecovered(cluster.state)
  return isPreempted ? 'yields to' : 'allows'
}

/** How a running operation reacts to the request for another. */
async function relationOf(first: OperationKind, second: OperationKind): Promise<string> {
  let relation = ''
  for (const cancelled of [undefined, 0, 1] as const) {
    relation = await runPair(first, second, cancelled).catch((cause: Error) => {
      throw new Error(`${first}, then ${second}, cancelling ${cancelled}`, { cause })
    })

    if (relation === 'excludes') break
  }

  return relation
}

// The number of pairs grows quadratically, so each kind has a test and a time limit of its own.
it.each(OPERATION_KINDS)(
  'while a %s operation runs, a second operation of any kind is either refused, or both operations finish',
  async (first) => {
    const results = new Map<OperationKind, string>()
    for (const second of OPERATION_KINDS) {
      results.set(second, await relationOf(first, second))
    }

    const lines = ['excludes', 'yields to'].flatMap((relation) => {
      const kinds = OPERATION_KINDS.filter(
        (kind) => kind !== first && results.get(kind) === relation,
      )

      return kinds.length > 0 ? [`${first} ${relation} ${kinds.join(', ')}`] : []
    })

    expect(lines).toEqual(CONFLICTS.filter((line) => line.startsWith(`${first} `)))
  },
)

describe('a volume verification', () => {
  it('fails without a result when a replica is removed', async () => {
    const { script, settle, state } = await prepareCluster({})
    await script('volume verify v', 'replica remove v --node b')
    settle()
    expect([...state.operations.values()]).toMatchObject([
      { phase: 'Failed', message: 'interrupted by the removal of the replica on b' },
    ])
    expect(state.volumes.get('v')!.status.verification).toBeUndefined()
  })

  it('fails when a node is deleted as lost, and reports that the replica on that node was not compared', async () => {
    const { script, settle, state } = await prepareCluster({})
    await script('volume verify v', 'node offline b', 'node lose b')
    settle()
    expect([...state.operations.values()][0]).toMatchObject({
      phase: 'Failed',
      message: 'b is lost, so its replica was not compared',
    })
  })
})
