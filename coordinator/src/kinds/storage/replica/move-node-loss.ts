/**
 * Decides whether a replica move continues, waits or ends when its source, its target or another
 * replica's node is lost.
 */

import { isDiskful, type Replica, type Volume } from '@keelson/shared/model'
import type { NodeLoss, Reaction } from '../../../operations/index.ts'
import { asRetired, type Draft, heldSource, withSourceBack } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { isComplete } from './completion.ts'
import {
  findSourceAndTarget,
  finishMove,
  keepSourceAndTarget,
  movesByReplication,
  successMessage,
  undoMove,
  withoutMove,
  withValidSide,
} from './move-ends.ts'
import { hasSynced } from './preconditions.ts'
import { retireReplica, waitToRetire, whyNotRemovable } from './removal.ts'
import { areCopiesSettled } from './snapshot-copies.ts'
import { findReplica } from './status.ts'
import { syncWait } from './waits.ts'

/**
 * Decides whether a move continues, waits or ends when a node is deleted or stays offline while the
 * data is being copied. That node can be the source, the target or another peer.
 */
export function onLossWhileCopying(draft: Draft, volume: Volume, loss: NodeLoss): Reaction<Volume> {
  const { cause, message, node } = loss
  const { fromNode, toNode, transfer } = volume.status.move!
  const movesOnlySnapshots = toNode === ''
  const isSenderOrReceiver = [fromNode, transfer?.source.node, transfer?.target.node].includes(node)

  // A move of snapshots alone does not need the volume's other nodes.
  if (movesOnlySnapshots && !isSenderOrReceiver) {
    return { action: 'continue', record: volume }
  }

  // A copy without DRBD (snapshots, or an unreplicated volume) needs both of its nodes.
  if (!movesByReplication(volume)) {
    return { action: 'fail', record: undoMove(draft, volume), message }
  }

  if (cause === 'deleted') return onDeletedWhileSyncing(draft, volume, loss)

  // The source is offline. `replaceOfflineSource` finishes the move as soon as that is safe.
  if (node === fromNode) return { action: 'wait' }

  return onOfflineWhileSyncing(draft, volume, loss)
}

/**
 * Handles the deletion of a node while DRBD syncs the target of a move. The move fails if the node
 * was its source or target, and continues otherwise.
 */
function onDeletedWhileSyncing(
  draft: Draft,
  volume: Volume,
  { message, node }: NodeLoss,
): Reaction<Volume> {
  const { source, target } = findSourceAndTarget(volume)

  // The target has to leave in the same step as a held source rejoins: DRBD 8.4 connects only two.
  const isHeld = heldSource(volume) !== undefined
  if (node === target.node && isHeld) {
    const undone = asRetired(withSourceBack(volume), target)
    const record = withoutMove(draft, withValidSide(draft, volume, undone))
    return { action: 'fail', record, message }
  }

  // A held source rejoins in place of another peer only if the target has no data to offer.
  const isSourceObsolete = isHeld && hasSynced(target)
  return node === source.node || node === target.node || isSourceObsolete
    ? { action: 'fail', record: withoutMove(draft, volume), message }
    : { action: 'continue', record: volume }
}

/**
 * Handles a node that stays offline while DRBD syncs the target of a move. The node is the target
 * itself or a bystander, which is a peer that is neither source nor target.
 */
function onOfflineWhileSyncing(draft: Draft, volume: Volume, loss: NodeLoss): Reaction<Volume> {
  const { message, node } = loss
  const { source, target } = findSourceAndTarget(volume)
  const lost = findReplica(volume, node)

  // An offline node that may still write can block the removal of the source. If it is a
  // diskless client, the target cannot take its place, so wait until it is fenced.
  const hasData = lost !== undefined && lost.role !== 'Diskless' && lost.phase !== 'Deleting'
  if (!hasData && whyNotRemovable(draft.state, volume, source)?.offlineWriter === node) {
    return { action: 'wait' }
  }

  // Wait until the offline replica can be given up safely.
  const wait = lost && waitToRetire(draft.state, volume, lost, { isNew: lost === target })
  if (wait) return { action: 'wait', wait }

  if (lost && lost !== target) return replaceLostPeer(draft, volume, lost, loss)

  // The stuck move would block healing, so undo it as soon as its target can be removed.
  if (whyNotRemovable(draft.state, volume, target, { isNew: true })) return { action: 'wait' }
  return { action: 'fail', record: undoMove(draft, volume), message }
}

/**
 * Gives up an offline replica that is neither the source nor the target of a move, once the target
 * has synced. If it was a data replica, the move fails in order to restore redundancy: the target
 * takes the place of the lost replica, and the source stays.
 */
function replaceLostPeer(
  draft: Draft,
  volume: Volume,
  lost: Replica,
  loss: NodeLoss,
): Reaction<Volume> {
  const { source, target } = findSourceAndTarget(volume)
  if (!isComplete(volume, target)) {
    return isOnline(draft.state, target.node)
      ? { action: 'wait', wait: syncWait(volume, target) }
      : { action: 'wait' }
  }

  // Only the transfer of its snapshots holds the source. Healing replaces the peer after the move.
  if (heldSource(volume)) return { action: 'wait' }

  const next = retireReplica(draft, volume, lost)
  // Only a diskless client was lost, so the move goes on.
  if (!isDiskful(lost)) return { action: 'continue', record: next }

  return {
    action: 'fail',
    record: keepSourceAndTarget(draft, next),
    message: `${loss.message}, so ${target.node} replaces its replica and the one on ${source.node} stays; move it again`,
  }
}

/**
 * Handles the loss of a node in a move's last stage, in which the data is on the target and the
 * source deletes its replica. If the node is only offline, the move succeeds without waiting for
 * that deletion, so that healing can start.
 */
export function onLossWhileDropping(
  draft: Draft,
  volume: Volume,
  { cause, message, node }: NodeLoss,
): Reaction<Volume> {
  const move = volume.status.move!

  // The data has moved, so only the deletion of the target fails the move. The caller removes the
  // deleted node's replica afterwards.
  if (cause === 'deleted') {
    const isTargetGone = node === move.toNode
    return isTargetGone
      ? { action: 'fail', record: withoutMove(draft, volume), message }
      : { action: 'continue', record: volume }
  }

  const haveSnapshotsMoved = areCopiesSettled(draft, volume, move)
  if (!haveSnapshotsMoved) return { action: 'wait' }

  const cleanup = node === move.fromNode ? `; ${node} removes its replica when it returns` : ''
  return {
    action: 'succeed',
    record: finishMove(draft, volume),
    message: successMessage(move) + cleanup,
  }
}
