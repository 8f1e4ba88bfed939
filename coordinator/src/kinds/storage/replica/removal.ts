/**
 * The guard for removing a replica from a volume that stays. Moves, cancellations, rollbacks,
 * healing and `volume replica remove` all pass it. It keeps the last up-to-date replica, a replica
 * that may still be written, and a healthy replica while an offline one stays.
 */

import { KeelsonError } from '@keelson/shared/errors'
import {
  hasSnapshotCopy,
  isClearingForRollback,
  isDiskful,
  isMovingOffline,
  type Replica,
  sourceOf,
  type Volume,
} from '@keelson/shared/model'
import { offlineWait, type Wait } from '../../../operations/index.ts'
import type { Draft, StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { unsentBytes } from './connections.ts'
import { findOfflineWriter, whyMembershipFrozen, whyVoteNeeded } from './membership.ts'
import { replicasNewerThan } from './newer-data.ts'
import { shouldReconnectSource } from './parked-source.ts'
import { writesNeedQuorum } from './possible-writers.ts'
import { dataReplicas, describeReplicaPhases, hasSynced } from './preconditions.ts'
import { findWriter, mayStillWrite } from './safety-rule.ts'
import { isTransferred } from './transfer.ts'
import { connectedPeerOf, hasVanished, isConfirmedOff, isUsedOn } from './unreachable-node.ts'
import { wouldHoldDeletion } from './unrecorded-writers.ts'
import { mayHaveUnreportedWrites } from './unreported-sync.ts'
import {
  touchNodes,
  volumeSubject,
  withoutAttachment,
  withReplicasDeleting,
} from './volume-record.ts'

/** The circumstances of a removal. */
export interface RemovalOptions {
  /** The running operation added the replica, and is being undone. */
  readonly isNew?: boolean
}

/** Why a replica has to stay. */
export interface RemovalObstacle {
  /** Such as "n1 has changes that n2 lacks". */
  readonly problem: string
  readonly remedy?: string
  /** Another node that is offline and may still write, if that is the problem. */
  readonly offlineWriter?: string
}

/**
 * Why removing the replica would be unsafe; undefined if it is safe. `isNew` means that a running
 * add or move has created the replica, and is now being undone.
 */
export function whyNotRemovable(
  state: StateView,
  volume: Volume,
  replica: Replica,
  { isNew = false }: RemovalOptions = {},
): RemovalObstacle | undefined {
  const { node } = replica

  // A rollback is discarding the volume's data, so only the snapshot to roll back to must survive.
  if (isClearingForRollback(volume)) {
    return holdsLastSnapshot(state, volume, replica)
      ? { problem: `no online replica has snapshot "${sourceOf(volume)}"` }
      : undefined
  }

  if (isOnline(state, node) && isUsedOn(volume, node)) {
    return { problem: 'it is in use there', remedy: 'detach it first' }
  }

  // A diskless replica has no data to lose. But removing an established tiebreaker can turn quorum
  // off, which would let a stale replica be promoted.
  if (!isDiskful(replica)) {
    const isNewOrNonVoting = isNew || replica.role === 'Diskless'
    return isNewOrNonVoting ? undefined : whyMembershipFrozen(state, volume)
  }

  if (mayStillWrite(state, volume, node)) {
    return {
      problem: 'it was in use there and may still be written',
      remedy: `if ${node} is powered off: keelson node confirm-off ${node}`,
    }
  }

  return whyDataReplicaNeeded(state, volume, replica, isNew)
}

/**
 * Why the volume needs the data or the quorum vote of an unused data replica; undefined if it needs
 * neither. `isNew` means that the replica is the target of an add or move that is being undone.
 */
function whyDataReplicaNeeded(
  state: StateView,
  volume: Volume,
  replica: Replica,
  isNew: boolean,
): RemovalObstacle | undefined {
  const others = dataReplicas(volume).filter(({ node }) => node !== replica.node)
  if (others.length === 0) return { problem: 'it is the only one' }

  // An offline move can drop its target at any time, but its source only after the copy is done.
  if (isMovingOffline(volume)) {
    return isNew || isTransferred(state, volume)
      ? undefined
      : { problem: 'its transfer is incomplete' }
  }

  if (isNew && !hasSynced(replica)) return whyUnsyncedReplicaNeeded(state, volume, replica)

  // DRBD 8.4 connects only two nodes, so a move's target must go if its source has to reconnect.
  if (isNew && shouldReconnectSource(state, volume)) return undefined

  // Nothing is lost if the volume has no data yet, and another replica can still create it.
  if (canStartFromSnapshot(state, volume, others)) return undefined

  return (
    whyMembershipFrozen(state, volume) ??
    whyPrimaryWouldHang(state, volume, replica) ??
    whyLastCurrent(state, volume, replica, others) ??
    whyNeededForRedundancy(state, volume, replica, others) ??
    whyVoteNeeded(state, volume)
  )
}

/**
 * Why a new replica that has not reported its sync must stay: its quorum vote is needed, or it may
 * have synced since and hold the only copy of some writes. Undefined if neither applies.
 */
function whyUnsyncedReplicaNeeded(
  state: StateView,
  volume: Volume,
  added: Replica,
): RemovalObstacle | undefined {
  const voteObstacle = whyVoteNeeded(state, volume)

  // Without a vote obstacle or unreported writes, this returns undefined.
  if (voteObstacle || !mayHaveUnreportedWrites(state, volume, added)) return voteObstacle

  const { node } = added
  return {
    problem: 'it may have synced and received writes that no other replica has',
    remedy: isOnline(state, node)
      ? 'restore the replication links, or let the sync finish'
      : `bring ${node} back, or if it is gone for good: keelson node delete ${node} --lost`,
  }
}

/** Raises FAILED_PRECONDITION with the reason `breaks-redundancy` unless the replica can go. */
export function requireRemovable(
  state: StateView,
  volume: Volume,
  replica: Replica,
  options?: RemovalOptions,
): void {
  const obstacle = whyNotRemovable(state, volume, replica, options)
  if (!obstacle) return

  const { problem, remedy } = obstacle
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `volume "${volume.meta.name}" needs its replica on ${replica.node}: ${problem}${remedy ? `; ${remedy}` : ''}`,
    { reason: 'breaks-redundancy' },
  )
}

