/** Names, phases and predicates of volume snapshots. */
import type { Snapshot, SnapshotPhase, SnapshotReplica } from '../../gen/model/index.ts'

/** Whether a node has ever reported its snapshot as taken: it must never take it again. */
export function wasTaken(replica: SnapshotReplica): boolean {
  return replica.method !== undefined
}

/** The copies of a snapshot, without those that are being transferred or deleted. */
export function snapshotCopies({ status }: Snapshot): readonly SnapshotReplica[] {
  return status.replicas.filter(
    ({ phase, transferOperation }) => phase !== 'Deleting' && transferOperation === undefined,
  )
}

/** Whether a replica in that pool can be created from a local copy of the snapshot. */
export function hasSnapshotCopy(
  snapshot: Snapshot,
  place: Pick<SnapshotReplica, 'node' | 'pool'>,
): boolean {
  return snapshotCopies(snapshot).some(
    ({ node, pool }) => node === place.node && pool === place.pool,
  )
}

/** Names of snapshots that are only there for a clone or a backup; users cannot give them. */
const HIDDEN = /^(clone|backup-base)-[0-9a-f]{8}-[0-9a-f]{8}$/

/** Name of the snapshot by way of which a volume is copied to another; says which they are. */
export function cloneSnapshotName(fromUid: string, toUid: string): string {
  return `clone-${fromUid.slice(0, 8)}-${toUid.slice(0, 8)}`
}

/** The hidden name of a snapshot that a backup reads. */
export function backupSnapshotName(uid: string): string {
  return `backup-base-${uid.slice(0, 8)}-${uid.slice(-8)}`
}

/** Set to "true" on the snapshots of backups and schedules. */
export const EXPENDABLE_LABEL = 'keelson.io/expendable'

/** Whether a snapshot is deleted, instead of blocking the move or deletion of its volume. */
export function isExpendable({ meta }: Pick<Snapshot, 'meta'>): boolean {
  return meta.labels[EXPENDABLE_LABEL] === 'true'
}

/** Set on a backup's snapshot once it only serves as the base of the next backup. */
export const BASE_LABEL = 'keelson.io/backup-base'

/** A base reserves no capacity in its pool: it is deleted when the capacity is needed. */
export function isBackupBase({ meta }: Pick<Snapshot, 'meta'>): boolean {
  return BASE_LABEL in meta.labels && isHidden(meta.name)
}

/** Whether a snapshot of that name is not for users. */
export function isHidden(name: string): boolean {
  return HIDDEN.test(name)
}

/** Name of the volume snapshot with this UID that holds one disk of a VM snapshot. */
export function vmDiskSnapshotName(vmSnapshot: string, disk: string, uid: string): string {
  const local = vmSnapshot.slice(vmSnapshot.indexOf('/') + 1)
  return `${local.slice(0, 31)}-${disk.slice(0, 20)}-vm${uid.slice(0, 8)}`
}

/** Whether a name has the form that `vmDiskSnapshotName` gives. */
export function isVmDiskSnapshotName(name: string): boolean {
  return /-.+-vm[0-9a-f]{8}$/.test(name)
}

/** Whether a group snapshot is still being taken, so its volumes must not change. */
export function isConsistencyGroupOpen({ meta, status }: Snapshot): boolean {
  if (meta.deletionRequestedAt !== undefined || !status.moment) return false
  return status.moment.stage !== 'Taken'
}

/**
 * The phase a snapshot has because of its replicas; one that shares a moment is usable only when
 * that is known to be one.
 */
export function snapshotPhase(snapshot: Snapshot): SnapshotPhase {
  if (snapshot.meta.deletionRequestedAt !== undefined) return 'Deleting'

  const { moment } = snapshot.status
  const replicas = snapshotCopies(snapshot)
  if (replicas.some((replica) => replica.phase === 'Failed')) return 'Failed'

  const taken = replicas.every((replica) => replica.phase === 'Ready')
  return taken && (moment?.stage ?? 'Taken') === 'Taken' ? 'Ready' : 'Pending'
}

/** Whether a snapshot was completed and is not being deleted, even if a copy has failed since. */
export function wasCompleted(snapshot: Snapshot | undefined): boolean {
  if (!snapshot || snapshot.status.phase === 'Deleting') return false

  const { moment, phase } = snapshot.status
  if (phase === 'Ready') return true
  return (moment?.stage ?? 'Taken') === 'Taken' && snapshotCopies(snapshot).every(wasTaken)
}
