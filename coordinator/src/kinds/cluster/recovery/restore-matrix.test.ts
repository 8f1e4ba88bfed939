/**
 * The restore matrix: every kind of operation × step at which the state is backed up × what really
 * became of the operation × whether its restored copy fails. No node may be told to destroy data
 * that it has, or to change the disks of a running guest.
 */
import { type DesiredState, isHidden, OPERATION_KINDS } from '@keelson/shared/model'
import { decodeItem, type ItemSpec } from '@keelson/shared/node-items'
import { describe, expect, it } from 'vitest'
import {
  deriveDesiredState,
  expiredProtections,
  heldDeletions,
} from '../../../nodes/dispatch/index.ts'
import { asRestored } from '../../../server/offline-store.ts'
import { heldVms, type StateView } from '../../../state/index.ts'
import { nextReport } from '../../../testing/operations/agents.ts'
import {
  loadCluster,
  type ModelCluster,
  prepareCluster,
  runSteps,
  SCENARIOS,
  type StoredCluster,
} from '../../../testing/operations/index.ts'
import { findData, findOnNode } from './index.ts'

const DAY_MS = 86_400_000

function dataWith(intent: string, { pools, replicas, snapshots }: DesiredState): readonly string[] {
  const diskful = replicas.filter(({ role }) => role === 'Diskful' || intent === 'Absent')
  return [
    ...diskful.map((one) => ({ ...one, uid: one.volumeUid })),
    ...snapshots.filter(({ name }) => !isHidden(name)),
    ...pools,
  ]
    .filter((one) => one.intent === intent)
    .map(({ uid }) => uid)
}

function guestsOf({ items = [] }: DesiredState): Map<string, ItemSpec<'machine'>> {
  const vms = items
    .filter(({ intent, kind }) => kind === 'machine' && intent === 'Present')
    .map(
      ({ spec, uid }) =>
        [uid, decodeItem('machine', 'spec', { ...spec, move: undefined })] as const,
    )

  return new Map(vms.filter(([, spec]) => spec.isRunning))
}

const volumesOf = ({ disks }: ItemSpec<'machine'>): string[] => disks.map(({ volume }) => volume)

/** Returns a function that checks a node's desired state against its resources in `reality`. */
function watchNode(reality: StateView, node: string): (state: StateView) => void {
  const real = deriveDesiredState(reality, node)
  const data = dataWith('Present', real)
  const guests = guestsOf(real)

  return (state) => {
    const desired = deriveDesiredState(state, node)
    const destroyed = dataWith('Absent', desired).filter((uid) => data.includes(uid))
    expect([...destroyed, ...(desired.diskTasks ?? [])], `destroyed on ${node}`).toEqual([])

    for (const [uid, guest] of guests) {
      const spec = guestsOf(desired).get(uid)
      // A disk copy replaces the disk itself, and has its own guard.
      if (!spec || spec.diskCopy) {
        guests.delete(uid)
      } else if (!spec.keepsDevices) {
        expect(volumesOf(spec), `disks on ${node}`).toEqual(volumesOf(guest))
      }
    }
  }
}

/** Submits what the dispatcher does for a node's first report. */
function reportAfterRestore({ run, state }: ModelCluster, reality: StateView, node: string): void {
  const real = deriveDesiredState(reality, node)
  const items = [...guestsOf(real)].map(([uid, spec]) => ({
    kind: 'machine',
    uid,
    intent: 'Present' as const,
    spec: { volumes: volumesOf(spec) },
  }))

  const replicas = real.replicas.filter(({ role }) => role === 'Diskless')
  const observed = {
    ...nextReport(reality, node),
    full: true,
    stored: { ...real, items, replicas },
  }

  const { missing, segments, vms } = findOnNode(state, node, observed)
  for (const volume of [...state.nodeIndex.volumesOn(node)]) {
    run('MarkReplicaUnconfirmed', node, { node, volume })
  }

  for (const report of observed.replicas) run('RecoverReplica', node, { node, report })
  for (const found of vms) run('RecoverVm', node, { node, found })
  for (const name of missing) run('MarkVmMissing', node, { node, name })
  run('EndNodeRecovery', node, { node, segments, data: findData(state, node, observed) })
  run('RecordObserved', node, { node, observed })
}

/** Runs agents and controllers until nothing changes, and calls `check` after each change. */
function settle(cluster: ModelCluster, check: () => void): void {
  const { run, state } = cluster
  for (let revision = -1; revision < state.revision; ) {
    revision = state.revision
    const steps = cluster.steps()

    do {
      for (const { meta } of heldVms(state.virtualMachines)) {
        run('ReleaseVm', '', { name: meta.name })
      }

      for (const expired of expiredProtections(state)) run('UnprotectData', '', expired)
      check()
    } while (!steps.next().done)
  }
}

function restore(
  backup: StoredCluster,
  operation: string,
  reality: StateView,
  ageMs: number,
  cancels: boolean,
): ModelCluster {
  const records = Object.entries(backup.records).map(([key, text]) => [key, asRestored(key, text)])
  const cluster = loadCluster({ now: backup.now + ageMs, records: Object.fromEntries(records) })
  const { run, state } = cluster
  const nodes = state.nodes.sortedIds()

  run('AdvanceOperation', '', { name: operation })
  for (const node of nodes) reportAfterRestore(cluster, reality, node)
  if (cancels) cluster.attempt('CancelOperation', { name: operation })

  const checks = nodes.map((node) => watchNode(reality, node))
  settle(cluster, () => {
    for (const check of checks) check(state)
  })

  return cluster
}

function confirmAll(cluster: ModelCluster): void {
  settle(cluster, () => {
    for (const { id, node } of heldDeletions(cluster.state)) {
      cluster.run('UnprotectData', '', { node, ids: [id] })
    }
  })
}

describe.each(OPERATION_KINDS)(
  'restoring the cluster state from a backup taken during a %s operation',
  (kind) => {
    const scenarios = SCENARIOS[kind].map(
      (one) => [one.variant ?? one.layout ?? 'default', one] as const,
    )

    it.each(scenarios)(
      'deletes no data and unplugs no disk without confirmation: %s',
      { timeout: 600_000 },
      async (_, scenario) => {
        const original = await prepareCluster(scenario)
        await runSteps(original, scenario.start)

        const { name } = original.state.runningOperations().find((one) => one.kind === kind)!.meta
        const isRunning = ({ state }: ModelCluster): boolean =>
          state.operations.get(name)!.phase === 'Running'

        const backups = [original.save()]
        for (const _step of original.steps()) backups.push(original.save())

        // Also stands for an operation that was reversed later, such as a move back.
        const undone = loadCluster(backups[0]!)
        undone.attempt('CancelOperation', { name })
        undone.settle()

        for (const backup of backups) {
          const restores = [
            restore(backup, name, original.state, DAY_MS, false),
            // Whatever makes the restored operation fail, it cleans up as after a cancellation.
            restore(backup, name, original.state, 1_000, true),
            restore(backup, name, undone.state, 1_000, false),
          ]

          for (const cluster of restores) {
            confirmAll(cluster)
            if (!isRunning(original)) expect(isRunning(cluster), 'still running').toBe(false)
          }
        }
      },
    )
  },
)
