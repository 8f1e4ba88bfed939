/** One step of a rebalance: records finished moves and starts the next one. */

import { KeelsonError } from '@keelson/shared/errors'
import {
  isDiskful,
  type Move,
  type MoveStatus,
  type OperationKind,
  type RebalancePlan,
  type Replica,
  sourceInUseMessage,
} from '@keelson/shared/model'
import { takeStep } from '../../../operations/index.ts'
import {
  createDraft,
  type Draft,
  type RebalanceRecord,
  type StateView,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findVm } from '../../common/index.ts'
import { moveReplica } from '../../storage/replica/move-start.ts'
import { snapshotsOn } from '../../storage/replica/snapshot-copies.ts'
import { followingMoveOf, needsDiskMoves } from '../../vms/vm/local-disks.ts'
import { migrateVm } from '../../vms/vm/migration.ts'
import { withCurrentBandwidth } from './bandwidth.ts'
import { drainTargetOf } from './drain-target.ts'
import { moveFailoverNodes } from './failover-nodes.ts'
import { moveSubjectName, nextMoves } from './next-moves.ts'
import { rebalanceOperation } from './operation-type.ts'
import { isActive, putRebalance, recordRebalanceProgress } from './progress.ts'

/** The maximum finished moves that a step records, so that the step fits in one transaction. */
const MAX_RESULTS_PER_STEP = 20

/**
 * Records the moves that have finished, and starts at most one new move. If no move has changed,
 * only the operation's progress is written.
 */
export function decideAdvanceRebalance(
  state: StateView,
  { operation, stamp }: CommandOf<'AdvanceRebalance'>,
): Decision {
  const before = state.rebalances.get(operation)
  const draft = createDraft(state, stamp)
  if (!before || !isActive(before)) return draft.decision({ name: operation })

  const withResults = withCurrentBandwidth(draft, recordFinishedMoves(draft, before))
  const { eviction: pendingPodEviction, phase } = withResults
  const mayBegin = phase === 'Running' && !pendingPodEviction
  const withNextMove = mayBegin ? beginNextMove(draft, withResults) : withResults
  const operationRecord = state.operations.get(operation)

  // A stopped VM moves instantly, within this draft. A drain's final check reads only committed
  // state, where the VM is still on the node. That check must therefore wait for the next call.
  const hasTriedMove = withNextMove !== withResults
  const mustAwaitCommit = hasUncommittedDrainMove(draft, withNextMove) && hasTriedMove

  // Advance the operation's state machine, which ends the operation once all moves have ended.
  let after = withNextMove
  if (operationRecord && !mustAwaitCommit) {
    after = takeStep(draft, rebalanceOperation, operationRecord, withNextMove)
  }

  if (after === before) recordRebalanceProgress(draft, after)
  else putRebalance(draft, after)
  return draft.decision({ name: operation })
}

/**
 * Whether a drain has changed a VM in this draft. A stopped VM moves instantly, but the drain's
 * final check reads only committed state. If that check ran now, it would still find the VM on the
 * node and fail the drain.
 */
function hasUncommittedDrainMove(draft: Draft, record: RebalanceRecord): boolean {
  const { writes } = draft.decision({})
  const isDrain = drainTargetOf(record) !== undefined
  return isDrain && writes.some(({ kind }) => kind === 'virtualMachine')
}

/** Records the results of finished moves. Returns the same object if no move has finished. */
function recordFinishedMoves(draft: Draft, record: RebalanceRecord): RebalanceRecord {
  const { state } = draft
  const results = new Map<number, MoveStatus>()
  for (const [index, status] of record.moves.entries()) {
    if (status.phase !== 'Running' || results.size === MAX_RESULTS_PER_STEP) continue

    // `record.moves` holds the status of each planned move, at the same index.
    const move = record.plan.moves[index]!
    const result =
      move.kind === 'Replica' ? replicaMoveResult(state, move) : migrationResult(state, move)
    if (!result) continue

    results.set(status.number, { ...status, ...result })
    if (result.phase === 'Done' && move.kind === 'Replica') moveFailoverNodes(draft, move)
  }

  if (results.size === 0) return record
  return { ...record, moves: record.moves.map((status) => results.get(status.number) ?? status) }
}

type MoveResult = Pick<MoveStatus, 'phase' | 'copiedBytes' | 'message'>

