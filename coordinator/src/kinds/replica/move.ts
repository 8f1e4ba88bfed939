/**
 * A replica moves: it is added in the new place, made equal there, and only then dropped in the old
 * one. Until the drop everything can be taken back; at no time is there one copy less. Where the
 * old host is gone, its replica stays as a note for it: it is to drop it when it comes back.
 *
 * Snapshots and unreplicated volumes are copied by a transfer (`transfer.ts`) before the drop. A
 * move without `toNode` takes only snapshots off a node.
 *
 * `status.move` is there as long as the operation runs.
 */
import {
  isDiskful,
  type Operation,
  type Replica,
  TRANSFER_TIMEOUT_MS,
  type Volume,
  volumePhase,
  wasMade,
} from '@keelson/shared/model'
import {
  endOperation,
  type OperationType,
  runningOperation,
  type StepResult,
} from '../../operations/index.ts'
import { type Draft, parkedNode, type StateView } from '../../state/index.ts'
import { isOnline } from '../common/lookup.ts'
import { forbid, inUse } from '../common/refuse.ts'
import { attachedUser, machineBesideIt } from './busy.ts'
import { copiedPercent } from './report.ts'
import { isGoneForLong, isHostLost, isUsedOn, mayStillWrite } from './silent-host.ts'
import {
  adoptCopies,
  areCopiesSettled,
  dropRedundantCopies,
  offlineMs,
  reserveCopies,
} from './snapshot-copies.ts'
import { isSuperseded } from './stable.ts'
import { isTransferred, transferFailure, transferProgress } from './transfer.ts'
import { ON_VOLUME, touchHosts, withLeaving, withoutAttachment, withStatus } from './volume.ts'

/** The new replica is made equal, and the volume counts without it; then the old one is dropped. */
export const volumeMove: OperationType<Volume, 'Copying' | 'Dropping'> = {
  ...ON_VOLUME,
  kind: 'VolumeMove',
  stageOf({ status: { move, replicas } }) {
    if (move?.toNode === '') return move.transfer ? 'Copying' : 'Dropping'
    const isKept = replicas.some(
      ({ node, phase }) => node === move?.fromNode && phase !== 'Deleting',
    )
    return isKept ? 'Copying' : 'Dropping'
  },
  stages: {
    Copying: { Failed: hasFailed, Succeeded: isReplaced, Dropping: isEqual, Cancelled: takeBack },
    Dropping: { Succeeded: hasLetGo },
  },
  advance,
  percentOf(volume, state) {
    const { move, replicas } = volume.status
    const joined = replicas.find(({ node }) => node === move?.toNode)
    const transferred = transferProgress(state, volume)?.percent
    if (transferred === undefined) return copiedPercent(joined)
    const isSyncing = joined?.replication !== undefined && joined.phase !== 'Ready'
    return isSyncing ? Math.min(transferred, copiedPercent(joined)) : transferred
  },
  needs: ({ status: { move } }, node) => move?.fromNode === node || move?.toNode === node,
  whyNotCancellable: ({ meta, status }) =>
    `the replica of volume "${meta.name}" on ${status.move?.fromNode} is already being removed`,
}

/** Updates the next batch of snapshots, and says what the move is waiting for. */
function advance(draft: Draft, volume: Volume, operation: Operation): void {
  const { state } = draft
  const { move } = volume.status
  if (!move) return
  if (volumeMove.stageOf(volume) === 'Dropping') {
    adoptCopies(draft, volume, move)
    return dropRedundantCopies(draft, volume, move.fromNode)
  }
  if (transferFailure(draft, volume) === undefined) reserveCopies(draft, volume)
  // The source may never return, so what has arrived must survive the failure of the move.
  if (offlineMs(draft, move.fromNode) >= TRANSFER_TIMEOUT_MS / 2) adoptCopies(draft, volume, move)
  const user = move.awaitsDetach ? blockingUser(state, volume) : undefined
  const message =
    transferProgress(state, volume)?.message ??
    (user && `copied; waiting for a detach, because the volume ${user.problem}`)
  if (message !== undefined && message !== operation.message)
    draft.put('operation', operation.meta.name, { ...operation, message })
}

/** Whether DRBD has a part in the move. */
function movesByReplication({ status: { move } }: Volume): boolean {
  return move?.toNode !== '' && !move?.offline
}

