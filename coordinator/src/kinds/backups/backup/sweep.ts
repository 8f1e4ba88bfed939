/**
 * Deletes expendable snapshots, those of backups and schedules, that have outlived their purpose,
 * or whose space is needed, and the copies that a migration or deletion leaves behind.
 */
import {
  isBackupBase,
  isConsistencyGroupOpen,
  isExpendable,
  type Snapshot,
  type SnapshotReplica,
  snapshotCopies,
  type Volume,
} from '@keelson/shared/model'
import { provisionableBytes } from '../../../placement/index.ts'
import {
  createDraft,
  createSelection,
  createTally,
  type Draft,
  dataReplicas,
  poolId,
  type StateView,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { copyOn, isMovable, restoreInProgress } from '../../storage/replica/snapshot-copies.ts'
import { abortSnapshot } from '../../storage/snapshot/consistency-group.ts'
import { putSnapshot } from '../../storage/snapshot/records.ts'
import { removeVolume } from '../../storage/volume/report.ts'
import { baseOf, hasReplicaAt, isBackupSnapshot, markAsBase, withBackup } from './base.ts'
import { snapshotsToEvict } from './eviction.ts'
import { isInProgress } from './lookup.ts'

/** Snapshots that one transaction changes. */
const BATCH = 16

const expendableByVolume = createTally((one: Snapshot) =>
  isExpendable(one) ? one.spec.volume : '',
)

const withoutReplicas = createSelection(({ status }: Volume) => status.replicas.length === 0)

/** A snapshot, with the copies that stay. */
interface Trimmed {
  readonly snapshot: Snapshot
  readonly kept: readonly SnapshotReplica[]
  /** The pools that need the space of their copy. */
  readonly shortPools: readonly string[]
}

/** Returns the snapshots that a pool, given by ID, has to give up. */
type Evictions = (pool: string) => ReadonlySet<Snapshot>

/** Plans the evictions of each pool once. */
function evictionsIn(state: StateView): Evictions {
  const planned = new Map<string, ReadonlySet<Snapshot>>()

  return (id) => {
    const pool = state.nodeIndex.candidate(id)
    const snapshots = planned.get(id) ?? new Set(pool ? snapshotsToEvict(state, pool) : [])
    planned.set(id, snapshots)
    return snapshots
  }
}

/** The volumes for which `SweepSnapshots` has something to do. */
export function volumesToSweep(state: StateView): readonly string[] {
  const evictions = evictionsIn(state)
  const holders = [...expendableByVolume(state.snapshots).keys()]
    .flatMap((name) => state.volumes.get(name) ?? [])
    .filter(
      (volume) => planSweep(state, volume, evictions).length > 0 || unmarkedBase(state, volume),
    )

  const deleted = withoutReplicas(state.volumes).filter((volume) => isGone(state, volume))
  return [...holders, ...deleted].map(({ meta }) => meta.name)
}

/** Deletes a volume's next unwanted snapshot copies, and a deleted volume after the last one. */
export function decideSweepSnapshots(
  state: StateView,
  { name, stamp }: CommandOf<'SweepSnapshots'>,
): Decision {
  const draft = createDraft(state, stamp)
  const volume = state.volumes.get(name)
  const base = volume && unmarkedBase(state, volume)
  if (volume && isGone(state, volume)) {
    removeVolume(draft, name)
  } else if (base) {
    markAsBase(draft, base)
  } else if (volume) {
    const planned = planSweep(state, volume, evictionsIn(state))
    for (const one of planned.slice(0, BATCH)) trim(draft, one)
  }

  return draft.decision({ name })
}

/** A base that an earlier release has left, and that still reserves capacity. */
function unmarkedBase(state: StateView, { meta }: Volume): string | undefined {
  return [...state.nodeIndex.snapshotsOf(meta.name)].find((id) => {
    const snapshot = state.snapshots.get(id)!
    return !isBackupBase(snapshot) && withBackup(state, snapshot)?.layers
  })
}

function isGone(state: StateView, { meta, status }: Volume): boolean {
  const isEmpty = status.replicas.length === 0 && state.nodeIndex.snapshotsOf(meta.name).size === 0
  return isEmpty && meta.deletionRequestedAt !== undefined
}

/**
 * A copy of a scheduled snapshot lasts as long as the replica in its pool. After that, it stays if
 * no replica has the snapshot, so that it can still be transferred to one.
 */
export function keepsScheduledCopy(
  volume: Volume,
  snapshot: Snapshot,
  copy: SnapshotReplica,
): boolean {
  if (volume.meta.deletionRequestedAt !== undefined) return false
  if (hasReplicaAt(volume, copy)) return true

  // A node holds only one copy, so one in another pool than its replica prevents a transfer too.
  const isOnReplicaNode = dataReplicas(volume).some(
    ({ node }) => copyOn(snapshot, node)?.phase === 'Ready',
  )

  return isMovable(snapshot) && copy.phase === 'Ready' && !isOnReplicaNode
}

function planSweep(state: StateView, volume: Volume, evictions: Evictions): readonly Trimmed[] {
  const all = [...state.nodeIndex.snapshotsOf(volume.meta.name)].map(
    (id) => state.snapshots.get(id)!,
  )

  // A move reads the copies on its source, and deletes them itself.
  const isMoving = (snapshot: Snapshot) => volume.status.move !== undefined && isMovable(snapshot)

  return all.filter(isExpendable).flatMap((snapshot) => {
    const copies = snapshotCopies(snapshot)
    const needed = copies.filter((copy) =>
      isBackupSnapshot(snapshot)
        ? isNeededByBackup(state, volume, snapshot, copy, all)
        : isMoving(snapshot) || keepsScheduledCopy(volume, snapshot, copy),
    )

    const poolOf = ({ node, pool }: SnapshotReplica): string => poolId(node, pool)
    const shortPools = needed.map(poolOf).filter((id) => evictions(id).has(snapshot))
    const kept = needed.filter((copy) => !shortPools.includes(poolOf(copy)))

    const mustWait = kept.length > 0 && isConsistencyGroupOpen(snapshot)
    if (kept.length === copies.length || mustWait || restoreInProgress(state, snapshot)) return []
    return { snapshot, kept, shortPools }
  })
}

function isNeededByBackup(
  state: StateView,
  volume: Volume,
  snapshot: Snapshot,
  copy: SnapshotReplica,
  siblings: readonly Snapshot[],
): boolean {
  const own = withBackup(state, snapshot)
  if (!own) return false

  const isDeleted = volume.meta.deletionRequestedAt !== undefined
  const { phase } = own.backup.status
  // A manual backup finishes even if its volume is deleted: it may be the user's last copy.
  if (phase === 'Pending') return !isDeleted || snapshot.status.phase === 'Ready'
  if (phase === 'Running') return true

  const others = siblings.filter((one) => one !== snapshot && isBackupSnapshot(one))
  const backups = others.flatMap((one) => withBackup(state, one)?.backup ?? [])
  if (own.layers && backups.some(isInProgress)) return true
  if (isDeleted || baseOf(state, volume, own.backup)?.snapshot !== snapshot) return false

  // Placement ignores bases, so in a thick pool one stays only while it fits beside the next
  // backup's snapshot.
  const pool = state.nodeIndex.candidate(poolId(copy.node, copy.pool))
  const isSpaceComing = others.some((one) => {
    const backup = withBackup(state, one)?.backup
    return !backup || baseOf(state, volume, backup)?.snapshot !== one
  })
  if (!pool || pool.thin || isSpaceComing) return true
  return provisionableBytes(pool) - baseBytesIn(state, copy) >= volume.spec.sizeBytes
}

function baseBytesIn(state: StateView, { node, pool }: SnapshotReplica): number {
  return [...state.nodeIndex.snapshotsOn(node)]
    .map((id) => state.snapshots.get(id)!)
    .filter((one) => isBackupBase(one) && copyOn(one, node)?.pool === pool)
    .reduce((sum, { status }) => sum + status.sizeBytes, 0)
}

function trim(draft: Draft, { kept, shortPools, snapshot }: Trimmed): void {
  for (const pool of shortPools) {
    const what = isBackupSnapshot(snapshot) ? 'a backup snapshot' : `snapshot ${snapshot.meta.name}`
    const message = `${what} of volume ${snapshot.spec.volume} is deleted here, because the volumes need its space`
    draft.event('Warning', 'SnapshotEvicted', `pool/${pool}`, message)
  }

  if (kept.length === 0) {
    const why = 'its volume was moved or deleted'
    if (!isBackupSnapshot(snapshot) && shortPools.length === 0) {
      draft.event('Normal', 'SnapshotDeleting', `snapshot/${snapshot.meta.name}`, why)
    }

    // The operation of a group belongs to its first member.
    const first =
      isConsistencyGroupOpen(snapshot) &&
      draft.get('snapshot', snapshot.status.moment!.snapshots[0]!)

    const cause = shortPools.length > 0 ? 'the pool is full' : 'the volume or backup was deleted'
    return abortSnapshot(draft, first || snapshot, cause)
  }

  const replicas = snapshot.status.replicas.map((copy): SnapshotReplica => {
    if (kept.includes(copy)) return copy

    draft.touchNode(copy.node)
    return { ...copy, phase: 'Deleting' }
  })

  putSnapshot(draft, { ...snapshot, status: { ...snapshot.status, replicas } })
}
