/**
 * The operation that moves a replica. `status.move` is set while it runs.
 *
 *   Copying    the target replica syncs, and does not count yet; can be cancelled
 *   Dropping   the source replica is retired, and then deleted
 *
 * DRBD 8.4 connects only two nodes, so its source is retired from the start (`makeRoomForTarget`),
 * and held until the target can replace it (`heldSource`).
 *
 * Snapshots and unreplicated volumes are copied by a transfer (`transfer.ts`). A move without
 * `toNode` takes only snapshots off a node. Healing is a move whose source is offline, and
 * `snapshot-repair.ts` starts one without any source, which has nothing to drop.
 */

import {
  isExpendable,
  isRetired,
  isSnapshotRepair,
  type Operation,
  type Replica,
  TRANSFER_TIMEOUT_MS,
  type Volume,
  volumePhase,
  wasProvisioned,
} from '@keelson/shared/model'
import {
  type Claim,
  copyTimeMs,
  type OperationType,
  recordProgress,
  type StepResult,
  type Wait,
} from '../../../operations/index.ts'
import { type Draft, dataReplicas, heldSource, type StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { refusePrecondition, refuseVolumeInUse } from '../../common/refuse.ts'
import { commandToVacate, describeAttachedUse, vmRequiringLocalReplica } from './busy.ts'
import { isComplete } from './completion.ts'
import { isInFailedPool } from './failed-pools.ts'
import {
  findSourceAndTarget,
  finishMove,
  keepSourceAndTarget,
  movesByReplication,
  retireSource,
  successMessage,
  undoMove,
  withoutMove,
} from './move-ends.ts'
import { onLossWhileCopying, onLossWhileDropping } from './move-node-loss.ts'
import { waitToRetire, whyNotRemovable } from './removal.ts'
import { copiedPercent } from './report.ts'
import {
  adoptCopies,
  areCopiesSettled,
  dropRedundantCopies,
  offlineMs,
  reserveCopies,
} from './snapshot-copies.ts'
import { finishRepair, restoreWaits } from './snapshot-repair.ts'
import { findSoleCopy } from './sole-copies.ts'
import { findReplica, withStatus } from './status.ts'
import { isTransferred, transferFailure, transferProgress } from './transfer.ts'
import { isLongOffline, isNodeLost, isUsedOn } from './unreachable-node.ts'
import { touchNodes, VOLUME_OPERATION_SUBJECT, volumeClaim } from './volume-record.ts'
import { deletionWait, replicaWaits } from './waits.ts'

/** The state machine of a move. */
export const volumeMove: OperationType<Volume, 'Copying' | 'Dropping'> = {
  ...VOLUME_OPERATION_SUBJECT,
  kind: 'VolumeMove',
  stageOf(volume) {
    const { move, replicas } = volume.status

    // A move of snapshots alone has no source replica, so its transfer shows the stage.
    if (move?.toNode === '') return move.transfer ? 'Copying' : 'Dropping'

    const hasSource = replicas.some(
      ({ node, phase }) => node === move?.fromNode && phase !== 'Deleting',
    )

    return hasSource || heldSource(volume) ? 'Copying' : 'Dropping'
  },
  stages: {
    Copying: {
      Failed: failIfImpossible,
      Succeeded: (draft, volume) =>
        isSnapshotRepair(volume.status.move)
          ? finishRepair(draft, volume)
          : replaceOfflineSource(draft, volume),
      Dropping: dropSource,
      Cancelled: cancelMove,
    },
    // The safety rule brings the source back if the other replicas fail before they are proven.
    Dropping: { Succeeded: finishWhenDropped, Copying: () => undefined },
  },
  claims,
  waitingFor,
  onNodeLost: { Copying: onLossWhileCopying, Dropping: onLossWhileDropping },
  // Only a repair yields. The request that it yields to may have stored a move of its own.
  onPreempted: (draft, volume) =>
    isSnapshotRepair(volume.status.move) ? withoutMove(draft, volume) : volume,
  nodeTimeoutMs({ status }, node) {
    const { source, target } = status.move?.transfer ?? {}
    const isSenderOrReceiver = node === source?.node || node === target?.node
    return isSenderOrReceiver ? TRANSFER_TIMEOUT_MS : undefined
  },
  advance,
  percentOf(volume, state) {
    const { move, replicas } = volume.status
    const target = replicas.find(({ node }) => node === move?.toNode)
    const transferPercent = transferProgress(state, volume)?.percent
    if (transferPercent === undefined) return copiedPercent(target)

    // If a DRBD sync runs beside the transfer, show whichever is further behind.
    const isSyncing = target?.replication !== undefined && target.phase !== 'Ready'
    return isSyncing ? Math.min(transferPercent, copiedPercent(target)) : transferPercent
  },
  whyNotCancellable: ({ meta, status: { move } }) =>
    `the replica of volume "${meta.name}" on ${move?.fromNode} is already being removed`,
}

/**
 * The objects that a move locks against conflicting requests: its volume, and each snapshot that it
 * transfers.
 */
function claims(volume: Volume, state: StateView): readonly Claim[] {
  const { fromNode, offline, toNode, transfer } = volume.status.move!
  const movesOnlySnapshots = toNode === ''
  const description = movesOnlySnapshots
    ? `its snapshots are moving off ${fromNode}`
    : `a replica is moving from ${fromNode} to ${toNode}`

  const snapshots = (transfer?.snapshotUids ?? []).map(
    (uid): Claim => ({
      subject: `snapshot/${state.nodeIndex.snapshotByUid(uid)}`,
      activity: 'reading',
      description: `it is being transferred to ${transfer?.target.node}`,
    }),
  )

  if (isSnapshotRepair(volume.status.move)) {
    // A user who deletes a snapshot ends the repair. Retention waits, or it would do so every time.
    const isScheduled = (uid: string): boolean => {
      const snapshot = state.snapshots.get(state.nodeIndex.snapshotByUid(uid) ?? '')
      return snapshot !== undefined && isExpendable(snapshot)
    }

    return [
      volumeClaim(volume, 'copying-snapshots', 'its snapshots are being copied'),
      ...snapshots.filter((_, index) => isScheduled(transfer!.snapshotUids[index]!)),
    ]
  }

  return [
    volumeClaim(volume, 'moving', description),
    ...(offline ? [volumeClaim(volume, 'moving-offline', description)] : []),
    ...snapshots,
  ]
}

/** Lists what a move is waiting for, with the most informative reason first. */
function waitingFor(state: StateView, volume: Volume): readonly Wait[] {
  const { fromNode } = volume.status.move!
  const waits = replicaWaits(state, volume)
  const source = findReplica(volume, fromNode)

  // The data has been copied, and the source node is cleaning up.
  if (volumeMove.stageOf(volume) === 'Dropping') {
    if (source?.phase === 'Deleting') return [deletionWait(volume, source), ...waits]
    return [...waits, { reason: `${fromNode} to delete its snapshots`, node: fromNode }]
  }

  const transferWaits = waitsForTransfer(state, volume)
  if (isSnapshotRepair(volume.status.move)) {
    return [...transferWaits, ...restoreWaits(state, volume)]
  }

  if (!movesByReplication(volume)) return transferWaits

  const peerWaits = waits.filter(({ node }) => node !== fromNode)
  return [...transferWaits, ...peerWaits, ...sourceWaits(state, volume)]
}

/**
 * The waits for a move's transfer, which copies snapshots or an unreplicated volume without DRBD.
 * The transfer needs both its nodes, so each gets an entry. Empty if nothing is left to transfer.
 */
function waitsForTransfer(state: StateView, volume: Volume): readonly Wait[] {
  const { transfer } = volume.status.move!
  if (!transfer || isTransferred(state, volume)) return []

  return [transfer.target, transfer.source].map(({ node }) => ({
    reason: `the transfer from ${transfer.source.node} to ${transfer.target.node}`,
    node,
    expectedMs: copyTimeMs(volume.spec.sizeBytes),
  }))
}

/**
 * What a move has to wait for before it can delete its source replica: the return of an offline
 * source node, the other replicas catching up, or a detach from the source node.
 */
function sourceWaits(state: StateView, volume: Volume): readonly Wait[] {
  const { source, target } = findSourceAndTarget(volume)
  const { node } = source
  if (isRetired(volume, source)) return findSoleCopy(volume, node) ? [soleCopyWait(volume)] : []

  if (!isOnline(state, node)) {
    const wait = waitToRetire(state, volume, source)
    if (wait) return [wait]

    // While the target syncs from other replicas, the offline source does not delay the move.
    return isComplete(volume, target) ? [{ reason: `node ${node}`, node }] : []
  }

  // The source node is online. A VM or an attachment there has to leave first.
  const vm = [...state.nodeIndex.vmsOf(volume.meta.name)]
    .sort()
    .find((name) => state.virtualMachines.get(name)?.status.node === node)
  if (!vm && !isUsedOn(volume, node)) return [waitToRemoveUnusedSource(state, volume, source)]

  const remedy = vm
    ? commandToVacate(state.virtualMachines.get(vm)!)
    : `keelson volume detach ${volume.meta.name} --node ${node}`

  return [{ reason: `the volume to be detached from ${node}`, node, remedy }]
}

function soleCopyWait(volume: Volume): Wait {
  const { fromNode: node, operation } = volume.status.move!
  const remedy = `keelson operation cancel ${operation}`
  return { reason: `the writes that only the retired replica on ${node} may have`, node, remedy }
}

/**
 * Describes what a move waits for before it deletes a source replica that nothing uses: the end of
 * a safety obstacle if there is one, or else the sync of the other replicas.
 */
function waitToRemoveUnusedSource(state: StateView, volume: Volume, source: Replica): Wait {
  const obstacle = whyNotRemovable(state, volume, source)
  if (!obstacle) {
    return { reason: `the replicas to catch up with ${source.node}`, node: source.node }
  }

  const { offlineWriter, problem, remedy } = obstacle
  return {
    reason: `the replica on ${source.node} to become removable: ${problem}`,
    node: offlineWriter ?? source.node,
    ...(remedy && { remedy }),
  }
}

/**
 * Does a move's work between its stage changes: updates the next batch of snapshot copies, and
 * records the progress message.
 */
function advance(draft: Draft, volume: Volume, operation: Operation): void {
  const { state } = draft
  const { move } = volume.status
  if (!move) return

  // Once the data has moved, make the target's snapshot copies permanent and delete the source's.
  if (volumeMove.stageOf(volume) === 'Dropping') {
    adoptCopies(draft, volume, move)
    return dropRedundantCopies(draft, volume, move.fromNode)
  }

  if (transferFailure(draft, volume) === undefined) reserveCopies(draft, volume)

  // A transfer that times out deletes its copies, but the offline source may never return. So
  // halfway to the timeout, make the copies that are already verified permanent.
  const isSourceAtRisk = offlineMs(draft, move.fromNode) >= TRANSFER_TIMEOUT_MS / 2

  // A repair can be interrupted at any time, so it keeps each copy at once.
  if (isSourceAtRisk || isSnapshotRepair(move)) adoptCopies(draft, volume, move)

  // Show the transfer's progress or, after the copy, the VM or attachment that still uses the
  // source.
  const sourceUse = move.awaitsDetach ? describeSourceUse(state, volume) : undefined
  const message =
    transferProgress(state, volume)?.message ??
    (sourceUse && `copied; waiting for a detach, because the volume ${sourceUse.problem}`)
  if (message !== undefined) recordProgress(draft, operation.meta.name, { message })
}

/**
 * Describes the VM or attachment that still uses the source replica. Undefined if there is none,
 * the target is still incomplete, or the source node is offline.
 */
function describeSourceUse(
  state: StateView,
  volume: Volume,
): ReturnType<typeof describeAttachedUse> {
  const { source, target } = findSourceAndTarget(volume)
  if (!isComplete(volume, target) || !isOnline(state, source.node)) return undefined
  return describeAttachedUse(state, volume, source.node)
}

/** A VM that requires the source as its local replica. */
function vmRequiringSource(state: StateView, volume: Volume): string | undefined {
  const { source } = findSourceAndTarget(volume)
  return vmRequiringLocalReplica(state, volume, source.node)
}

/**
 * Ends a move that can no longer succeed. Returns the updated volume and the failure message, or
 * undefined if the move continues.
 */
function failIfImpossible(draft: Draft, volume: Volume): StepResult<Volume> {
  const { state } = draft
  const { fromNode, toNode } = volume.status.move!
  const target = findReplica(volume, toNode)
  const movesOnlySnapshots = toNode === ''

  // Before 0.4.0, cancelling a concurrent replica add removed the target.
  const isTargetRemoved = !target || target.phase === 'Deleting'
  if (!movesOnlySnapshots && isTargetRemoved) {
    return [withoutMove(draft, volume), `the new replica on ${toNode} was removed`]
  }

  if (movesByReplication(volume) && isSourceNeeded(state, volume)) {
    return [
      keepSourceAndTarget(draft, volume),
      `${toNode} replaces a lost replica, so the one on ${fromNode} stays; move it again`,
    ]
  }

  const failure =
    transferFailure(draft, volume) ??
    (movesByReplication(volume) ? whyMoveMustBeUndone(state, volume) : undefined)
  if (failure === undefined) return undefined

  // Undoing the move deletes its target, so wait until that is safe.
  if (target && whyNotRemovable(state, volume, target, { isNew: true })) return undefined

  return [undoMove(draft, volume), failure]
}

/**
 * Whether a move must keep its healthy source although the target has synced. That happens if
 * another replica was lost meanwhile, so that deleting the source would leave too few.
 */
function isSourceNeeded(state: StateView, volume: Volume): boolean {
  const { source, target } = findSourceAndTarget(volume)
  const isHealthy = source.phase === 'Ready' && isOnline(state, source.node)
  return (
    isHealthy && isComplete(volume, target) && dataReplicas(volume).length <= volume.spec.replicas
  )
}

/** Why to undo a move: its target cannot be created, or its source is now needed or in use. */
function whyMoveMustBeUndone(state: StateView, volume: Volume): string | undefined {
  const { source, target } = findSourceAndTarget(volume)
  if (target.phase === 'Failed' && !wasProvisioned(target)) {
    return `${target.node}: ${target.message}`
  }

  const { followsVm = '' } = volume.status.move!
  const followed = state.virtualMachines.get(followsVm)?.status
  if (followed?.node === source.node && followed.targetNode !== target.node) {
    return `VM "${followsVm}" no longer migrates to ${target.node}`
  }

  // The target must stay if a VM requires it.
  if (vmRequiringLocalReplica(state, volume, target.node) !== undefined) return undefined

  return whySourceNowInUse(state, volume, source)
}

/**
 * Describes an attachment or VM that came to the source node after a move began, and now keeps the
 * source replica from being deleted. Undefined if there is none.
 */
function whySourceNowInUse(state: StateView, volume: Volume, source: Replica): string | undefined {
  // A move that began with the source attached waits for the detach instead of failing.
  const wasAttachedAtStart = volume.status.move?.awaitsDetach
  const use = wasAttachedAtStart ? undefined : describeSourceUse(state, volume)
  if (use) return `the volume ${use.problem} now; ${use.remedy}`

  // A VM matters only once nothing else prevents the deletion.
  if (!isSourceRedundant(state, volume)) return undefined

  const vm = vmRequiringSource(state, volume)
  return vm ? `VM "${vm}" now runs on ${source.node} and requires the local replica` : undefined
}

/**
 * Ends the copy stage of a move by marking the source replica for deletion. Returns the volume to
 * store, or undefined while data is still being copied or the source is still needed.
 */
function dropSource(draft: Draft, volume: Volume): StepResult<Volume> {
  const { state } = draft
  if (isSnapshotRepair(volume.status.move) || !isTransferOver(draft, volume)) return undefined

  // The copying is over, so remove the agents' transfer order from the move.
  const { transfer: _, ...move } = volume.status.move!
  const copied = withStatus(volume, { move })

  const hasSource = move.toNode !== '' && !heldSource(volume)
  const isSourceKept =
    hasSource &&
    movesByReplication(volume) &&
    (!isSourceRedundant(state, volume) || vmRequiringSource(state, volume))
  if (isSourceKept || heldSource(copied)) return undefined

  touchNodes(draft, volume)
  return [hasSource ? withStatus(retireSource(draft, volume), { move }) : copied]
}

/**
 * Whether a move no longer has to wait for its transfer, which copies snapshots and unreplicated
 * volumes without DRBD.
 */
function isTransferOver(draft: Draft, volume: Volume): boolean {
  if (isTransferred(draft.state, volume)) return true

  // A failed transfer normally undoes the move before this is called. If the new DRBD replica has
  // to stay, though, the move goes on, and the remaining snapshots stay on the source node.
  return movesByReplication(volume) && transferFailure(draft, volume) !== undefined
}

/** Whether all other replicas are Ready and connected, and the source can be deleted safely. */
function isSourceRedundant(state: StateView, volume: Volume): boolean {
  const { source, target } = findSourceAndTarget(volume)
  if (isNodeLost(state, volume, source.node) || isUsedOn(volume, source.node)) return false

  const others = volume.status.replicas.filter((replica) => replica !== source)
  const isVolumeDeleting = false
  return (
    isComplete(volume, target) &&
    volumePhase(isVolumeDeleting, others) === 'Ready' &&
    !whyNotRemovable(state, volume, source)
  )
}

/**
 * Finishes a move whose source node is lost, once the replicas of all live nodes are Ready. Returns
 * the volume and the success message, or undefined if the move cannot finish yet.
 */
function replaceOfflineSource(draft: Draft, volume: Volume): StepResult<Volume> {
  const { state } = draft
  if (!movesByReplication(volume) || !isTransferOver(draft, volume)) return undefined

  if (heldSource(volume)) return undefined

  const { source, target } = findSourceAndTarget(volume)
  if (!isNodeLost(state, volume, source.node) || !isComplete(volume, target)) return undefined

  if (shouldAwaitLostSource(draft, volume, source)) return undefined

  const isSettled = ({ node, phase }: Replica): boolean =>
    phase === 'Ready' || phase === 'Deleting' || isNodeLost(state, volume, node)
  if (!volume.status.replicas.every(isSettled)) return undefined
  if (whyNotRemovable(state, volume, source)) return undefined

  return [
    finishMove(draft, retireSource(draft, volume)),
    `rebuilt on ${target.node}; ${source.node} removes its replica when it returns`,
  ]
}

/** Whether a move should give its lost source node more time to return before replacing it. */
function shouldAwaitLostSource(draft: Draft, volume: Volume, source: Replica): boolean {
  const { stamp, state } = draft
  const isDataDiscarded = volume.status.discardingNode === source.node
  const isHealingDelayOver = isLongOffline(state, source.node, stamp.now)
  if (isDataDiscarded || isHealingDelayOver) return false

  // I/O on the source is only suspended without quorum, and can resume if the node returns.
  if (isUsedOn(volume, source.node)) return true

  // If another replica has been lost for longer, `onLossWhileCopying` replaces that one instead.
  const isLostLonger = ({ node }: Replica): boolean =>
    isNodeLost(state, volume, node) && offlineMs(draft, node) > offlineMs(draft, source.node)

  return dataReplicas(volume).some(isLostLonger)
}

/**
 * Finishes a move once the source node has deleted its replica and its snapshot copies. Returns the
 * volume and the success message, or undefined until then.
 */
function finishWhenDropped(draft: Draft, volume: Volume): StepResult<Volume> {
  const move = volume.status.move!
  const { source, target } = findSourceAndTarget(volume)
  const movesOnlySnapshots = move.toNode === ''

  // `transferPool` is set if the move had a transfer, and stays set after that has ended.
  const copiedWithoutDrbd = move.offline || move.transferPool !== undefined

  if (!movesOnlySnapshots && source) {
    // The source replica still exists, so wait for its deletion. A lost node or a failed pool may
    // never confirm that. A pure DRBD move then ends anyway, and the replica stays as Deleting.
    const isLost = isNodeLost(draft.state, volume, source.node) && !isRetired(volume, source)
    if (copiedWithoutDrbd || !(isLost || isInFailedPool(draft.state, source))) return undefined

    const when = isLost ? 'it returns' : 'its pool returns'
    return [
      finishMove(draft, volume),
      `rebuilt on ${target.node}; ${source.node} removes its replica when ${when}`,
    ]
  }

  // The target of an offline move is kept Pending during the copy, and has to report once more.
  const awaitsTargetReady = move.offline && target.phase === 'Pending'
  if (awaitsTargetReady) return undefined

  const haveSnapshotsMoved = areCopiesSettled(draft, volume, move)
  if (!haveSnapshotsMoved) return undefined

  return [finishMove(draft, volume), successMessage(move)]
}

/**
 * Cancels a move by removing its target replica, and returns the volume to store. Raises
 * FAILED_PRECONDITION if an attachment, a VM or the volume's data already depends on the target.
 */
function cancelMove(draft: Draft, volume: Volume): StepResult<Volume> {
  const { toNode } = volume.status.move!
  if (isUsedOn(volume, toNode)) refuseVolumeInUse(volume, `is used on ${toNode} already`)

  const vm = movesByReplication(volume) && vmRequiringLocalReplica(draft.state, volume, toNode)
  if (vm) {
    refusePrecondition(
      `VM "${vm}" runs on ${toNode} and requires the new local replica of volume "${volume.meta.name}"`,
    )
  }

  return [undoMove(draft, volume)]
}
