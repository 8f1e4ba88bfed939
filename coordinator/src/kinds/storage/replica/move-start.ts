/**
 * Starts moving a volume's replica or snapshots to another node. `move.ts` has the later stages.
 */
import { KeelsonError } from '@keelson/shared/errors'
import {
  formatSize,
  isDiskful,
  type PlacementReport,
  type Replica,
  type ReplicaMove,
  type Snapshot,
  type Volume,
} from '@keelson/shared/model'
import { preemptOperations, startOperation } from '../../../operations/index.ts'
import {
  demandOfVolume,
  effectivePolicy,
  provisionableBytes,
  volumeWarnings,
  whyCopyDoesNotFit,
} from '../../../placement/index.ts'
import {
  createDraft,
  type Draft,
  poolId,
  type StateView,
  snapshotDataBytes,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findVolume, isOnline } from '../../common/lookup.ts'
import { refuseVolume, refuseVolumeInUse } from '../../common/refuse.ts'
import { recordPlacementWarnings } from '../../common/warn.ts'
import {
  describeReplicaLocations,
  freeDrbdNodeId,
  newReplica,
  newTiebreaker,
  type PoolLocation,
  withNewDataReplica,
} from './allocation.ts'
import { describeAttachedUse } from './busy.ts'
import { warnOfLostEncryption } from './encryption.ts'
import { requireCurrentReplica } from './membership.ts'
import { findMovableReplica } from './move-source.ts'
import {
  type MoveRequest,
  placeMovedReplica,
  summaryReport,
  type TargetNeeds,
} from './move-target.ts'
import { moveHeldVms, requireOfflineMove, vmNeeds } from './offline-move.ts'
import { dataReplicas } from './preconditions.ts'
import { reserveCopies, snapshotsOn } from './snapshot-copies.ts'
import { snapshotsToTransfer, targetProblem, withTransfer } from './transfer.ts'
import {
  putVolume,
  requireAvailable,
  touchNodes,
  volumeSubject,
  withStatus,
} from './volume-record.ts'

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

  const leaving = findMovableReplica(state, volume, fromNode)

  // A replica without DRBD can be copied only while the volume is not in use.
  if (leaving.drbdNodeId === undefined) requireOfflineMove(state, volume, leaving, isTargetNamed)

  // The replica of an offline node is replaced from its peers. Its snapshots wait for its return.
  if (!isOnline(state, fromNode)) return beginMove(draft, volume, leaving, request)

  const attachedUse = describeAttachedUse(state, volume, fromNode)
  if (attachedUse && request.requireDetached) {
    refuseVolumeInUse(volume, attachedUse.problem, `fix: ${attachedUse.remedy}`)
  }

  const snapshots = snapshotsToTransfer(state, volume, fromNode)
  return beginMove(draft, volume, leaving, request, snapshots)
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
 * Chooses the target for the `leaving` replica or tiebreaker, and starts the operation that moves
 * it and the given snapshots. The caller must have checked that the replica can move. Any error is
 * raised before the draft is changed.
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
  const hasData = isDiskful(leaving)

  // A volume without DRBD moves offline: the agents copy it while it is not in use.
  const offline = leaving.drbdNodeId === undefined
  if (!offline) requireCurrentReplica(state, volume, leaving)

  const needs = targetNeeds(state, volume, leaving, snapshots)
  const volumeToPlace = hasData ? withTargetAllowed(volume, request) : volume
  const { place, report } = placeMovedReplica(state, volumeToPlace, leaving, { ...request, needs })

  // Snapshots follow a data replica. A tiebreaker has no pool, so snapshots on its node go to the
  // pool of any data replica.
  const anyNode = ''
  const needsOtherPool = !hasData && snapshots.length > 0
  const transferTarget = needsOtherPool ? snapshotTarget(state, volume, snapshots, anyNode) : place

  // Record the move, with the target appended to the replicas.
  const replicas = withTargetReplica(state, volume, leaving, place)
  const message = hasData
    ? `moving the replica on ${describeReplicaLocations([leaving])} to ${describeReplicaLocations(replicas.slice(-1))}`
    : `moving the tie-breaker on ${fromNode} to ${place.node}`

  const operation = startOperation(draft, 'VolumeMove', subject, message)

  // If the volume is in use on the source node, the move copies now and finishes after the detach.
  const awaitsDetach = isOnline(state, fromNode) && !!describeAttachedUse(state, volume, fromNode)
  const move: ReplicaMove = {
    fromNode,
    toNode: place.node,
    operation,
    ...(offline && { offline }),
    ...(awaitsDetach && { awaitsDetach }),
  }

  const moving = withStatus(volume, { replicas })
  putMove(draft, moving, withTransfer(state, volume, move, snapshots, transferTarget))

  // Stopped VMs follow their unreplicated disk to its new node.
  if (offline) moveHeldVms(draft, volume, place.node)

  // Warn about weaknesses of the placement that the volume will have after the move.
  const nodes = replicas
    .filter((replica) => isDiskful(replica) && replica !== leaving)
    .map(({ node }) => node)

  const demand = demandOfVolume(volumeToPlace)
  const warnings = hasData ? volumeWarnings(state, volume.meta.name, demand, nodes) : []
  const annotatedReport = warnOfLostEncryption(draft, volume, place, report)
  return { operation, report: recordPlacementWarnings(draft, subject, annotatedReport, warnings) }
}

