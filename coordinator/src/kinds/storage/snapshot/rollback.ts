/**
 * Rolls a volume back to a snapshot, keeping its pools and DRBD numbers. The new content gets its
 * own UID, which determines the replicas' on-disk names and shared secret. An old replica that
 * returns late can therefore neither pass for a new one nor connect to it.
 */

import {
  contentUidOf,
  hasSnapshotCopy,
  isClearingForRollback,
  isDiskful,
  type Replica,
  type Snapshot,
  snapshotCopies,
  sourceOf,
  type VirtualMachine,
  type Volume,
} from '@keelson/shared/model'
import {
  externalStep,
  type NodeLoss,
  type OperationType,
  offlineWait,
  preemptOperations,
  type Reaction,
  type StepResult,
  startOperation,
  startUidOf,
  type Wait,
} from '../../../operations/index.ts'
import { createDraft, type Draft, dataReplicas, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { derivedUid } from '../../common/compose.ts'
import { renewGenerationIds } from '../../common/generation-id.ts'
import { findSnapshot, findVolume, isOnline, requireFound } from '../../common/lookup.ts'
import { withMarkAfterRollback } from '../../common/partial-restore.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { recordRequest, retriedRollback } from '../../common/request-id.ts'
import { isAtRest } from '../../common/vm-holds.ts'
import { withSnapshotHoldersFirst } from '../replica/allocation.ts'
import { hasSynced } from '../replica/preconditions.ts'
import {
  holdsLastSnapshot,
  otherSnapshotHolders,
  retireReplica,
  waitForAgent,
  waitToRetire,
  whyNotRemovable,
} from '../replica/removal.ts'
import { findReplica, withStatus } from '../replica/status.ts'
import {
  putVolume,
  requireAvailable,
  sourceSnapshotClaim,
  touchNodes,
  VOLUME_OPERATION_SUBJECT,
  volumeClaim,
  volumeSubject,
  withActualSize,
  withReplicasDeleting,
} from '../replica/volume-record.ts'
import { deletionWait, replicaWaits } from '../replica/waits.ts'

/**
 * Starts to roll a volume back to a snapshot. Data written since the snapshot is lost. `stoppedVm`
 * is a VM whose own rollback has stopped its guest, and keeps it stopped.
 */
export function decideRollbackSnapshot(
  state: StateView,
  command: CommandOf<'RollbackSnapshot'>,
  stoppedVm?: VirtualMachine,
): Decision {
  const { requestId = '', snapshot: name, stamp } = command
  const snapshot = findSnapshot(state, name)
  const volume = findVolume(state, snapshot.spec.volume)
  const draft = createDraft(state, stamp)
  const subject = `volume/${volume.meta.name}`

  const retriedOperation = retriedRollback(state, subject, requestId, snapshot)
  if (retriedOperation) {
    return draft.decision({ name: volume.meta.name, operation: retriedOperation })
  }

  // Without a request ID, a request for the rollback that is already running counts as a retry.
  const { rollback } = volume.status
  if (requestId === '' && rollback?.snapshot === name) {
    return draft.decision({ name: volume.meta.name, operation: rollback.operation })
  }

  refuseRollback(state, volume, snapshot, stoppedVm)

  const message = `rolling back to ${name}, taken ${new Date(snapshot.meta.createdAt).toISOString()}`
  const operation = startOperation(draft, 'VolumeRollback', subject, message)
  recordRequest(draft, operation, requestId, snapshot)

  const started = withStatus(volume, { rollback: { snapshot: name, operation } })
  putVolume(draft, startEmptying(draft, started))
  preemptOperations(draft, subject, 'rollback', `a rollback to snapshot "${name}"`)

  // A new VM generation ID tells each guest of the volume that its disk has gone back in time.
  renewGenerationIds(draft, volume.meta.name)

  draft.event('Normal', 'VolumeRollback', subject, message)
  return draft.decision({ name: volume.meta.name, operation })
}

/** How long to wait for an offline diskless node. Short, since the volume is unusable meanwhile. */
const DISKLESS_TIMEOUT_MS = 30_000

/** Every node deletes its replica. Then all replicas are recreated from the snapshot. */
export const volumeRollback: OperationType<Volume, 'Emptying' | 'Making'> = {
  ...VOLUME_OPERATION_SUBJECT,
  kind: 'VolumeRollback',
  stageOf: (volume) => (isClearingForRollback(volume) ? 'Emptying' : 'Making'),
  stages: {
    Emptying: { Making: externalStep },
    Making: { Succeeded: finishWhenRecreated, Emptying: externalStep },
  },
  claims(volume) {
    const description = `it is rolling back to snapshot "${sourceOf(volume)}"`
    const claim = volumeClaim(volume, 'rolling-back', description)
    const claims = [claim, sourceSnapshotClaim(volume)]
    return isClearingForRollback(volume)
      ? [...claims, { ...claim, activity: 'excluding-guests' }]
      : claims
  },
  waitingFor: (state, volume) =>
    isClearingForRollback(volume)
      ? volume.status.replicas.filter(isEmptying).map((one) => deletionWait(volume, one))
      : replicaWaits(state, volume),
  onNodeLost: { Emptying: onLossWhileEmptying, Making: onLossWhileRecreating },
  nodeTimeoutMs: (volume, node) =>
    findReplica(volume, node)?.role === 'Diskful' ? undefined : DISKLESS_TIMEOUT_MS,
  blocksWorkload: true,
  whyNotCancellable: (_, { message, subject }) =>
    `${subject} is ${message}; this can no longer be cancelled`,
}

/**
 * Handles the loss of a node while a rollback deletes the old replicas. The rollback continues
 * without the node, but waits for an offline one if no online replica has the snapshot.
 */
function onLossWhileEmptying(
  draft: Draft,
  volume: Volume,
  { cause, node }: NodeLoss,
): Reaction<Volume> {
  // A permanent loss needs no action here: the code that removes the node or pool from the cluster
  // also drops its replica, and deletes the volume if no other replica has the snapshot.
  if (cause === 'deleted') return { action: 'continue', record: volume }

  const isNeededForSnapshot =
    whyNotRemovable(draft.state, volume, findReplica(volume, node)!) !== undefined
  if (isNeededForSnapshot) {
    return { action: 'wait', wait: snapshotWait(draft.state, volume, node) }
  }

  draft.event(
    'Warning',
    'ReplicaRemoved',
    volumeSubject(volume),
    `from ${node}, which is offline during a rollback`,
  )

  // Exclude the node from the rollback. If no other deletion is pending, the next stage begins.
  const next = leaveBehind(volume, (replica) => replica.node === node)
  return { action: 'continue', record: recreateIfEmptied(draft, next) }
}

/**
 * Handles the loss of a node while the replicas are being recreated: continues without its replica,
 * waits for the node, or starts over. Fails if the last source of the data was on a deleted node.
 */
function onLossWhileRecreating(
  draft: Draft,
  volume: Volume,
  { cause, message, node }: NodeLoss,
): Reaction<Volume> {
  const { state } = draft
  const lost = findReplica(volume, node)!
  const others = dataReplicas(volume).filter((replica) => replica !== lost)

  // The rollback can do without a replica that has no data, or whose data a peer already has.
  const isDispensable = !isDiskful(lost) || lost.phase === 'Deleting' || others.some(hasSynced)

  if (cause === 'deleted') {
    // The removal of the node or pool drops the replica itself. Until the volume is `initialized`,
    // no replica has been reported UpToDate, so there is no progress to lose.
    const isNoDataLost = isDispensable || !volume.status.initialized
    if (isNoDataLost) return { action: 'continue', record: volume }

    // The deleted node had the only complete replica. Start over if another has the snapshot.
    if (otherSnapshotHolders(state, volume, node).length === 0) {
      touchNodes(draft, volume)
      return { action: 'fail', record: withStatus(volume, { rollback: undefined }), message }
    }

    return { action: 'continue', record: startEmptying(draft, volume) }
  }

  // The node is offline, and may return.
  const canRemoveNow = isDispensable && waitToRetire(state, volume, lost) === undefined
  if (canRemoveNow) {
    return { action: 'continue', record: retireReplica(draft, volume, lost) }
  }

  // Wait if only the node's agent is down, or if no online replica has the snapshot.
  const agentWait = waitForAgent(state, volume, node)
  if (agentWait) return { action: 'wait', wait: agentWait }

  if (holdsLastSnapshot(state, volume, lost)) {
    return { action: 'wait', wait: snapshotWait(state, volume, node) }
  }

  // The other replicas may have been syncing from the lost node, so they restart from the snapshot.
  return { action: 'continue', record: startEmptying(draft, volume) }
}

/** Describes why a rollback waits for an offline node: no online replica has the snapshot. */
function snapshotWait(state: StateView, volume: Volume, node: string): Wait {
  const name = sourceOf(volume)
  const wait = offlineWait(node, `is needed because no online replica has snapshot "${name}"`)

  // An online node may have the snapshot in a pool that holds no replica. The rollback cannot use
  // that copy, but a restore to a new volume can.
  const copies = state.snapshots.get(name)?.status.replicas ?? []
  const hasOnlineCopy = copies.some((copy) => copy.phase === 'Ready' && isOnline(state, copy.node))
  if (!hasOnlineCopy) return wait

  return {
    ...wait,
    remedy: `bring ${node} back, or restore the snapshot to a new volume with keelson snapshot restore`,
  }
}

/** Begins the first stage of a rollback, in which every node deletes its replica. */
function startEmptying(draft: Draft, volume: Volume): Volume {
  touchNodes(draft, volume)

  // Replicas that were already being deleted are excluded: the rollback neither waits for them nor
  // recreates them. A detach leaves a diskless client in that phase. If its node is online, it can
  // confirm the deletion, so the rollback waits for it like for any other replica.
  const isOnlineClient = ({ node, role }: Replica) =>
    role === 'Diskless' && isOnline(draft.state, node)

  const isExcluded = (replica: Replica) => replica.phase === 'Deleting' && !isOnlineClient(replica)
  const next = leaveBehind(volume, isExcluded)

  const everyReplica = () => true
  return withReplicasDeleting(next, everyReplica)
}

/**
 * Excludes the selected replicas from the rollback, which then neither waits for them nor recreates
 * them. Their `staleContentUid` names the old data that their node still has to delete. A replica
 * that has also missed an earlier rollback keeps its earlier UID.
 */
function leaveBehind(volume: Volume, shouldLeave: (replica: Replica) => boolean): Volume {
  const leavingUid = contentUidOf(volume)
  const replicas = volume.status.replicas.map((replica) =>
    shouldLeave(replica) ? { staleContentUid: leavingUid, ...replica } : replica,
  )

  return withStatus(volume, { replicas, rollback: { ...volume.status.rollback!, leavingUid } })
}

/**
 * Whether the rollback is waiting for this replica's deletion. A replica with `staleContentUid` has
 * been excluded from the rollback.
 */
function isEmptying({ phase, staleContentUid }: Replica): boolean {
  return phase === 'Deleting' && staleContentUid === undefined
}

/**
 * Throws FAILED_PRECONDITION unless the volume can be rolled back. Use of the volume by
 * `stoppingVm` is allowed, because the caller stops that VM first.
 */
export function refuseRollback(
  state: StateView,
  volume: Volume,
  snapshot: Snapshot,
  stoppingVm?: VirtualMachine,
): void {
  const { meta, status } = volume
  const refuse = (problem: string, ...details: string[]) =>
    refusePrecondition(
      `cannot roll back volume "${meta.name}" to snapshot "${snapshot.meta.name}": ${problem}`,
      ...details,
    )

  requireAvailable(state, volume, 'rollback', 'cannot be rolled back')
  if (snapshot.status.phase !== 'Ready') refuse(`the snapshot is ${snapshot.status.phase}`)

  // Nothing but `stoppingVm` may be using the volume, on its node or on the one that it just left.
  const usingNode = nodeUsingVolume(state, volume)
  const releasingNode = stoppingVm?.status.node || stoppingVm?.status.lastNode
  if (usingNode !== undefined && usingNode !== releasingNode) {
    refuse(`it is in use on ${usingNode}`, `detach it from ${usingNode} first`)
  }

  // A guest that is shutting down still has the disk open, and may be started again on it.
  const activeVm = [...state.nodeIndex.vmsOf(meta.name)]
    .filter((name) => name !== stoppingVm?.meta.name)
    .sort()
    .map((name) => state.virtualMachines.get(name)!)
    .find((other) => !isAtRest(state, other))
  if (activeVm) {
    const { name } = activeVm.meta
    refuse(`VM "${name}" uses it`, `stop the VM first: keelson vm stop ${name} --wait`)
  }

  // Every node has to delete its replica and create it again.
  const offline = status.replicas.find(
    ({ node, phase }) => phase !== 'Deleting' && !isOnline(state, node),
  )
  if (offline) refuse(`its replica on node ${offline.node} is offline`)

  // A pending deletion must finish first, except on an offline node, where it may never do so.
  const deleting = status.replicas.find(
    (replica) =>
      isDiskful(replica) && replica.phase === 'Deleting' && isOnline(state, replica.node),
  )
  if (deleting) refuse(`its replica on ${deleting.node} is still being deleted`, 'try again then')

  // At least one replica must have the snapshot in its own pool, as the source for the others.
  if (dataReplicas(volume).some((replica) => hasSnapshotCopy(snapshot, replica))) return

  const holder = snapshotCopies(snapshot)[0]?.node
  refuse(
    `the snapshot is on ${holder}, but not in the pool of any replica`,
    `transfer it first: keelson volume replica migrate ${meta.name} --node ${holder}`,
    'or restore it to a new volume',
  )
}

/** A node where the volume is attached, or where its replica is still DRBD Primary. */
export function nodeUsingVolume(state: StateView, { status }: Volume): string | undefined {
  const primary = status.replicas.find(
    // Ignore the last report of an offline replica that has already been given up.
    ({ node, phase, replication }) =>
      replication?.role === 'Primary' && (phase !== 'Deleting' || isOnline(state, node)),
  )

  return status.attachments?.[0]?.node ?? primary?.node
}

/**
 * Records that a node has deleted its replica, and starts the recreation after the last node.
 * Diskless clients and replicas in lost pools are not recreated.
 */
export function recordReplicaCleared(draft: Draft, volume: Volume, node: string): void {
  const replicas = volume.status.replicas.flatMap((replica) => {
    if (replica.node !== node) return replica
    return replica.role === 'Diskless' ? [] : blankReplica(replica)
  })

  const next = withStatus(volume, { replicas })
  draft.touchNode(node)
  putVolume(draft, recreateIfEmptied(draft, next))
}

/**
 * Moves a rollback from its first stage (delete the old replicas) to its second (recreate them from
 * the snapshot). Returns the volume unchanged while a node still has to delete its replica.
 */
export function recreateIfEmptied(draft: Draft, volume: Volume): Volume {
  const { replicas: oldReplicas, rollback } = volume.status
  if (oldReplicas.some(isEmptying)) return volume

  const { operation: operationName = '', snapshot = '' } = rollback ?? {}

  // The new data gets a new UID, so that an old replica cannot pass for a new one. Deriving it from
  // the previous UID makes it differ even if the same rollback starts over.
  const operation = requireFound(draft.get('operation', operationName), 'operation', operationName)
  const contentUid = derivedUid(startUidOf(operation), contentUidOf(volume))

  // `recordReplicaCleared` has reset the emptied replicas to Pending. Those that are still Deleting
  // were excluded from the rollback, and are not recreated.
  const emptied = oldReplicas.filter(({ phase }) => phase !== 'Deleting')
  const leftBehind = oldReplicas.filter(({ phase }) => phase === 'Deleting')

  // The lowest DRBD node ID is the source of the initial sync, so it must go to a snapshot holder.
  const replicas = [
    ...withSnapshotHoldersFirst(emptied, draft.get('snapshot', snapshot)),
    ...leftBehind,
  ]

  touchNodes(draft, volume)

  const recreated = withStatus(volume, {
    initialized: undefined,
    verification: undefined,
    discardingNode: undefined,
    contentUid,
    replicas,
  })

  // An unfinished backup restore marks the volume's data as partial. A rollback to a snapshot from
  // before that restore removes the mark.
  return withMarkAfterRollback(recreated, draft.get('snapshot', snapshot))
}

/** Resets a replica to Pending, keeping only its placement, role and DRBD numbers. */
function blankReplica({ drbdMinor, drbdNodeId, drbdPort, node, pool, role }: Replica): Replica {
  return {
    node,
    pool,
    role,
    phase: 'Pending',
    devicePath: '',
    kernelDevice: '',
    message: '',
    allocatedBytes: 0,
    sizeBytes: 0,
    ...(drbdNodeId !== undefined && { drbdNodeId }),
    ...(drbdMinor !== undefined && { drbdMinor }),
    ...(drbdPort !== undefined && { drbdPort }),
  }
}

/**
 * Finishes a rollback once all recreated data replicas are Ready. Returns the volume and the
 * success message, or undefined until then.
 */
function finishWhenRecreated(draft: Draft, volume: Volume): StepResult<Volume> {
  const replicas = dataReplicas(volume)
  if (replicas.length === 0 || !replicas.every(({ phase }) => phase === 'Ready')) return undefined

  touchNodes(draft, volume)

  const { snapshot } = volume.status.rollback ?? {}
  const next = withStatus(withActualSize(volume), { rollback: undefined })
  return [next, `rolled back to ${snapshot}`]
}
