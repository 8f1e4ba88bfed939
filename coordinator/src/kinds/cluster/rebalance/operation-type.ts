/** The state machine of rebalance and drain operations. */

import type { MoveStatus, OperationEnd } from '@keelson/shared/model'
import {
  claimsOn,
  endOperation,
  externalStep,
  keepWaiting,
  type NodeLoss,
  type OperationType,
  type Reaction,
  runningOperation,
  type Step,
  type StepResult,
  type Wait,
  waitsOfChild,
} from '../../../operations/index.ts'
import type { Draft, RebalanceRecord, StateView } from '../../../state/index.ts'
import { followingMoveOf } from '../../vms/vm/local-disks.ts'
import { describeRemaining, drainTargetName, drainTargetOf, unreleasedVm } from './drain-target.ts'
import { awaitedReport, movesAhead } from './next-moves.ts'
import { countRunningMoves, putRebalance, summarizeRebalance } from './progress.ts'

/** Ends the running drain of "node/n1" or "pool/n1/fast", if any. Started moves continue. */
export function endDrain(draft: Draft, subject: string, end: OperationEnd, message: string): void {
  const kind = subject.startsWith('node/') ? 'NodeDrain' : 'PoolDrain'
  const drain = runningOperation(draft, kind, subject)
  const record = drain && rebalanceOperation.find(draft, drain)
  if (!record) return

  rebalanceOperation.put(draft, withWaitingMovesSkipped(draft, record))
  endOperation(draft, drain, end, message)
}

/** Marks the plan as done, and skips the moves that have not started. */
function withWaitingMovesSkipped({ stamp }: Draft, record: RebalanceRecord): RebalanceRecord {
  const message = `cancelled by ${stamp.actor}`
  const moves = record.moves.map((status) =>
    status.phase === 'Waiting' ? { ...status, phase: 'Skipped' as const, message } : status,
  )

  const { eviction: _, ...rest } = record
  return { ...rest, phase: 'Done', moves }
}

const cancel: Step<RebalanceRecord> = (draft, record) => [withWaitingMovesSkipped(draft, record)]

/** The state machine that rebalances and drains share. */
export const rebalanceOperation: OperationType<
  RebalanceRecord,
  RebalanceRecord['phase'] | 'Evicting'
> = {
  kind: 'Rebalance',
  find: (draft, { meta }) => draft.get('rebalance', meta.name),
  put: putRebalance,
  stageOf: ({ eviction, phase }) => (eviction && phase !== 'Done' ? 'Evicting' : phase),
  stages: {
    // Pods must leave first, because they use the volumes that have to move.
    Evicting: {
      Failed: externalStep,
      Running: externalStep,
      Paused: externalStep,
      Cancelled: cancel,
    },
    Running: {
      Failed: finishStep(false),
      Succeeded: finishStep(true),
      Pausing: externalStep,
      Paused: externalStep,
      Cancelled: cancel,
    },
    Pausing: { Paused: pauseWhenIdle, Running: externalStep, Cancelled: cancel },
    Paused: { Running: externalStep, Cancelled: cancel },
    Done: {},
  },
  claims(record) {
    const drainTarget = drainTargetOf(record)
    if (!drainTarget) {
      return [
        {
          subject: 'cluster',
          activity: 'running-plan',
          description: `rebalance "${record.operation}" is in progress`,
        },
      ]
    }

    const subject = `${drainTarget.pool === undefined ? 'node' : 'pool'}/${drainTargetName(drainTarget)}`
    return [{ subject, activity: 'running-plan', description: 'it is already being drained' }]
  },
  waitingFor,
  onNodeLost: {
    Evicting: onNodeLost,
    Running: onNodeLost,
    Pausing: onNodeLost,
    Paused: onNodeLost,
    Done: keepWaiting,
  },
}

/** A drain is a plan that empties a node. */
export const nodeDrain: typeof rebalanceOperation = { ...rebalanceOperation, kind: 'NodeDrain' }

export const poolDrain: typeof rebalanceOperation = { ...rebalanceOperation, kind: 'PoolDrain' }

/**
 * Lists the things that a rebalance or drain is waiting for, to be shown in its operation's status.
 */
