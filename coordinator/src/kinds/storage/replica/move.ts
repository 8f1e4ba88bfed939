/**
 * The operation that moves a replica. `status.move` is set while it runs.
 *
 *   Copying    the target replica syncs, and does not count yet; can be cancelled
 *   Dropping   the source node deletes its replica
 *
 * Snapshots and unreplicated volumes are copied by a transfer (`transfer.ts`). A move without
 * `toNode` takes only snapshots off a node. Healing is a move whose source is offline.
 */

import {
  isDiskful,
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
import type { Draft, StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { refusePrecondition, refuseVolumeInUse } from '../../common/refuse.ts'
import { commandToVacate, describeAttachedUse, vmRequiringLocalReplica } from './busy.ts'
import { absencesCoveredBy, requireSpareVote } from './deciding-vote.ts'
import { isInFailedPool } from './failed-pools.ts'
import {
  findSourceAndTarget,
  keepSourceAndTarget,
  movesByReplication,
  retireSource,
  successMessage,
  undoMove,
  withoutMove,
} from './move-ends.ts'
import { onLossWhileCopying, onLossWhileDropping } from './move-node-loss.ts'
import { shouldReconnectSource } from './parked-source.ts'
import { dataReplicas, isComplete } from './preconditions.ts'
import { waitToRetire, whyNotRemovable } from './removal.ts'
import { copiedPercent } from './report.ts'
import {
  adoptCopies,
  areCopiesSettled,
  dropRedundantCopies,
  offlineMs,
  reserveCopies,
} from './snapshot-copies.ts'
import { isTransferred, transferFailure, transferProgress } from './transfer.ts'
import { isLongOffline, isNodeLost, isUsedOn } from './unreachable-node.ts'
import {
  findReplica,
  touchNodes,
  VOLUME_OPERATION_SUBJECT,
  volumeClaim,
  withStatus,
} from './volume-record.ts'
import { deletionWait, replicaWaits } from './waits.ts'

/** The state machine of a move. */
export const volumeMove: OperationType<Volume, 'Copying' | 'Dropping'> = {
  ...VOLUME_OPERATION_SUBJECT,
  kind: 'VolumeMove',
  stageOf({ status: { move, replicas } }) {
    if (move?.toNode === '') return move.transfer ? 'Copying' : 'Dropping'

    const hasSource = replicas.some(
      ({ node, phase }) => node === move?.fromNode && phase !== 'Deleting',
    )

    return hasSource ? 'Copying' : 'Dropping'
  },
  stages: {
    Copying: {
      Failed: failIfImpossible,
      Succeeded: replaceOfflineSource,
      Dropping: dropSource,
      Cancelled: cancelMove,
    },
    Dropping: { Succeeded: finishWhenDropped },
  },
  claims,
  waitingFor,
  onNodeLost: { Copying: onLossWhileCopying, Dropping: onLossWhileDropping },
  nodeTimeoutMs({ status }, node) {
    const { source, target } = status.move?.transfer ?? {}
    return node === source?.node || node === target?.node ? TRANSFER_TIMEOUT_MS : undefined
  },
  advance,
  percentOf(volume, state) {
    const { move, replicas } = volume.status
    const target = replicas.find(({ node }) => node === move?.toNode)
    const transferPercent = transferProgress(state, volume)?.percent
    if (transferPercent === undefined) return copiedPercent(target)

    const isSyncing = target?.replication !== undefined && target.phase !== 'Ready'
    return isSyncing ? Math.min(transferPercent, copiedPercent(target)) : transferPercent
  },
  whyNotCancellable: ({ meta, status }) =>
    `the replica of volume "${meta.name}" on ${status.move?.fromNode} is already being removed`,
}

function claims(volume: Volume, state: StateView): readonly Claim[] {
  const { fromNode, offline, toNode, transfer } = volume.status.move!
  const description =
    toNode === ''
      ? `its snapshots are moving off ${fromNode}`
      : `a replica is moving from ${fromNode} to ${toNode}`

  const snapshots = (transfer?.snapshotUids ?? []).map(
    (uid): Claim => ({
      subject: `snapshot/${state.nodeIndex.snapshotByUid(uid)}`,
      activity: 'reading',
      description: `it is being transferred to ${transfer?.target.node}`,
    }),
  )

  return [
    volumeClaim(volume, 'moving', description),
    ...(offline ? [volumeClaim(volume, 'moving-offline', description)] : []),
    ...snapshots,
  ]
}

function waitingFor(state: StateView, volume: Volume): readonly Wait[] {
  const { fromNode, transfer } = volume.status.move!
  const waits = replicaWaits(state, volume)
  const source = findReplica(volume, fromNode)
  if (volumeMove.stageOf(volume) === 'Dropping') {
    if (source?.phase === 'Deleting') return [deletionWait(source), ...waits]
    return [...waits, { reason: `${fromNode} to delete its snapshots`, node: fromNode }]
  }

  const transferPeers =
    transfer && !isTransferred(state, volume) ? [transfer.target, transfer.source] : []

  const transferWaits = transferPeers.map(
    ({ node }): Wait => ({
      reason: `the transfer from ${fromNode} to ${transfer?.target.node}`,
      node,
      expectedMs: copyTimeMs(volume.spec.sizeBytes),
    }),
  )
  if (!movesByReplication(volume)) return transferWaits

  const peerWaits = waits.filter(({ node }) => node !== fromNode)
  return [...transferWaits, ...peerWaits, ...sourceWaits(state, volume)]
}

/** The source matters only once the target is complete, or if it has the only data to sync from. */
function sourceWaits(state: StateView, volume: Volume): readonly Wait[] {
  const { source, target } = findSourceAndTarget(volume)
  const { node } = source
  if (!isOnline(state, node)) {
    const wait = waitToRetire(state, volume, source)
    if (wait) return [wait]
    return isComplete(volume, target) ? [{ reason: `node ${node}`, node }] : []
  }

  const vm = [...state.nodeIndex.vmsOf(volume.meta.name)]
    .sort()
    .find((name) => state.virtualMachines.get(name)?.status.node === node)
  if (!vm && !isUsedOn(volume, node)) {
    const remedy = whyNotRemovable(state, volume, source)?.remedy
    return [{ reason: `the replicas to catch up with ${node}`, node, ...(remedy && { remedy }) }]
  }

  const remedy = vm
    ? commandToVacate(state.virtualMachines.get(vm)!)
    : `keelson volume detach ${volume.meta.name} --node ${node}`

  return [{ reason: `the volume to be detached from ${node}`, node, remedy }]
}

/** Updates the next batch of snapshot copies, and records the move's progress message. */
function advance(draft: Draft, volume: Volume, operation: Operation): void {
  const { state } = draft
  const { move } = volume.status
  if (!move) return

  if (volumeMove.stageOf(volume) === 'Dropping') {
    adoptCopies(draft, volume, move)
    return dropRedundantCopies(draft, volume, move.fromNode)
  }

  if (transferFailure(draft, volume) === undefined) reserveCopies(draft, volume)

  // The source may never return, so keep the verified snapshot copies even if the move fails.
  if (offlineMs(draft, move.fromNode) >= TRANSFER_TIMEOUT_MS / 2) adoptCopies(draft, volume, move)

  const user = move.awaitsDetach ? blockingUser(state, volume) : undefined
  const message =
    transferProgress(state, volume)?.message ??
    (user && `copied; waiting for a detach, because the volume ${user.problem}`)
  if (message !== undefined) recordProgress(draft, operation.meta.name, { message })
}

/** The VM or attachment that still uses the source replica after the target is complete. */
function blockingUser(state: StateView, volume: Volume): ReturnType<typeof describeAttachedUse> {
  const { source, target } = findSourceAndTarget(volume)
  if (!isComplete(volume, target) || !isOnline(state, source.node)) return undefined
  return describeAttachedUse(state, volume, source.node)
}

/** A VM that requires the source as its local replica. */
function vmRequiringSource(state: StateView, volume: Volume): string | undefined {
  const { source } = findSourceAndTarget(volume)
  return isDiskful(source) ? vmRequiringLocalReplica(state, volume, source.node) : undefined
}

function failIfImpossible(draft: Draft, volume: Volume): StepResult<Volume> {
  const { state } = draft
  const { fromNode, toNode } = volume.status.move!
  const target = findReplica(volume, toNode)
  // Before 0.4.0, cancelling a concurrent replica add removed the target.
  if (toNode !== '' && (!target || target.phase === 'Deleting')) {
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
  if (target && whyNotRemovable(state, volume, target, { isNew: true })) return undefined

  return [undoMove(draft, volume), failure]
}

/** Whether the volume would have too few replicas without its healthy source. */
function isSourceNeeded(state: StateView, volume: Volume): boolean {
  const { source, target } = findSourceAndTarget(volume)
  const isHealthy = isDiskful(source) && source.phase === 'Ready' && isOnline(state, source.node)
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

  if (shouldReconnectSource(state, volume)) {
    return `${source.node} may have writes that the other replicas lack, so it stays; move it again`
  }

  // The target must stay if a VM requires it, or if its vote is needed for quorum.
  if (vmRequiringLocalReplica(state, volume, target.node) !== undefined) return undefined
  if (absencesCoveredBy(state, volume, target.node).length > 0) return undefined

  const user = !volume.status.move?.awaitsDetach && blockingUser(state, volume)
  if (user) return `the volume ${user.problem} now; ${user.remedy}`

  const vm = isSourceRedundant(state, volume) && vmRequiringSource(state, volume)
  return vm ? `VM "${vm}" now runs on ${source.node} and requires the local replica` : undefined
}

function dropSource(draft: Draft, volume: Volume): StepResult<Volume> {
  const { state } = draft
  if (!isTransferOver(draft, volume)) return undefined

  const mustKeepSource =
    movesByReplication(volume) &&
    (!isSourceRedundant(state, volume) || vmRequiringSource(state, volume))
  if (mustKeepSource) return undefined

  touchNodes(draft, volume)

  const { transfer: _, ...move } = volume.status.move!
  return [withStatus(move.toNode === '' ? volume : retireSource(draft, volume), { move })]
}

/**
 * A failed transfer undoes the move, unless the target has to stay. In that case the replica moves
 * alone, and the remaining snapshots stay on the source node.
 */
function isTransferOver(draft: Draft, volume: Volume): boolean {
  if (isTransferred(draft.state, volume)) return true
  return movesByReplication(volume) && transferFailure(draft, volume) !== undefined
}

/** Whether all other replicas are Ready and connected, and the source can be deleted safely. */
function isSourceRedundant(state: StateView, volume: Volume): boolean {
  const { source, target } = findSourceAndTarget(volume)
  if (isNodeLost(state, volume, source.node) || isUsedOn(volume, source.node)) return false

  const others = volume.status.replicas.filter((replica) => replica !== source)
  return (
    isComplete(volume, target) &&
    volumePhase(false, others) === 'Ready' &&
    !whyNotRemovable(state, volume, source)
  )
}

/** Finishes a move whose source node is lost, once the replicas of all live nodes are Ready. */
function replaceOfflineSource(draft: Draft, volume: Volume): StepResult<Volume> {
  const { stamp, state } = draft
  if (!movesByReplication(volume) || !isTransferOver(draft, volume)) return undefined

  const { source, target } = findSourceAndTarget(volume)
  const { discardingNode, replicas } = volume.status
  if (!isNodeLost(state, volume, source.node) || !isComplete(volume, target)) return undefined

  // A writer without quorum is suspended, and resumes if its node returns soon. A replica that has
  // been lost for longer than the source is the one to replace, which `onLossWhileCopying` does.
  const isLostLonger = ({ node }: Replica): boolean =>
    isNodeLost(state, volume, node) && offlineMs(draft, node) > offlineMs(draft, source.node)

  const awaitsReturn =
    (isUsedOn(volume, source.node) || dataReplicas(volume).some(isLostLonger)) &&
    discardingNode !== source.node &&
    !isLongOffline(state, source.node, stamp.now)

  const isSettled = ({ node, phase }: Replica): boolean =>
    phase === 'Ready' || phase === 'Deleting' || isNodeLost(state, volume, node)
  if (awaitsReturn || !replicas.every(isSettled) || whyNotRemovable(state, volume, source)) {
    return undefined
  }

  return [
    withoutMove(draft, retireSource(draft, volume)),
    `rebuilt on ${target.node}; ${source.node} removes its replica when it returns`,
  ]
}

function finishWhenDropped(draft: Draft, volume: Volume): StepResult<Volume> {
  const move = volume.status.move!
  const { source, target } = findSourceAndTarget(volume)
  if (move.toNode !== '' && source) {
    // A failed pool may never confirm the deletion, so its replica stays as a tombstone.
    const hasTransfer = move.offline || move.transferPool !== undefined
    if (hasTransfer || !isInFailedPool(draft.state, source)) return undefined

    return [
      withoutMove(draft, volume),
      `rebuilt on ${target.node}; ${source.node} removes its replica when its pool returns`,
    ]
  }

  if (move.offline && target.phase === 'Pending') return undefined
  if (!areCopiesSettled(draft, volume, move)) return undefined

  // Copies that a failed transfer left unfinished are deleted when the move ends.
  if (move.transferPool !== undefined) touchNodes(draft, volume)
  return [withStatus(volume, { move: undefined }), successMessage(move)]
}

function cancelMove(draft: Draft, volume: Volume): StepResult<Volume> {
  const { toNode } = volume.status.move!
  if (isUsedOn(volume, toNode)) refuseVolumeInUse(volume, `is used on ${toNode} already`)

  const vm = movesByReplication(volume) && vmRequiringLocalReplica(draft.state, volume, toNode)
  if (vm) {
    refusePrecondition(
      `VM "${vm}" runs on ${toNode} and requires the new local replica of volume "${volume.meta.name}"`,
    )
  }

  requireSpareVote(draft.state, volume, toNode)
  return [undoMove(draft, volume)]
}
