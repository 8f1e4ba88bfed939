/**
 * Starts moving a volume's replica or snapshots to another node. `move.ts` has the later stages.
 */

import { isCode, KeelsonError } from '@keelson/shared/errors'
import {
  isDiskful,
  type PlacementReport,
  plural,
  type Replica,
  type ReplicaMove,
  type Snapshot,
  type Volume,
} from '@keelson/shared/model'
import { preemptOperations, startOperation } from '../../../operations/index.ts'
import { demandOfVolume, summaryReport, volumeWarnings } from '../../../placement/index.ts'
import { createDraft, type Draft, dataReplicas, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findVolume, isOnline } from '../../common/lookup.ts'
import { refusalOf, refuseVolumeInUse } from '../../common/refuse.ts'
import { recordPlacementWarnings } from '../../common/warn.ts'
import {
  describeReplicaLocations,
  newReplica,
  type PoolLocation,
  requireSnapshotCapacity,
  withNewDataReplica,
} from './allocation.ts'
import { describeAttachedUse } from './busy.ts'
import { warnOfLostEncryption } from './encryption.ts'
import { findMovableReplica } from './move-source.ts'
import { type MoveRequest, placeMovedReplica, type TargetNeeds } from './move-target.ts'
import { moveHeldVms, requireOfflineMove, vmNeeds } from './offline-move.ts'
import { requireCurrentReplica } from './proof.ts'
import { isInFailingPool, reserveCopies, snapshotsOn } from './snapshot-copies.ts'
import {
  planSnapshotDelivery,
  provisionedBytes,
  type SnapshotDelivery,
  totalDataBytes,
} from './snapshot-target.ts'
import { withStatus } from './status.ts'
import { snapshotsToTransfer, targetProblem, withTransfer } from './transfer.ts'
import { putVolume, requireAvailable, touchNodes, volumeSubject } from './volume-record.ts'

/** A move that has started. */
export interface StartedMove {
  readonly operation: string
  readonly report: PlacementReport
}

/** Starts to move one replica; the operation ends when the old node has deleted it. */
export function decideMoveReplica(state: StateView, command: CommandOf<'MoveReplica'>): Decision {
  const draft = createDraft(state, command.stamp)
  const started = moveReplica(draft, { ...command, isTargetNamed: command.toNode !== '' })
  return draft.decision({ name: command.volume, ...started })
}

/**
 * Starts to move a replica, and ends the operations that have to yield to a move. Any error is
 * raised before the draft is changed, so a caller can catch it and continue with the same draft.
 */
export function moveReplica(draft: Draft, request: MoveRequest): StartedMove {
  const { fromNode } = request
  const volume = findVolume(draft.state, request.volume)
  requireAvailable(draft.state, volume, 'move-replica', `cannot move the replica on ${fromNode}`)

  const started = startMove(draft, volume, request)
  preemptOperations(
    draft,
    volumeSubject(volume),
    'move-replica',
    `a move of the replica on ${fromNode}`,
  )

  return started
}

/**
 * Checks what the volume has on the source node, and starts the matching move: of the replica with
 * its snapshots, of the replica alone, or of snapshots alone.
 */
function startMove(draft: Draft, volume: Volume, request: MoveRequest): StartedMove {
  const { state } = draft
  const { fromNode, isTargetNamed = false } = request
  if (hasOnlySnapshotsOn(state, volume, fromNode)) return moveSnapshots(draft, volume, request)

  const leaving = findMovableReplica(state, volume, fromNode, request.followsVm)

  // A replica without DRBD can be copied only while the volume is not in use.
  if (leaving.drbdNodeId === undefined) requireOfflineMove(state, volume, leaving, isTargetNamed)

  // The replica of an offline node is replaced from its peers. Its snapshots wait for its return.
  if (!isOnline(state, fromNode)) return beginMove(draft, volume, leaving, request)

  const attachedUse = describeAttachedUse(state, volume, fromNode)
  if (attachedUse && request.requireDetached) {
    refuseVolumeInUse(volume, attachedUse.problem, `fix: ${attachedUse.remedy}`)
  }

  // On a failing disk, the volume's data must not wait for snapshots. Healing copies them later.
  const indispensable = snapshotsToTransfer(state, volume, fromNode, /* isMinimal */ true)
  if (request.leaveSnapshots || isInFailingPool(state, leaving)) {
    return beginMove(draft, volume, leaving, request, indispensable)
  }

  const snapshots = snapshotsToTransfer(state, volume, fromNode)
  try {
    return beginMove(draft, volume, leaving, request, snapshots)
  } catch (error) {
    if (snapshots.length === indispensable.length || !isCode(error, 'RESOURCE_EXHAUSTED')) {
      throw error
    }

    // If the snapshots are not the obstacle, this raises the error without them.
    beginMove(createDraft(state, draft.stamp), volume, leaving, request, indispensable)
    throw withoutSnapshotsHint(KeelsonError.from(error), volume, fromNode, snapshots)
  }
}