/** The result of a started replica move; undefined while it runs. */
function replicaMoveResult(state: StateView, move: Move): MoveResult | undefined {
  const { copiedBytes: plannedBytes, fromNode, subject, toNode } = move
  const volume = state.volumes.get(moveSubjectName(move))
  if (!volume || volume.meta.deletionRequestedAt !== undefined) {
    return { phase: 'Failed', copiedBytes: 0, message: `${subject} was deleted` }
  }

  const { move: runningMove, replicas } = volume.status
  if (runningMove?.fromNode === fromNode && runningMove.toNode === toNode) return undefined

  // The move has ended. A move without a destination only had to clear snapshots off the node.
  const hasMoved =
    toNode === '' ? snapshotsOn(state, volume, fromNode).length === 0 : hasArrived(replicas, move)
  if (hasMoved) return { phase: 'Done', copiedBytes: plannedBytes, message: '' }

  const message = lastOperationMessage(state, 'VolumeMove', subject)

  // The source node refuses to move an unreplicated volume that is mounted there. The planner could
  // not have known of the mount, so that refusal counts as a skip and not as a failure.
  const phase = message.includes(sourceInUseMessage(fromNode)) ? 'Skipped' : 'Failed'
  return { phase, copiedBytes: 0, message }
}

/**
 * Whether a replica move has succeeded: the destination has a replica, and the source has none.
 * The source may have become a diskless client since.
 */
function hasArrived(replicas: readonly Replica[], { fromNode, toNode }: Move): boolean {
  const replicaOn = (node: string) =>
    replicas.find((replica) => replica.node === node && replica.phase !== 'Deleting')

  const source = replicaOn(fromNode)
  const target = replicaOn(toNode)

  return target !== undefined && (!source || (isDiskful(target) && !isDiskful(source)))
}

/** The result of a started VM migration; undefined while it runs. */
function migrationResult(state: StateView, move: Move): MoveResult | undefined {
  const { copiedBytes: plannedBytes, fromNode, subject } = move
  const status = state.virtualMachines.get(moveSubjectName(move))?.status
  if (!status) return { phase: 'Failed', copiedBytes: 0, message: `${subject} was deleted` }

  const isStillMigrating = status.targetNode !== ''
  if (isStillMigrating || followingMoveOf(state, moveSubjectName(move))) return undefined
  if (status.node !== fromNode) return { phase: 'Done', copiedBytes: plannedBytes, message: '' }

  // The migration has ended with the VM still on its source node. Its operation has the reason.
  const message = lastOperationMessage(state, 'VirtualMachineMove', subject)
  return { phase: 'Failed', copiedBytes: 0, message }
}

/** The message of the subject's most recently finished operation of this kind. */
function lastOperationMessage(state: StateView, kind: OperationKind, subject: string): string {
  const last = [...state.operations.values()]
    .filter((operation) => operation.kind === kind && operation.subject === subject)
    .sort((a, b) => (a.finishedAt ?? 0) - (b.finishedAt ?? 0))
    .at(-1)

  return last?.message ?? 'the move was rolled back'
}

/**
 * Starts at most one waiting move of the plan, and returns the updated record. Moves that are
 * obsolete, or that are refused when tried, are marked as Skipped. Returns the same object if
 * nothing has changed.
 */
function beginNextMove(draft: Draft, record: RebalanceRecord): RebalanceRecord {
  const { state, stamp } = draft
  const { skip: obsoleteMoves, start: startableMoves } = nextMoves(state, record, stamp.now)
  const statusChanges = new Map<number, Partial<MoveStatus>>(
    obsoleteMoves.map(({ number, why: skipReason }) => [
      number,
      { phase: 'Skipped', message: skipReason },
    ]),
  )

  // Try the startable moves in order, until the first that is not refused.
  let { plan } = record
  for (const move of startableMoves.slice(0, ATTEMPTS_PER_STEP)) {
    const refusal = beginPlannedMove(draft, record, move)
    if (refusal !== undefined) {
      statusChanges.set(move.number, { phase: 'Skipped', message: refusal })
      continue
    }

    // A drain may have chosen another destination than planned. Keep the plan in line with it.
    const toNode = pendingDestination(draft, move)
    if (toNode !== undefined && toNode !== move.toNode) plan = withDestination(plan, move, toNode)

    // No pending destination means that the move is already complete, as for a stopped VM.
    const phase = toNode === undefined ? 'Done' : 'Running'

    // The move's planned size counts as copied only once the move is done.
    const plannedBytes = move.copiedBytes
    const copiedBytes = phase === 'Done' ? plannedBytes : 0
    statusChanges.set(move.number, { phase, copiedBytes })
    break
  }

  if (statusChanges.size === 0) return record

  const moves = record.moves.map((status) => ({ ...status, ...statusChanges.get(status.number) }))
  return { ...record, plan, moves }
}