/** The user of the old replica, once the new one is complete. */
function blockingUser(state: StateView, volume: Volume) {
  const { joined, leaving } = endsOf(volume)
  if (!isMade(volume, joined) || !isOnline(state, leaving.node)) return undefined
  return attachedUser(state, volume, leaving.node)
}

function hasFailed(draft: Draft, volume: Volume): StepResult<Volume> {
  const why = transferFailure(draft, volume)
  if (why === undefined) return movesByReplication(volume) ? isPointless(draft, volume) : undefined
  const { toNode = '' } = volume.status.move ?? {}
  return isUsedOn(volume, toNode) ? undefined : [withoutJoined(draft, volume), why]
}

/** While there are both. */
function endsOf({ status: { move, replicas } }: Volume) {
  const on = (name = '') => replicas.find(({ node }) => node === name)!
  return { joined: on(move?.toNode), leaving: on(move?.fromNode) }
}

/** The new replica cannot be made, or the old one has been put to use meanwhile. */
function isPointless(draft: Draft, volume: Volume): StepResult<Volume> {
  const { joined, leaving } = endsOf(volume)
  if (isUsedOn(volume, joined.node)) return undefined
  if (joined.phase === 'Failed' && !wasMade(joined))
    return [withoutJoined(draft, volume), `${joined.node}: ${joined.message}`]
  const user = !volume.status.move?.awaitsDetach && blockingUser(draft.state, volume)
  if (user && machineBesideIt(draft.state, volume, joined.node) === undefined)
    return [withoutJoined(draft, volume), `the volume ${user.problem} now; ${user.remedy}`]
  const needing = isDispensable(draft, volume) && machineNeeding(draft.state, volume)
  if (!needing || machineBesideIt(draft.state, volume, joined.node) !== undefined) return undefined
  const why = `VM "${needing}" now runs on ${leaving.node} and requires the local replica`
  return [withoutJoined(draft, volume), why]
}

/** So that a copy is never dropped while another is missing, all that stay are Ready as well. */
function isEqual(draft: Draft, volume: Volume): StepResult<Volume> {
  const { state } = draft
  if (!isTransferOver(draft, volume)) return undefined
  if (
    movesByReplication(volume) &&
    (!isDispensable(draft, volume) || machineNeeding(state, volume))
  )
    return undefined
  touchHosts(draft, volume)
  const { transfer: _, ...move } = volume.status.move!
  return [withStatus(move.toNode === '' ? volume : withoutSource(volume), { move })]
}

/**
 * A failed transfer undoes the move, unless the new replica is in use already. In that case the
 * replica moves alone, and the remaining snapshots stay on the source node.
 */
function isTransferOver(draft: Draft, volume: Volume): boolean {
  if (isTransferred(draft.state, volume)) return true
  return movesByReplication(volume) && transferFailure(draft, volume) !== undefined
}

/** Drops the old replica. A target outside the volume's list of nodes replaces the source there. */
function withoutSource(volume: Volume): Volume {
  const { joined, leaving } = endsOf(volume)
  const { meta, spec } = volume
  const next = withLeaving(volume, (one) => one === leaving)
  if (!spec.nodes.includes(leaving.node) || spec.nodes.includes(joined.node)) return next
  const nodes = spec.nodes.map((node) => (node === leaving.node ? joined.node : node)).sort()
  return { ...next, meta: { ...meta, generation: meta.generation + 1 }, spec: { ...spec, nodes } }
}

/** Whether the volume can do without the old replica, whose host is there to drop it. */
function isDispensable({ state }: Draft, volume: Volume): boolean {
  const { joined, leaving } = endsOf(volume)
  if (isHostLost(state, volume, leaving.node) || isUsedOn(volume, leaving.node)) return false
  if (!isMade(volume, joined)) return false
  // Connected and Ready: nobody may have gone on without the others.
  const kept = volume.status.replicas.filter((replica) => replica !== leaving)
  // Those that stay may be equal with each other, and lack what was written here without them.
  return volumePhase(false, kept) === 'Ready' && isSuperseded(state, volume, leaving)
}

function isMade({ spec }: Volume, joined: Replica): boolean {
  return joined.phase === 'Ready' && (!isDiskful(joined) || joined.sizeBytes >= spec.sizeBytes)
}

/** A machine that must run beside the data that leaves. */
function machineNeeding(state: StateView, volume: Volume): string | undefined {
  const { leaving } = endsOf(volume)
  return isDiskful(leaving) ? machineBesideIt(state, volume, leaving.node) : undefined
}

/**
 * The old host is gone and need not come back. Others may be gone as well: whoever is there has to
 * be Ready.
 */