/** Adds to a placement error that the replica would fit without its snapshots. */
function withoutSnapshotsHint(
  { code, details, message, reason, report }: KeelsonError,
  { meta: { name } }: Volume,
  fromNode: string,
  snapshots: readonly Snapshot[],
): KeelsonError {
  const hint = `fix: delete snapshots, or move without them: keelson volume replica migrate ${name} --node ${fromNode} --leave-snapshots`
  return new KeelsonError(
    code,
    `volume "${name}" cannot move with its ${plural(snapshots.length, 'snapshot')}: ${message}`,
    { details: [...details, hint], report, ...(reason && { reason }) },
  )
}

/** Whether a node has snapshots of a volume but no replica to move, as after healing. */
export function hasOnlySnapshotsOn(state: StateView, volume: Volume, node: string): boolean {
  const hasReplica = volume.status.replicas.some(
    (replica) =>
      replica.node === node && replica.role !== 'Diskless' && replica.phase !== 'Deleting',
  )

  return !hasReplica && snapshotsOn(state, volume, node).length > 0
}

/**
 * Chooses the target for the `leaving` replica, and starts the operation that moves it and the
 * given snapshots. The caller must have checked that the replica can move. Any error is raised
 * before the draft is changed.
 */
export function beginMove(
  draft: Draft,
  volume: Volume,
  leaving: Replica,
  request: MoveRequest,
  snapshots: readonly Snapshot[] = [],
): StartedMove {
  const { state } = draft
  const { fromNode } = request
  const subject = `volume/${volume.meta.name}`

  // A volume without DRBD moves offline: the agents copy it while it is not in use.
  const offline = leaving.drbdNodeId === undefined
  if (!offline) requireCurrentReplica(state, volume)

  const needs = targetNeeds(state, volume, leaving, snapshots)
  const volumeToPlace = withTargetAllowed(volume, request)
  const { place, report } = placeMovedReplica(state, volumeToPlace, leaving, { ...request, needs })

  // Placement has assumed a thin pool. In a thick one, each snapshot takes its full size.
  if (snapshots.length > 0) {
    const snapshotBytes = provisionedBytes(snapshots, /* isThin */ false)
    requireSnapshotCapacity(state, place, volume.spec.sizeBytes + snapshotBytes)
  }

  // Record the move, with the target appended to the replicas.
  const replicas = withTargetReplica(state, volume, leaving, place, request.leaveSnapshots)
  const message = `moving the replica on ${describeReplicaLocations([leaving])} to ${describeReplicaLocations(replicas.slice(-1))}`
  const operation = startOperation(draft, 'VolumeMove', subject, message)

  // If the volume is in use on the source node, the move copies now and finishes after the detach.
  const { followsVm } = request
  const awaitsDetach = isOnline(state, fromNode) && !!describeAttachedUse(state, volume, fromNode)
  const move: ReplicaMove = {
    fromNode,
    toNode: place.node,
    operation,
    ...(offline && { offline }),
    ...(awaitsDetach && { awaitsDetach }),
    ...(followsVm && { awaitsDetach: true, followsVm }),
  }

  const moving = withStatus(volume, { replicas })
  putMove(draft, moving, withDelivery(state, volume, move, { snapshots, target: place }))

  // Stopped VMs follow their unreplicated disk to its new node.
  if (offline) moveHeldVms(draft, volume, place.node)

  // Warn about weaknesses of the placement that the volume will have after the move.
  const nodes = replicas
    .filter((replica) => isDiskful(replica) && replica !== leaving)
    .map(({ node }) => node)

  const demand = demandOfVolume(volumeToPlace)
  const warnings = volumeWarnings(state, volume.meta.name, demand, nodes)
  const annotatedReport = warnOfLostEncryption(draft, volume, place, report)
  return { operation, report: recordPlacementWarnings(draft, subject, annotatedReport, warnings) }
}

/**
 * Starts to remove a volume's snapshots from a node that keeps no replica of it. Those that a
 * replica lacks are first transferred to it, on `toNode` unless that is empty.
 */
