/**
 * Chooses the replica and base snapshot for an incremental backup. A backup's hidden snapshots
 * stay, each on one replica, so that the next backup can find the changed blocks. Losing a base
 * only makes the next backup a full one.
 */

import {
  BASE_LABEL,
  backupOrder,
  contentUidOf,
  EXPENDABLE_LABEL,
  flatName,
  isDiskful,
  isHidden,
  poolReserveBytes,
  type Replica,
  type Snapshot,
  takesNewWork,
  type Volume,
} from '@keelson/shared/model'
import { provisionableBytes } from '../../../placement/index.ts'
import {
  type Draft,
  dataBytesOf,
  dataReplicas,
  poolId,
  type StateView,
} from '../../../state/index.ts'
import type { Labels } from '../../common/command.ts'
import { idOfFlatName } from '../../common/ids.ts'
import { isOnline } from '../../common/lookup.ts'
import { refuseVolume } from '../../common/refuse.ts'
import {
  disconnectedFromWriter,
  disconnectedReplicaPair,
} from '../../storage/replica/connections.ts'
import { nodesNewerThan } from '../../storage/replica/current-replicas.ts'
import { copyOn } from '../../storage/replica/snapshot-copies.ts'
import { writerNodes } from '../../storage/snapshot/consistency-group.ts'
import { canRunJobs } from '../backup-job/jobs.ts'
import { accessOf } from '../backup-job/node-faults.ts'
import type { BackupRecord } from '../backup-job/records.ts'
import { backupsIn, isSameRepository, putBackup } from './lookup.ts'
import type { Chain } from './manifest.ts'

const BACKUP_LABEL = 'keelson.io/backup'

/** A snapshot with the backup that took it. */
export interface BackupSnapshot {
  readonly snapshot: Snapshot
  readonly backup: BackupRecord
  /** The node that uploads it. */
  readonly node: string
  readonly layers: Chain | undefined
}

/** The labels of a backup's snapshots. */
export function snapshotLabels({ meta }: BackupRecord): Labels {
  return { [EXPENDABLE_LABEL]: 'true', [BACKUP_LABEL]: flatName(meta.name) }
}

/** Releases the capacity that an uploaded snapshot has reserved in its pool. */
export function markAsBase(draft: Draft, name: string): void {
  const snapshot = draft.get('snapshot', name)
  if (!snapshot) return

  const labels = { ...snapshot.meta.labels, [BASE_LABEL]: 'true' }
  draft.put('snapshot', name, { ...snapshot, meta: { ...snapshot.meta, labels } })
}

/** Whether a backup took the snapshot. */
export function isBackupSnapshot({ meta }: Snapshot): boolean {
  return isHidden(meta.name) && BACKUP_LABEL in meta.labels
}

/** Undefined for other snapshots, and if the backup is gone. */
export function withBackup(state: StateView, snapshot: Snapshot): BackupSnapshot | undefined {
  if (!isBackupSnapshot(snapshot)) return undefined

  const id = idOfFlatName(state, 'dataBackup', snapshot.meta.labels[BACKUP_LABEL]!)
  const backup = state.table('dataBackup').get(id ?? '')
  const index = backup?.uploads.findIndex((one) => one.snapshot === snapshot.meta.name) ?? -1
  if (!backup || index < 0) return undefined

  const { node } = backup.status.disks[index]!
  return { snapshot, backup, node, layers: backup.uploads[index]!.layers }
}

/** The newest usable base of a volume in the repository of `backup`. */
export function baseOf(
  state: StateView,
  volume: Volume,
  backup: BackupRecord,
): BackupSnapshot | undefined {
  return [...state.nodeIndex.snapshotsOf(volume.meta.name)]
    .flatMap((name) => withBackup(state, state.snapshots.get(name)!) ?? [])
    .filter((one) => isSameRepository(one.backup, backup) && isUsable(one, volume))
    .sort((a, b) => backupOrder(b.backup) - backupOrder(a.backup))[0]
}

function isUsable({ backup, layers, node, snapshot }: BackupSnapshot, volume: Volume): boolean {
  const copy = copyOn(snapshot, node)
  const isRolledBack = (snapshot.status.contentUid ?? volume.meta.uid) !== contentUidOf(volume)
  if (!layers || backup.status.phase !== 'Ready' || backup.endsChain || isRolledBack) return false
  return copy !== undefined && copy.phase !== 'Failed' && hasReplicaAt(volume, copy)
}

