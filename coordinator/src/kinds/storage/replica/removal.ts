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
import { whyMembershipFrozen, whyVoteNeeded } from './membership.ts'
import { replicasNewerThan } from './newer-data.ts'
import { shouldReconnectSource } from './parked-source.ts'
import { dataReplicas, describeReplicaPhases, hasSynced } from './preconditions.ts'
import { mayStillWrite } from './safety-rule.ts'
import { isTransferred } from './transfer.ts'
import { connectedPeerOf, hasVanished, isConfirmedOff, isUsedOn } from './unreachable-node.ts'
import { wouldHoldDeletion } from './unrecorded-writers.ts'
import { touchNodes, withoutAttachment, withReplicasDeleting } from './volume-record.ts'

/** The circumstances of a removal. */
export interface RemovalOptions {
  /** The running operation added the replica, so it has no data of its own until it has synced. */
  readonly isNew?: boolean
}

/** Why a replica has to stay. */
export interface RemovalObstacle {
  /** Such as "n1 has changes that n2 lacks". */
  readonly problem: string
  readonly remedy?: string
}

/** Why removing the replica would be unsafe; undefined if it is safe. */
export function whyNotRemovable(
  state: StateView,
  volume: Volume,
  replica: Replica,
  { isNew = false }: RemovalOptions = {},
): RemovalObstacle | undefined {
  const { node } = replica

  // The present content is being discarded, so only the snapshot counts.
  if (isClearingForRollback(volume)) {
    return holdsLastSnapshot(state, volume, replica)
      ? { problem: `no online replica has snapshot "${sourceOf(volume)}"` }
      : undefined
  }

  if (isOnline(state, node) && isUsedOn(volume, node)) {
    return { problem: 'it is in use there', remedy: 'detach it first' }
  }

  // Fewer than three voters turn quorum off.
  if (!isDiskful(replica)) {
    return isNew || replica.role === 'Diskless' ? undefined : whyMembershipFrozen(state, volume)
  }

  if (mayStillWrite(state, volume, node)) {
    return {
      problem: 'it was in use there and may still be written',
      remedy: `if ${node} is powered off: keelson node confirm-off ${node}`,
    }
  }

  const others = dataReplicas(volume).filter((other) => other.node !== node)
  if (others.length === 0) return { problem: 'it is the only one' }

  if (isMovingOffline(volume)) {
    return isNew || isTransferred(state, volume)
      ? undefined
      : { problem: 'its transfer is incomplete' }
  }

  if (isNew && !hasSynced(replica)) return whyVoteNeeded(state, volume)
  if (isNew && shouldReconnectSource(state, volume)) return undefined
  if (canStartFromSnapshot(state, volume, others)) return undefined

  return (
    whyMembershipFrozen(state, volume) ??
    whyPrimaryWouldHang(state, volume, replica) ??
    whyLastCurrent(state, volume, replica, others) ??
    whyNeededForRedundancy(state, volume, replica, others) ??
    whyVoteNeeded(state, volume)
  )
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
  touchNodes(draft, volume)
  return withoutAttachment(
    withReplicasDeleting(volume, ({ node }) => node === replica.node),
    replica.node,
  )
}

/** What to wait for if the replica of an offline node cannot be retired yet. */
export function waitToRetire(
  state: StateView,
  volume: Volume,
  replica: Replica,
  options?: RemovalOptions,
): Wait | undefined {
  const { node } = replica
  const obstacle = whyNotRemovable(state, volume, replica, options)
  const wait = obstacle && offlineWait(node, `has a replica that must stay: ${obstacle.problem}`)
  const remedy = obstacle?.remedy
  return waitForAgent(state, volume, node) ?? (wait && remedy ? { ...wait, remedy } : wait)
}

/** The wait for an offline node that still replicates, because only its agent is down. */
export function waitForAgent(state: StateView, volume: Volume, node: string): Wait | undefined {
  const connectedPeer = connectedPeerOf(state, volume, node)
  if (connectedPeer === undefined) return undefined

  const reason = `the agent on ${node}, which is unreachable although ${connectedPeer} still replicates with the node`
  return { reason, node, remedy: `start the agent on ${node}, or power the node off` }
}

/** Whether a rollback would be left without an online replica whose pool has the snapshot. */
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
  const members = isClearingForRollback(volume) ? volume.status.replicas : dataReplicas(volume)
  return members.filter(
    (replica) =>
      replica.node !== node &&
      !replica.staleContentUid &&
      snapshot &&
      hasSnapshotCopy(snapshot, replica),
  )
}

/** Before the first sync, the snapshot that a volume starts from has all of its data. */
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
 * An outvoted primary is demoted only by the deletion of its replica. While deletions are held
 * after a restore, its guest could neither write nor exit.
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

function whyLastCurrent(
  state: StateView,
  volume: Volume,
  leaving: Replica,
  others: readonly Replica[],
): RemovalObstacle | undefined {
  const { node } = leaving
  const healthy = others.filter((replica) => isHealthy(state, volume, replica))
  if (!healthy[0]) return { problem: `no other is healthy: ${describeReplicaPhases(others)}` }

  if (healthy.every((replica) => hasVanished(state, volume, replica))) {
    return { problem: `${healthy[0].node} may have just failed`, remedy: 'try again shortly' }
  }

  if (volume.status.discardingNode === node) return undefined

  const problem = `${node} has changes that ${healthy[0].node} lacks`
  const isBehind = (replica: Replica): boolean =>
    replicasNewerThan(state, volume, replica).some((newer) => newer.node === node)
  if (healthy.every(isBehind)) return { problem }

  // Quorum says that these blocks were never acknowledged. A deletion is final, though, and DRBD
  // can still compare the data of a node that is alive.
  const hasUnsentBlocks =
    isHealthy(state, volume, leaving) &&
    healthy.every((replica) => unsentBytes(leaving, replica.node) > 0)
  if (hasUnsentBlocks) {
    return { problem, remedy: `restore the replication link of ${node}, or power the node off` }
  }

  return undefined
}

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