/**
 * The volume with the replica marked for deletion, which an offline node carries out when it
 * returns. Raises FAILED_PRECONDITION if the removal is unsafe.
 */
export function retireReplica(
  draft: Draft,
  volume: Volume,
  replica: Replica,
  options?: RemovalOptions,
): Volume {
  requireRemovable(draft.state, volume, replica, options)
  warnOfDiscardedWrites(draft, volume, replica)
  touchNodes(draft, volume)
  return withoutAttachment(
    withReplicasDeleting(volume, ({ node }) => node === replica.node),
    replica.node,
  )
}

/**
 * Warns if the replica is that of a fenced node whose writes needed no quorum. It may have written
 * alone after its last report. Fencing has accepted that loss, and the removal makes it final.
 */
function warnOfDiscardedWrites(draft: Draft, volume: Volume, replica: Replica): void {
  const { state } = draft
  const { node } = replica
  const writer = findWriter(volume, node)
  if (!writer || !isDiskful(replica) || !isConfirmedOff(state, volume, node)) return
  if (writesNeedQuorum(state, volume, writer)) return

  const message = `${node} is confirmed off, so its replica is removed with any writes that only it has`
  draft.event('Warning', 'WritesDiscarded', volumeSubject(volume), message)
}

/**
 * The reason why an operation must wait before it removes the replica of an offline node: the node
 * still replicates, or the removal is unsafe. Undefined if the replica can be removed now.
 */
export function waitToRetire(
  state: StateView,
  volume: Volume,
  replica: Replica,
  options?: RemovalOptions,
): Wait | undefined {
  const { node } = replica
  const obstacle = whyNotRemovable(state, volume, replica, options)

  const waitForUnreachableAgent = waitForAgent(state, volume, node)
  if (waitForUnreachableAgent) return waitForUnreachableAgent
  if (!obstacle) return undefined

  const { problem, remedy } = obstacle
  const wait = offlineWait(node, `has a replica that must stay: ${problem}`)
  return remedy ? { ...wait, remedy } : wait
}

/**
 * The reason to wait for an offline node that still replicates with a peer, which shows that only
 * its agent is down. Undefined if no peer is connected to the node.
 */
export function waitForAgent(state: StateView, volume: Volume, node: string): Wait | undefined {
  const connectedPeer = connectedPeerOf(state, volume, node)
  if (connectedPeer === undefined) return undefined

  const reason = `the agent on ${node}, which is unreachable although ${connectedPeer} still replicates with the node`
  return { reason, node, remedy: `start the agent on ${node}, or power the node off` }
}

/**
 * Whether removing this data replica would leave a rollback without any online replica whose pool
 * has the snapshot.
 */
export function holdsLastSnapshot(state: StateView, volume: Volume, replica: Replica): boolean {
  const others = otherSnapshotHolders(state, volume, replica.node)
  return isDiskful(replica) && !others.some(({ node }) => isOnline(state, node))
}

/** The replicas on other nodes from which a rollback can recreate the volume. */
export function otherSnapshotHolders(
  state: StateView,
  volume: Volume,
  node: string,
): readonly Replica[] {
  const snapshot = state.snapshots.get(sourceOf(volume))

  // A rollback first deletes all replicas and then recreates them, so Deleting ones count during
  // that stage. A replica with `staleContentUid` has missed a rollback, and is not recreated.
  const members = isClearingForRollback(volume) ? volume.status.replicas : dataReplicas(volume)
  return members.filter(
    (replica) =>
      replica.node !== node &&
      !replica.staleContentUid &&
      snapshot &&
      hasSnapshotCopy(snapshot, replica),
  )
}