/** Whether the volume has data in this pool, even if the replica is leaving. */
export function hasReplicaAt({ status }: Volume, place: Pick<Replica, 'node' | 'pool'>): boolean {
  return status.replicas.some(
    (one) => isDiskful(one) && one.node === place.node && one.pool === place.pool,
  )
}

/** Agents suspend the writes to a volume only while all its replicas are in sync. */
export function cannotSuspend(volume: Volume): boolean {
  const isInSync =
    dataReplicas(volume).every(({ phase }) => phase === 'Ready') && !disconnectedReplicaPair(volume)

  return writerNodes(volume).length > 0 && !isInSync
}

/** One such replica is enough: a degraded volume needs its backups most. */
function isCurrent(state: StateView, volume: Volume, replica: Replica): boolean {
  const { node, phase, replication } = replica
  return (
    phase === 'Ready' &&
    isOnline(state, node) &&
    (replication?.disk ?? 'UpToDate') === 'UpToDate' &&
    volume.status.discardingNode !== node &&
    (!cannotSuspend(volume) || writerNodes(volume).join() === node) &&
    !disconnectedFromWriter(volume, node) &&
    nodesNewerThan(state, volume, replica).length === 0
  )
}

function hasSpaceForSnapshot(state: StateView, volume: Volume, replica: Replica): boolean {
  const candidate = state.nodeIndex.candidate(poolId(replica.node, replica.pool))
  if (!candidate) return false
  if (!candidate.thin) return provisionableBytes(candidate) >= volume.spec.sizeBytes

  const copyBytes = copiesInFull(state, replica) ? dataBytesOf(volume) : 0
  return candidate.freeBytes - copyBytes >= poolReserveBytes(candidate.totalBytes)
}

/** Whether snapshots in the replica's pool are full copies, which writes cannot wait for. */
export function copiesInFull(state: StateView, { node, pool }: Replica): boolean {
  return !state.pools.get(poolId(node, pool))?.status.reflink
}

/** A secondary's snapshot needs suspended writes, so only the primary can make a full copy. */
function canSnapshot(state: StateView, volume: Volume, replica: Replica): boolean {
  if (!copiesInFull(state, replica) || dataReplicas(volume).length === 1) return true
  return writerNodes(volume).every((node) => node === replica.node)
}

/** Among those with space, the replica with the base, or else a secondary on an uncordoned node. */
export function chooseReplica(state: StateView, volume: Volume, backup: BackupRecord): Replica {
  const replicas = dataReplicas(volume).filter((one) => isCurrent(state, volume, one))
  if (replicas.length === 0) {
    refuseVolume(
      volume,
      `cannot be backed up: it is ${volume.status.phase}, and no online replica can give a consistent snapshot of its newest data`,
      `keelson volume show ${volume.meta.name}`,
    )
  }

  const usable = replicas.filter((one) => canSnapshot(state, volume, one))
  if (usable.length === 0) {
    refuseVolume(
      volume,
      `cannot be backed up while it is attached on ${writerNodes(volume).join(' and ')}: ` +
        'its pools take snapshots as full copies, which only the writing node can make; ' +
        'detach it, or use it on a node with a replica',
    )
  }

  const able = usable.filter(({ node }) => canRunJobs(state, node))
  if (able.length === 0) {
    refuseVolume(
      volume,
      `cannot be backed up: restic is not installed on ${usable.map(({ node }) => node).join(', ')}`,
      'install restic there',
    )
  }

  const base = backup.spec.full ? undefined : baseOf(state, volume, backup)
  const cost = ({ node }: Replica): number =>
    Number(writerNodes(volume).includes(node)) + (takesNewWork(state.nodes.get(node)) ? 0 : 2)

  const reaching = able.filter(({ node }) => !accessOf(state, backup.spec.target, node)?.fault)
  const ranked = (reaching.length > 0 ? reaching : able).toSorted((a, b) => cost(a) - cost(b))
  const withSpace = ranked.filter((one) => hasSpaceForSnapshot(state, volume, one))
  return withSpace.find(({ node }) => node === base?.node) ?? withSpace[0] ?? ranked[0]!
}

/** Makes the next backup in the repository of `backup` a full one. */
export function endChain(draft: Draft, backup: BackupRecord): void {
  const { state } = draft
  for (const other of backupsIn(state, backup.spec.target)) {
    const hasBase = other.uploads.some(({ snapshot }) => state.snapshots.has(snapshot))
    if (hasBase && isSameRepository(other, backup)) {
      putBackup(draft, { ...draft.get('dataBackup', other.meta.name)!, endsChain: true })
    }
  }
}
