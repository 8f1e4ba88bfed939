/**
 * Retires a replica of a volume that stays. Moves, cancellations, rollbacks, healing and `volume
 * replica remove` all come here. The checks rest on the last reports, and only refuse what would
 * have to be undone: the data goes when `redundancy.ts` has a fresh proof.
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
import {
  asRetired,
  type Draft,
  dataReplicas,
  isLimitedToTwoNodes,
  type StateView,
  withSourceBack,
} from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { replicasWithAllWrites } from './current-replicas.ts'
import { isFresh } from './epochs.ts'
import { describeUnsentWrites } from './out-of-sync.ts'
import { describeReplicaPhases, hasSynced } from './preconditions.ts'
import { whyNotCurrent } from './proof.ts'
import { findSoleCopy } from './sole-copies.ts'
import { isTransferred } from './transfer.ts'
import { connectedPeerOf, isUsedOn } from './unreachable-node.ts'
import { touchNodes, withoutAttachment, withReplicasDeleting } from './volume-record.ts'
import { activeWriters, mayStillWrite } from './writers.ts'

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
  original: Volume,
  replica: Replica,
  { isNew = false }: RemovalOptions = {},
): RemovalObstacle | undefined {
  const volume = isNew ? withSourceBack(original) : original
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

  if (!isDiskful(replica)) return undefined

  if (mayStillWrite(state, volume, node)) {
    return {
      problem: 'it was in use there and may still be written',
      remedy: `if ${node} is powered off: keelson node confirm-off ${node}`,
    }
  }

  return whyDataReplicaNeeded(state, volume, replica, isNew)
}

/**
 * Why the volume needs the data of an unused data replica; undefined if it does not.
 * `isNew` means that the replica is the target of an add or move that is being undone.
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

  if (hasNoWritesOfItsOwn(state, volume, replica)) return undefined

  return (
    whySoleCopy(state, volume, replica) ??
    whyAhead(state, volume, replica, others) ??
    (isNew && !hasSynced(replica)
      ? undefined
      : whyNeededForRedundancy(state, volume, replica, others)) ??
    whyLastCurrent(state, volume, replica, others)
  )
}

/** Whether the record alone shows that the replica can be deleted without being retired first. */
function hasNoWritesOfItsOwn(state: StateView, volume: Volume, replica: Replica): boolean {
  const { move, soleCopies } = volume.status
  if (replica.drbdNodeId === undefined) return true

  // The volume has no data yet, and another replica can still create it.
  const others = dataReplicas(volume).filter(({ node }) => node !== replica.node)
  if (canStartFromSnapshot(state, volume, others)) return true

  const replacedSource = move?.toNode === replica.node && others.length === 2
  if (!replacedSource || !isLimitedToTwoNodes(state, volume)) return false

  // Each writer since the source was retired is listed, so the entries show whether there was one.
  const isEmpty = isFresh(state, replica) && !hasSynced(replica)
  const wasWritten = soleCopies?.some(({ node }) => node !== move.fromNode) ?? false
  const isWritten = activeWriters(volume).some(({ node }) => node !== move.fromNode)
  return !isWritten && (isEmpty || !wasWritten)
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
 * The volume with the replica retired. Its node deletes it once the others are proven current.
 * Raises FAILED_PRECONDITION if they cannot be.
 */
export function retireReplica(
  draft: Draft,
  original: Volume,
  replica: Replica,
  options?: RemovalOptions,
): Volume {
  const { state } = draft
  const volume = options?.isNew ? withSourceBack(original) : original
  requireRemovable(state, volume, replica, options)
  touchNodes(draft, volume)

  const needsProof =
    isDiskful(replica) &&
    !isClearingForRollback(volume) &&
    !hasNoWritesOfItsOwn(state, volume, replica)

  const { node } = replica
  const leaving = needsProof
    ? asRetired(volume, replica)
    : withReplicasDeleting(volume, (other) => other.node === node)

  return withoutAttachment(leaving, node)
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

function isHealthy(state: StateView, { status }: Volume, { node, phase }: Replica): boolean {
  return phase === 'Ready' && isOnline(state, node) && node !== status.discardingNode
}

function whyAhead(
  state: StateView,
  volume: Volume,
  replica: Replica,
  others: readonly Replica[],
): RemovalObstacle | undefined {
  const problem = others
    .map((other) => describeUnsentWrites(state, volume, replica, other))
    .find(Boolean)

  return problem === undefined ? undefined : { problem }
}

function whySoleCopy(
  state: StateView,
  volume: Volume,
  { node }: Replica,
): RemovalObstacle | undefined {
  const soleCopy = findSoleCopy(volume, node)
  if (!soleCopy || soleCopy.remote) return undefined

  const remedy = isOnline(state, node)
    ? 'wait until another replica is in sync'
    : `bring ${node} back, or give up its writes: keelson node delete ${node} --lost --accept-data-loss`

  return { problem: 'it is the sole copy', remedy }
}

/** Why none of the `others` could be proven current once `leaving` is retired, if that is so. */
function whyLastCurrent(
  state: StateView,
  volume: Volume,
  leaving: Replica,
  others: readonly Replica[],
): RemovalObstacle | undefined {
  const [healthy] = others.filter((replica) => isHealthy(state, volume, replica))
  if (!healthy) return { problem: `no other is healthy: ${describeReplicaPhases(others)}` }

  // Before the first sync, there is no write to lose.
  const retired = asRetired(volume, leaving)
  if (!volume.status.initialized || replicasWithAllWrites(state, retired).length > 0) {
    return undefined
  }

  const offlineWriter = activeWriters(volume).find(({ node }) => !isOnline(state, node))?.node
  const problem = `${healthy.node} is not known to have every write`
  return {
    ...(whyNotCurrent(state, retired, healthy) ?? { problem }),
    ...(offlineWriter && { offlineWriter }),
  }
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