/**
 * Whether no replica of the volume has data yet, and one of the `others` can still create it from
 * the source snapshot or image. Removing a replica then loses nothing.
 */
function canStartFromSnapshot(
  state: StateView,
  volume: Volume,
  others: readonly Replica[],
): boolean {
  const snapshot = state.snapshots.get(sourceOf(volume))
  if (volume.status.initialized || dataReplicas(volume).some(hasSynced)) return false

  // Any node can download an image.
  const awaitsImage = !snapshot && volume.spec.image !== undefined && !volume.status.rollback
  return others.some(
    (replica) =>
      isOnline(state, replica.node) &&
      (awaitsImage || (snapshot && hasSnapshotCopy(snapshot, replica))),
  )
}

/**
 * Why removing a replica that may still be primary would hang its guest; undefined if it would not.
 *
 * A primary that was replaced after it lost quorum is demoted only by the deletion of its replica.
 * After a cluster restore, deletions wait for an administrator's confirmation. Until then, the
 * guest could neither write nor exit.
 */
function whyPrimaryWouldHang(
  state: StateView,
  volume: Volume,
  { node, replication }: Replica,
): RemovalObstacle | undefined {
  const mayBePrimary = replication?.role === 'Primary' && !isConfirmedOff(state, volume, node)
  if (!mayBePrimary || !wouldHoldDeletion(state, volume, node)) return undefined

  return {
    problem: 'it was in use there, and deletions are held since the restore',
    remedy: `if ${node} is powered off: keelson node confirm-off ${node}`,
  }
}

function isHealthy(state: StateView, { status }: Volume, { node, phase }: Replica): boolean {
  return phase === 'Ready' && isOnline(state, node) && node !== status.discardingNode
}

/**
 * Why deleting `leaving` could lose writes; undefined if a healthy replica among the `others` has
 * them all, or if an administrator has chosen to discard them.
 */
function whyLastCurrent(
  state: StateView,
  volume: Volume,
  leaving: Replica,
  others: readonly Replica[],
): RemovalObstacle | undefined {
  const { node } = leaving
  const healthy = others.filter((replica) => isHealthy(state, volume, replica))
  if (!healthy[0]) return { problem: `no other is healthy: ${describeReplicaPhases(others)}` }

  // A node that has just died still looks healthy, although its peers have already lost it.
  if (healthy.every((replica) => hasVanished(state, volume, replica))) {
    return { problem: `${healthy[0].node} may have just failed`, remedy: 'try again shortly' }
  }

  // Its changes are being discarded, so no other replica needs to have them.
  if (volume.status.discardingNode === node) return undefined

  const problem = `${node} has changes that ${healthy[0].node} lacks`
  const mayLackWritesOfLeaving = (replica: Replica): boolean =>
    replicasNewerThan(state, volume, replica).some((newer) => newer.node === node)
  if (healthy.every(mayLackWritesOfLeaving)) {
    return whyOfflineWriterBlocks(state, volume, leaving) ?? { problem }
  }

  // Even if no peer is behind, the DRBD bitmap of `leaving` may show blocks that no peer received.
  // By the rules of quorum, those writes were never acknowledged. But a deletion is final, so while
  // the node is alive, require it to reconnect and let DRBD compare the data.
  const hasUnsentBlocks =
    isHealthy(state, volume, leaving) &&
    healthy.every((replica) => unsentBytes(leaving, replica.node) > 0)
  if (hasUnsentBlocks) {
    return { problem, remedy: `restore the replication link of ${node}, or power the node off` }
  }

  return undefined
}

/**
 * Explains why `leaving` cannot be removed, if the cause is an offline node that may still write.
 * Until that node returns or is fenced, no peer can be proven to have every write. Undefined if
 * there is no such node, or if the node of `leaving` is offline itself.
 */
function whyOfflineWriterBlocks(
  state: StateView,
  volume: Volume,
  leaving: Replica,
): RemovalObstacle | undefined {
  const obstacle = findOfflineWriter(state, volume, volume.status.writers)
  if (!obstacle || !isOnline(state, leaving.node)) return undefined

  const problem = `no other replica is known to be up to date while ${obstacle.offlineWriter} may still write`
  return { ...obstacle, problem }
}

/**
 * Why a healthy replica must stay: one of the `others` is offline, so redundancy is already
 * reduced. Undefined if all are online, or if the replica is not healthy itself.
 */
function whyNeededForRedundancy(
  state: StateView,
  volume: Volume,
  replica: Replica,
  others: readonly Replica[],
): RemovalObstacle | undefined {
  const offlineNode = others.find(({ node }) => !isOnline(state, node))?.node
  if (offlineNode === undefined || !isHealthy(state, volume, replica)) return undefined
  return {
    problem: `the replica on ${offlineNode} is offline`,
    remedy: `bring ${offlineNode} back, or wait until its replica has been replaced`,
  }
}