function waitingFor(state: StateView, record: RebalanceRecord): readonly Wait[] {
  const { eviction, moves, operation, phase, plan } = record
  const node = drainTargetOf(record)?.node
  if (eviction && node) return [{ reason: `the pods to leave ${node}`, node }]

  // A pause or a limit may last indefinitely, so these waits never count as stalled.
  const expectedMs = Number.POSITIVE_INFINITY
  if (phase === 'Paused') {
    return [
      {
        reason: 'the plan to be resumed',
        remedy: `keelson placement rebalance resume ${operation}`,
        expectedMs,
      },
    ]
  }

  const subjectsIn = (wanted: MoveStatus['phase']): string[] =>
    plan.moves.filter((_, index) => moves[index]?.phase === wanted).map(({ subject }) => subject)

  // With no move running or waiting, a drain can only be waiting for its node to release volumes.
  const runningAndNextSubjects = [...subjectsIn('Running'), ...subjectsIn('Waiting').slice(0, 1)]
  const vmToRelease = runningAndNextSubjects.length === 0 && unreleasedVm(state, record)
  if (vmToRelease && node) {
    return [{ reason: `${node} to release the volumes of VM "${vmToRelease}"`, node }]
  }

  return [
    ...waitsOfMoves(state, record, runningAndNextSubjects),
    { reason: 'its limits to allow the next move', expectedMs },
  ]
}

/**
 * Lists the things that hold up a plan's moves. `subjects` names the VMs and volumes of the running
 * moves and of the next move, such as "volume/data".
 */
function waitsOfMoves(
  state: StateView,
  record: RebalanceRecord,
  subjects: readonly string[],
): readonly Wait[] {
  // The plan inherits the waits of the operations that work on those VMs and volumes.
  const operationOn = (subject: string) =>
    claimsOn(state, subject)[0]?.operation ??
    (subject.startsWith('vm/') ? followingMoveOf(state, subject.slice('vm/'.length)) : undefined)

  const inheritedWaits = subjects.flatMap((subject) => waitsOfChild(operationOn(subject)))

  const nextMove = record.plan.moves.find((_, index) => record.moves[index]?.phase === 'Waiting')
  if (!nextMove) return inheritedWaits

  // Without such waits, moves from outside the plan may be using up the concurrency limit.
  const blockingMoves = inheritedWaits.length === 0 ? movesAhead(state, record, nextMove) : []
  const nodeReportWait = awaitedReport(state, nextMove)
  return [
    ...inheritedWaits,
    ...blockingMoves.flatMap(waitsOfChild),
    ...(nodeReportWait ? [nodeReportWait] : []),
  ]
}

/**
 * Decides how a rebalance or drain reacts to the loss of a node. It normally keeps waiting, because
 * each move handles the loss itself. A drain fails, along with its running moves, if the drained
 * node is deleted or is lost while its pods are being evicted.
 */
function onNodeLost(
  draft: Draft,
  record: RebalanceRecord,
  { cause, message, node }: NodeLoss,
): Reaction<RebalanceRecord> {
  const failsDrain =
    drainTargetOf(record)?.node === node && (cause === 'deleted' || record.eviction)
  if (!failsDrain) return { action: 'wait' }

  const ended = withWaitingMovesSkipped(draft, record)
  const moves = ended.moves.map(
    (move): MoveStatus => (move.phase === 'Running' ? { ...move, phase: 'Failed', message } : move),
  )

  return { action: 'fail', record: { ...ended, moves }, message }
}

/**
 * The step from Pausing to Paused. Returns undefined, meaning not yet, while any move is running.
 */
function pauseWhenIdle(_: Draft, record: RebalanceRecord): StepResult<RebalanceRecord> {
  return countRunningMoves(record) === 0 ? [{ ...record, phase: 'Paused' }] : undefined
}

/**
 * Builds a step that ends a rebalance or drain. The state machine has two such steps: one leads to
 * Succeeded (`isSuccess`), the other to Failed. A step returns the final record and message if the
 * plan has ended with that step's outcome, and undefined otherwise.
 */
function finishStep(isSuccess: boolean): Step<RebalanceRecord> {
  return ({ state }, record) => {
    const { moves } = record
    if (moves.some(({ phase }) => phase === 'Running' || phase === 'Waiting')) return undefined

    // A drain does not end until its node has released the volumes of the VMs that have left.
    // Only a failure to enter maintenance mode is reported without that wait.
    const isMaintenanceMode = drainTargetOf(record)?.vmsOnly
    const skipsWait = !isSuccess && isMaintenanceMode
    if (!skipsWait && unreleasedVm(state, record)) return undefined

    const { hasSucceeded, message } = finalResult(state, record)
    return hasSucceeded === isSuccess ? [{ ...record, phase: 'Done' }, message] : undefined
  }
}

/** A drain has succeeded if its node or pool is empty, and a rebalance if no move has failed. */
function finalResult(
  state: StateView,
  record: RebalanceRecord,
): { readonly hasSucceeded: boolean; readonly message: string } {
  const drainTarget = drainTargetOf(record)
  if (drainTarget) {
    const { isEmpty, message } = describeRemaining(state, record, drainTarget)
    return { hasSucceeded: isEmpty, message }
  }

  const hasSucceeded = record.moves.every(({ phase }) => phase !== 'Failed')
  return { hasSucceeded, message: summarizeRebalance(record) }
}