function isReplaced(draft: Draft, volume: Volume, operation: Operation): StepResult<Volume> {
  const { state } = draft
  if (!movesByReplication(volume) || !isTransferOver(draft, volume)) return undefined
  const { joined, leaving } = endsOf(volume)
  const { node: from } = leaving
  if (!isHostLost(state, volume, from) || !isMade(volume, joined)) return undefined
  if (!isGivenUp(draft, volume, leaving)) {
    tellWaiting(draft, operation, volume)
    return undefined
  }
  const isSettled = ({ node, phase }: Replica) =>
    node === from || phase === 'Ready' || phase === 'Deleting' || isHostLost(state, volume, node)
  if (!volume.status.replicas.every(isSettled)) return undefined
  touchHosts(draft, volume)
  const next = withoutAttachment(withoutSource(volume), from)
  return [
    withStatus(next, { move: undefined }),
    `rebuilt on ${joined.node}; ${from} removes its replica when it returns`,
  ]
}

/**
 * Whether a lost host need not come back. Who used the volume there is held back without a
 * majority, and goes on if the host is back soon.
 */
function isGivenUp({ stamp, state }: Draft, volume: Volume, leaving: Replica): boolean {
  const { node } = leaving
  if (!isSuperseded(state, volume, leaving)) return false
  if (volume.status.discardingNode === node) return true
  if (isDiskful(leaving) && mayStillWrite(state, volume, node)) return false
  return !isUsedOn(volume, node) || isGoneForLong(state, node, stamp.now)
}

/** Says what the move waits for, and how to go on without it. */
function tellWaiting({ put, state }: Draft, operation: Operation, volume: Volume): void {
  const { joined, leaving } = endsOf(volume)
  const { node } = leaving
  const isSafe = isSuperseded(state, volume, leaving)
  const why = isSafe ? 'may still write its replica' : `has changes that ${joined.node} lacks`
  const remedy = `if it never comes back: keelson node delete ${node} --lost`
  const message = `waiting for ${node}, which is offline and ${why}; ${remedy}`
  if (operation.message !== message)
    put('operation', operation.meta.name, { ...operation, message })
}

function hasLetGo(draft: Draft, volume: Volume): StepResult<Volume> {
  const move = volume.status.move!
  const { fromNode, offline, toNode } = move
  const { joined, leaving } = endsOf(volume)
  if (toNode !== '' && leaving) return undefined
  if (offline && joined.phase === 'Pending') return undefined
  if (!areCopiesSettled(draft, volume, move)) return undefined
  // Copies that a failed transfer left unfinished are deleted when the move ends.
  if (move.transferPool !== undefined) touchHosts(draft, volume)
  const message =
    toNode === '' ? `moved the snapshots off ${fromNode}` : `moved from ${fromNode} to ${toNode}`
  return [withStatus(volume, { move: undefined }), message]
}

/** FAILED_PRECONDITION once the new replica, or what runs beside it, is in use. */
function takeBack(draft: Draft, volume: Volume): StepResult<Volume> {
  if (!movesByReplication(volume)) return [withoutJoined(draft, volume)]
  const { node } = endsOf(volume).joined
  if (isUsedOn(volume, node)) inUse(volume, `is used on ${node} already`)
  const needing = machineBesideIt(draft.state, volume, node)
  if (needing === undefined) return [withoutJoined(draft, volume)]
  forbid(
    `VM "${needing}" runs on ${node} and requires the new local replica of volume "${volume.meta.name}"`,
  )
}

/** Ends a move whose new host is gone; the volume as it is while it is used there. */
export function giveUp(draft: Draft, volume: Volume, why: string): Volume {
  const operation = runningOperation(draft, 'VolumeMove', `volume/${volume.meta.name}`)
  if (!operation || isUsedOn(volume, endsOf(volume).joined.node)) return volume
  endOperation(draft, operation, 'Failed', why)
  return withoutJoined(draft, volume)
}

/**
 * What was kept aside meanwhile is old. It counts again once its host is in touch with the others,
 * like one that gives up its changes, though it has none.
 */
function withoutJoined(draft: Draft, volume: Volume): Volume {
  const { move, discardingNode } = volume.status
  touchHosts(draft, volume)
  return withStatus(
    withLeaving(volume, ({ node }) => node === move?.toNode),
    { move: undefined, discardingNode: parkedNode(draft.state, volume) ?? discardingNode },
  )
}
