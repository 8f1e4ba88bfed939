/**
 * Reserves, adopts and deletes snapshot copies as a replica moves. A copy on the source node is
 * deleted only while a node that keeps a replica has the snapshot too.
 */
import {
  DISK_FAILING,
  isExpendable,
  isHidden,
  poolDiskHealth,
  type ReplicaMove,
  type Snapshot,
  type SnapshotReplica,
  snapshotCopies,
  snapshotPhase,
  subjectName,
  TRANSFER_TIMEOUT_MS,
  type Volume,
  wasCompleted,
} from '@keelson/shared/model'
import { findConflict } from '../../../operations/index.ts'
import { type Draft, dataReplicas, poolId, type StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import type { PoolLocation } from './allocation.ts'

/** Snapshots that one transaction updates; a volume may have hundreds. */
const SNAPSHOTS_PER_TRANSACTION = 16

/** Internal (hidden) snapshots do not move, nor do scheduled ones that were never completed. */
export function isMovable(snapshot: Snapshot): boolean {
  return !isHidden(snapshot.meta.name) && (!isExpendable(snapshot) || wasCompleted(snapshot))
}

/** Whether a replica or a snapshot's copy is on a disk that is expected to fail. */
export function isInFailingPool(state: StateView, { node, pool: name }: PoolLocation): boolean {
  const pool = state.pools.get(poolId(node, name))
  const health = pool && poolDiskHealth(pool)
  return health?.status === 'False' && health.reason === DISK_FAILING
}

/** The snapshots that move along with a volume's replica, ordered by size and then oldest first. */
export function movableSnapshots(state: StateView, { meta }: Volume): readonly Snapshot[] {
  return [...state.nodeIndex.snapshotsOf(meta.name)]
    .sort()
    .map((name) => state.snapshots.get(name)!)
    .filter(isMovable)
    .sort((a, b) => a.status.sizeBytes - b.status.sizeBytes || a.meta.createdAt - b.meta.createdAt)
}

/** The snapshot's copy on a node, unless it is being transferred or deleted. */
export function copyOn(snapshot: Snapshot, node: string): SnapshotReplica | undefined {
  return snapshotCopies(snapshot).find((copy) => copy.node === node)
}

/** The snapshots of a volume that have a copy on a node. */
export function snapshotsOn(state: StateView, volume: Volume, node: string): readonly Snapshot[] {
  return movableSnapshots(state, volume).filter((snapshot) => copyOn(snapshot, node))
}

/** Other nodes that have both a replica of the volume and a Ready copy of the snapshot. */
function otherHolders(volume: Volume, snapshot: Snapshot, from: string): readonly string[] {
  return dataReplicas(volume)
    .map(({ node }) => node)
    .filter((node) => node !== from && copyOn(snapshot, node)?.phase === 'Ready')
}

/** Whether no online replica apart from the one on `node` has a Ready copy of the snapshot. */
export function isLastCopy(
  state: StateView,
  volume: Volume,
  snapshot: Snapshot,
  node: string,
): boolean {
  return !otherHolders(volume, snapshot, node).some((other) => isOnline(state, other))
}

/** The copy of a snapshot that a move is transferring. */
export function incomingCopy(
  snapshot: Snapshot | undefined,
  { operation }: ReplicaMove,
): SnapshotReplica | undefined {
  return snapshot?.status.replicas.find((copy) => copy.transferOperation === operation)
}

/** Whether a copy is to be deleted: on request, or because its move was cancelled or failed. */
export function isUnwantedCopy(volume: Volume | undefined, copy: SnapshotReplica): boolean {
  const { phase, transferOperation } = copy
  if (phase === 'Deleting') return true
  return transferOperation !== undefined && transferOperation !== volume?.status.move?.operation
}

/**
 * Makes the snapshot copies that a move has transferred and verified permanent. This removes their
 * `transferOperation`, which would have them deleted when the move ends.
 */
export function withAdoptedCopies(snapshot: Snapshot, volume: Volume | undefined): Snapshot {
  const adopt = (copy: SnapshotReplica) => {
    const { transferOperation: _, ...adopted } = copy
    return copy.phase === 'Ready' && !isUnwantedCopy(volume, copy) ? adopted : copy
  }

  return withCopies(snapshot, snapshot.status.replicas.map(adopt))
}

function withCopies(snapshot: Snapshot, replicas: readonly SnapshotReplica[]): Snapshot {
  const status = { ...snapshot.status, replicas }
  return { ...snapshot, status: { ...status, phase: snapshotPhase({ ...snapshot, status }) } }
}

/** How long a node has been offline; infinite for one that was deleted. */
export function offlineMs({ stamp, state }: Draft, node: string): number {
  const status = state.nodes.get(node)?.status
  if (!status) return Number.POSITIVE_INFINITY
  return status.phase === 'Online' ? 0 : stamp.now - (status.offlineSince ?? stamp.now)
}

/**
 * Records a Pending copy on the target node for the next batch of snapshots that the volume's move
 * has to transfer. These records reserve the space in the target pool.
 */
export function reserveCopies(draft: Draft, volume: Volume): void {
  const { transfer, transferPool: pool = '' } = volume.status.move ?? {}
  if (!transfer) return

  const { node } = transfer.target
  const uids = new Set(transfer.snapshotUids)
  const missing = snapshotsOn(draft.state, volume, transfer.source.node).filter(
    ({ meta, status }) =>
      uids.has(meta.uid) && status.replicas.every((existing) => existing.node !== node),
  )

  const copy: SnapshotReplica = {
    node,
    pool,
    phase: 'Pending',
    allocatedBytes: 0,
    copiedBytes: 0,
    message: '',
    transferOperation: transfer.id,
  }

  for (const snapshot of missing.slice(0, SNAPSHOTS_PER_TRANSACTION)) {
    const { meta, status } = snapshot
    draft.put('snapshot', meta.name, withCopies(snapshot, [...status.replicas, copy]))
    draft.touchNode(node)
  }
}

/** Turns a batch of verified incoming copies into regular copies, which outlast the move. */
export function adoptCopies(draft: Draft, volume: Volume, move: ReplicaMove): void {
  const { state } = draft
  const verified = movableSnapshots(state, volume).filter(
    (snapshot) =>
      incomingCopy(snapshot, move)?.phase === 'Ready' && !restoreInProgress(state, snapshot),
  )

  for (const snapshot of verified.slice(0, SNAPSHOTS_PER_TRANSACTION)) {
    draft.put('snapshot', snapshot.meta.name, withAdoptedCopies(snapshot, volume))
    draft.touchNode(incomingCopy(snapshot, move)!.node)
  }
}

/** Deletes the next batch of snapshot copies on a node that another online node also has. */
export function dropRedundantCopies(draft: Draft, volume: Volume, node: string): void {
  const { state } = draft
  const redundant = snapshotsOn(state, volume, node)
    .map(({ meta }) => draft.get('snapshot', meta.name)!)
    .filter((snapshot) => !isLastCopy(state, volume, snapshot, node))
    .filter((snapshot) => !restoreInProgress(state, snapshot))

  for (const snapshot of redundant.slice(0, SNAPSHOTS_PER_TRANSACTION)) {
    const { name } = snapshot.meta
    const replicas = snapshot.status.replicas.map((copy) =>
      copy.node === node ? { ...copy, phase: 'Deleting' as const } : copy,
    )

    const next = withCopies(snapshot, replicas)
    draft.put('snapshot', name, next)
    draft.touchNode(node)

    const remainingNodes = snapshotCopies(next).map((copy) => copy.node)
    const message = `removed from ${node}, kept on ${remainingNodes.join(', ')}`
    draft.event('Normal', 'SnapshotCopyRemoved', `snapshot/${name}`, message)
  }
}

/**
 * Whether a move has finished its work on snapshots: every transferred copy has been made
 * permanent, and the source node has no copy left to delete. Nodes that have been offline for the
 * transfer timeout are not waited for.
 */
export function areCopiesSettled(draft: Draft, volume: Volume, move: ReplicaMove): boolean {
  const { fromNode } = move
  const isAwaited = (node: string) => offlineMs(draft, node) < TRANSFER_TIMEOUT_MS
  return movableSnapshots(draft.state, volume).every((snapshot) => {
    // The copy has arrived, but is not permanent yet.
    if (incomingCopy(snapshot, move)?.phase === 'Ready') return false

    const sourceCopy = snapshot.status.replicas.find(({ node }) => node === fromNode)
    if (!sourceCopy || !isAwaited(fromNode)) return true

    if (sourceCopy.phase === 'Deleting') return false

    // A redundant copy on the source has yet to be deleted, whereas the last copy stays there.
    const isRedundant = otherHolders(volume, snapshot, fromNode).some(isAwaited)
    return !isRedundant
  })
}

/**
 * The name of a volume that is being created from the snapshot, or is about to be. Such an
 * operation is found through its claim (lock) on the snapshot, which conflicts with moves.
 */
export function restoreInProgress(state: StateView, snapshot: Snapshot): string | undefined {
  const claim = findConflict(state, `snapshot/${snapshot.meta.name}`, 'move-replica')
  return claim && subjectName(claim.operation)
}