/**
 * Starts to remove a volume's snapshots from a node that keeps no replica of it. Snapshots without
 * another copy are first transferred to `toNode` or, if that is empty, to any replica's node.
 */
export function moveSnapshots(
  draft: Draft,
  volume: Volume,
  { fromNode, toNode }: Pick<MoveRequest, 'fromNode' | 'toNode'>,
): StartedMove {
  const { state } = draft
  const subject = `volume/${volume.meta.name}`
  const snapshots = snapshotsToTransfer(state, volume, fromNode)
  const target = snapshots.length > 0 ? snapshotTarget(state, volume, snapshots, toNode) : undefined
  const message = target
    ? `moving the snapshots on ${fromNode} to ${target.node}/${target.pool}`
    : `removing the snapshot copies on ${fromNode}, which other replicas have too`

  const operation = startOperation(draft, 'VolumeMove', subject, message)

  // In the stored move, an empty `toNode` means that only snapshots move, and no replica.
  const move = { fromNode, toNode: '', operation }
  putMove(draft, volume, target ? withTransfer(state, volume, move, snapshots, target) : move)
  return { operation, report: summaryReport(state, subject, message) }
}

/** Stores a new move, notifies the nodes, and reserves space for the snapshots to transfer. */
function putMove(draft: Draft, volume: Volume, move: ReplicaMove): void {
  const moving = withStatus(volume, { move })
  putVolume(draft, moving)
  touchNodes(draft, moving)
  reserveCopies(draft, moving)
}

/** The volume's replicas, followed by the new replica or tiebreaker that replaces `leaving`. */
function withTargetReplica(
  state: StateView,
  { status: { replicas } }: Volume,
  leaving: Replica,
  place: PoolLocation,
): readonly Replica[] {
  const isUnreplicated = leaving.drbdNodeId === undefined
  if (isUnreplicated) return [...replicas, newReplica(state, place)]
  if (isDiskful(leaving)) return withNewDataReplica(state, replicas, place).replicas
  return [...replicas, newTiebreaker(state, place.node, freeDrbdNodeId(replicas))]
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
    extraBytes: totalBytes(snapshots) + (needsOfVms?.followingBytes ?? 0),
    extraCopyBytes: totalDataBytes(snapshots),
    problemOn: (node) => targetProblem(state, snapshots, node) ?? needsOfVms?.problemOn(node),
  }
}

/**
 * Chooses the target pool for snapshots that move without a replica. The pool must hold a replica
 * of the volume, so that a rollback can use them. An empty `toNode` allows any node, and uncordoned
 * nodes are preferred. Raises FAILED_PRECONDITION if no pool is suitable.
 */
function snapshotTarget(
  state: StateView,
  volume: Volume,
  snapshots: readonly Snapshot[],
  toNode: string,
): PoolLocation {
  const bytes = totalBytes(snapshots)
  const isCordoned = ({ node }: PoolLocation) => !state.nodes.get(node)?.spec.schedulable
  const replicas = dataReplicas(volume)
    .filter(({ node }) => toNode === '' || node === toNode)
    .sort((a, b) => Number(isCordoned(a)) - Number(isCordoned(b)))

  // For each replica, why its pool is unsuitable; undefined if it is suitable.
  const problems = replicas.map(({ node, pool }) => {
    const candidate = state.nodeIndex.candidate(poolId(node, pool))
    if (!candidate || provisionableBytes(candidate) < bytes) {
      return `pool ${node}/${pool} has no space for ${formatSize(bytes)}`
    }

    const policy = effectivePolicy(state, demandOfVolume(volume))
    const shortage = whyCopyDoesNotFit(candidate, policy, totalDataBytes(snapshots))
    return shortage ? `in pool ${node}/${pool}, ${shortage}` : targetProblem(state, snapshots, node)
  })

  const firstSuitable = replicas.find((_, index) => problems[index] === undefined)
  if (firstSuitable) return firstSuitable

  const reason = problems.join('; ') || `it has no replica on ${toNode}`
  return refuseVolume(
    volume,
    `has no replica that can take snapshot "${snapshots[0]?.meta.name}": ${reason}`,
  )
}

function totalBytes(snapshots: readonly Snapshot[]): number {
  return snapshots.reduce((sum, { status }) => sum + status.sizeBytes, 0)
}

function totalDataBytes(snapshots: readonly Snapshot[]): number {
  return snapshots.reduce((sum, snapshot) => sum + snapshotDataBytes(snapshot), 0)
}