/**
 * The destination of a move that has just started; undefined if a VM has moved at once. A replica
 * move always counts as pending, and a later step records its result.
 */
function pendingDestination(draft: Draft, move: Move): string | undefined {
  const name = moveSubjectName(move)
  if (move.kind === 'Replica') return draft.get('volume', name)?.status.move?.toNode ?? move.toNode
  return draft.get('virtualMachine', name)?.status.targetNode || undefined
}

/**
 * Starts a move of a plan. Returns undefined on success, or the reason why the move is refused.
 *
 * If the planned destination is refused, a drain retries with any destination, because its goal is
 * to empty the node. It does not retry if a user has approved the planned destinations.
 */
function beginPlannedMove(draft: Draft, record: RebalanceRecord, move: Move): string | undefined {
  const isDrain = drainTargetOf(record) !== undefined
  const options: MoveOptions = {
    isDrain,
    takesDisks: isDrain && !drainTargetOf(record)?.vmsOnly,
    diskBandwidthBytesPerSecond: record.copyBytesPerSecond ?? 0,
  }

  const refusal = beginMove(draft, move, options)
  if (refusal === undefined) return undefined

  const hasPlannedDestination = move.toNode !== ''
  const mayRetryElsewhere = isDrain && record.approved === undefined && hasPlannedDestination
  if (!mayRetryElsewhere) return refusal

  const moveToAnyDestination = { ...move, toNode: '', toPool: '' }
  return beginMove(draft, moveToAnyDestination, options)
}

function withDestination(plan: RebalancePlan, move: Move, toNode: string): RebalancePlan {
  const moves = plan.moves.map((planned) =>
    planned.number === move.number ? { ...planned, toNode } : planned,
  )

  return { ...plan, moves }
}

/** The maximum moves that a step tries to start, so that it stays short when many are refused. */
const ATTEMPTS_PER_STEP = 10

/** The options of `beginMove`. */
export interface MoveOptions {
  /** Also reports the closest fit, and how to free capacity. */
  readonly explain?: boolean
  /** The node is being drained: VMs leave according to their eviction policies. */
  readonly isDrain?: boolean
  /** The node's replicas leave too, so a VM takes its unreplicated disks along. */
  readonly takesDisks?: boolean
  readonly diskBandwidthBytesPerSecond?: number
}

/**
 * Starts a replica move or VM migration in the draft. Returns undefined on success, or the reason
 * why the move is refused. With `explain`, the reason includes the scheduler's hints on the closest
 * fit and on how to free capacity.
 */
export function beginMove(
  draft: Draft,
  move: Move,
  {
    diskBandwidthBytesPerSecond = 0,
    isDrain = false,
    explain = false,
    takesDisks: movesLocalDisks,
  }: MoveOptions = {},
): string | undefined {
  const { stamp } = draft
  const { fromNode, kind, toNode, toPool } = move
  const name = moveSubjectName(move)
  // The scheduler computes its hints only in a dry run.
  const request = { stamp, toNode, dryRun: explain }
  try {
    if (kind === 'Replica') {
      moveReplica(draft, { ...request, volume: name, fromNode, toPool, requireDetached: true })
    } else if (movesLocalDisks && needsDiskMoves(draft.state, findVm(draft.state, name))) {
      migrateVm(draft, {
        ...request,
        name,
        withLocalDisks: true,
        vacatesNode: true,
        diskBandwidthBytesPerSecond,
      })
    } else {
      // A rebalance copies only what its plan lists.
      const replicas = { movesNoReplicas: !isDrain, vacatesNode: movesLocalDisks }
      const allowRestart = isDrain && mayRestartToMove(draft, name)
      migrateVm(draft, { ...request, ...replicas, name, allowRestart })
    }

    return undefined
  } catch (error) {
    if (!(error instanceof KeelsonError)) throw error

    const hints = error.details.filter((detail) => /^(closest|fix): /.test(detail))
    return [error.message, ...(explain ? hints : [])].join('; ')
  }
}

/** Whether a VM may be stopped to move it off a draining node. */
function mayRestartToMove({ state }: Draft, name: string): boolean {
  const policy = state.virtualMachines.get(name)?.spec.evictionPolicy
  return policy === 'Restart' || policy === 'MigrateOrRestart'
}