export function moveSnapshots(
  draft: Draft,
  volume: Volume,
  { fromNode, toNode }: Pick<MoveRequest, 'fromNode' | 'toNode'>,
): StartedMove {
  const { state } = draft
  const subject = `volume/${volume.meta.name}`
  const snapshots = snapshotsToTransfer(state, volume, fromNode)
  const delivery = planSnapshotDelivery(state, volume, snapshots, { fromNode, toNode })
  const message = delivery
    ? `moving the snapshots on ${fromNode} to ${delivery.target.node}/${delivery.target.pool}`
    : `removing the snapshot copies on ${fromNode}, which other replicas have too`

  const operation = startOperation(draft, 'VolumeMove', subject, message)

  // In the stored move, an empty `toNode` means that only snapshots move, and no replica.
  const move = { fromNode, toNode: '', operation }
  putMove(draft, volume, withDelivery(state, volume, move, delivery))
  return { operation, report: summaryReport(state, subject, message) }
}

/**
 * Starts a move whose target is in sync already, which takes the extra replica and its snapshots
 * off `fromNode`. Returns why those snapshots cannot follow, if so.
 */
export function moveToSyncedReplica(
  draft: Draft,
  volume: Volume,
  route: Pick<ReplicaMove, 'followsVm' | 'fromNode' | 'toNode'>,
): string | undefined {
  const { state } = draft
  let delivery: SnapshotDelivery | undefined
  const refusal = refusalOf(() => {
    const snapshots = snapshotsToTransfer(state, volume, route.fromNode)
    delivery = planSnapshotDelivery(state, volume, snapshots, route)
  })

  const message = `moving the replica on ${route.fromNode} to ${route.toNode}`
  const operation = startOperation(draft, 'VolumeMove', volumeSubject(volume), message)
  const move = { ...route, operation, ...(route.followsVm && { awaitsDetach: true }) }
  putMove(draft, volume, withDelivery(state, volume, move, delivery))
  return refusal
}

function withDelivery(
  state: StateView,
  volume: Volume,
  move: ReplicaMove,
  delivery: SnapshotDelivery | undefined,
): ReplicaMove {
  return delivery ? withTransfer(state, volume, move, delivery.snapshots, delivery.target) : move
}

/** Stores a new move, notifies the nodes, and reserves space for the snapshots to transfer. */
export function putMove(draft: Draft, volume: Volume, move: ReplicaMove): void {
  const moving = withStatus(volume, { move })
  putVolume(draft, moving)
  touchNodes(draft, moving)
  reserveCopies(draft, moving)
}

/** The volume's replicas, followed by the new replica that replaces `leaving`. */
function withTargetReplica(
  state: StateView,
  { status: { replicas } }: Volume,
  leaving: Replica,
  place: PoolLocation,
  leavesSnapshots = false,
): readonly Replica[] {
  const isUnreplicated = leaving.drbdNodeId === undefined
  const all = isUnreplicated
    ? [...replicas, newReplica(state, place)]
    : withNewDataReplica(state, replicas, place).replicas

  return leavesSnapshots ? all.with(-1, { ...all.at(-1)!, leavesSnapshots }) : all
}

/**
 * The volume as placement should see it for a move. `spec.nodes` restricts a volume to certain
 * nodes. If each of them already has a replica, no target is left, so the node that the user named
 * is added to the list. Raises RESOURCE_EXHAUSTED in that case if the user named none.
 */
function withTargetAllowed(volume: Volume, request: MoveRequest): Volume {
  const { meta, spec } = volume
  const holders = dataReplicas(volume).map(({ node }) => node)
  if (spec.nodes.length === 0 || !spec.nodes.every((node) => holders.includes(node))) return volume

  if (!request.isTargetNamed) {
    throw new KeelsonError(
      'RESOURCE_EXHAUSTED',
      `volume "${meta.name}" is restricted to ${spec.nodes.join(', ')}`,
      {
        reason: 'not-placeable',
        details: [
          `fix: keelson volume replica migrate ${meta.name} --node ${request.fromNode} --to NODE`,
        ],
      },
    )
  }

  return { ...volume, spec: { ...spec, nodes: [...spec.nodes, request.toNode] } }
}

/**
 * What a move's target must offer besides space for the replica: it must take the snapshots and,
 * for a volume without DRBD, the volume's VMs with their other local disks. Undefined if neither
 * applies.
 */
function targetNeeds(
  state: StateView,
  volume: Volume,
  leaving: Replica,
  snapshots: readonly Snapshot[],
): TargetNeeds | undefined {
  const isUnreplicated = leaving.drbdNodeId === undefined
  const needsOfVms = isUnreplicated ? vmNeeds(state, volume, leaving) : undefined
  if (!needsOfVms && snapshots.length === 0) return undefined
  return {
    // `extraBytes` is provisioned size, and `extraCopyBytes` is the data that is really written.
    extraBytes: provisionedBytes(snapshots, /* isThin */ true) + (needsOfVms?.followingBytes ?? 0),
    extraCopyBytes: totalDataBytes(snapshots),
    problemOn: (node) => targetProblem(state, snapshots, node) ?? needsOfVms?.problemOn(node),
  }
}
