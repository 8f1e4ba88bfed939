/**
 * Decides whether a scheduled backup must be cancelled for a drain or deletion. A backup that a
 * user requested does not give way.
 */
import { type Snapshot, snapshotCopies } from '@keelson/shared/model'
import { type Draft, poolId, type StateView } from '../../../state/index.ts'
import { DRAIN_GRACE_MS, drainAwaiting } from '../../cluster/rebalance/waiting-drains.ts'
import { type BackupRecord, SCHEDULE_LABEL } from '../backup-job/records.ts'
import { hasReplicaAt } from './base.ts'

/** Why a backup in progress has to be cancelled; undefined if it can continue. */
export function preemptionReason(
  { stamp, state }: Draft,
  backup: BackupRecord,
): string | undefined {
  if (!(SCHEDULE_LABEL in backup.meta.labels)) return undefined

  const deleted = deletedSource(state, backup)
  if (deleted) return `cancelled because ${deleted} was deleted`

  const snapshots = backup.uploads.flatMap(({ snapshot }) => state.snapshots.get(snapshot) ?? [])
  const overdue = snapshots
    .filter(
      ({ meta, status }) =>
        status.phase === 'Pending' && stamp.now >= meta.createdAt + DRAIN_GRACE_MS,
    )
    .map(({ spec }) => spec.volume)

  const drained =
    drainAwaiting(state, overdue) ?? snapshots.flatMap((one) => drainedPlaces(state, one))[0]

  return drained && `cancelled for the drain of ${drained}`
}

function deletedSource(state: StateView, { spec, status }: BackupRecord): string | undefined {
  if (state.virtualMachines.get(spec.virtualMachine)?.meta.deletionRequestedAt !== undefined) {
    return `VM "${spec.virtualMachine}"`
  }

  const disk = status.disks.find(({ volume }) => {
    const meta = state.volumes.get(volume)?.meta
    return !meta || meta.deletionRequestedAt !== undefined
  })

  return disk && `volume "${disk.volume}"`
}

/** The cordoned nodes and pools that the volume has left, and that its snapshot keeps in use. */
function drainedPlaces(state: StateView, snapshot: Snapshot): readonly string[] {
  const volume = state.volumes.get(snapshot.spec.volume)!
  return snapshotCopies(snapshot)
    .filter((copy) => !hasReplicaAt(volume, copy))
    .flatMap(({ node, pool }) => {
      if (state.nodes.get(node)?.spec.schedulable === false) return node
      return state.pools.get(poolId(node, pool))?.spec.cordoned ? poolId(node, pool) : []
    })
}
