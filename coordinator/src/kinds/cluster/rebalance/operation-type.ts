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
import { describeRemaining, drainTargetName, drainTargetOf, unreleasedVm } from './drain-target.ts'
import { awaitedReport, movesAhead } from './next-moves.ts'
import { countRunningMoves, putRebalance, summarizeRebalance } from './progress.ts'

/** Ends the drain of "node/n1" or "pool/n1/fast", if one runs; what is under way may end. */
export function endDrain(draft: Draft, subject: string, end: OperationEnd, message: string): void {
  const kind = subject.startsWith('node/') ? 'NodeDrain' : 'PoolDrain'
  const drain = runningOperation(draft, kind, subject)
  const record = drain && rebalanceOperation.find(draft, drain)
  if (!record) return

  rebalanceOperation.put(draft, withoutWaiting(draft, record))
  endOperation(draft, drain, end, message)
}

function withoutWaiting({ stamp }: Draft, record: RebalanceRecord): RebalanceRecord {
  const message = `cancelled by ${stamp.actor}`
  const moves = record.moves.map((status) =>
    status.phase === 'Waiting' ? { ...status, phase: 'Skipped' as const, message } : status,
  )

  const { eviction: _, ...others } = record
  return { ...others, phase: 'Done', moves }
}

const cancelled: Step<RebalanceRecord> = (draft, record) => [withoutWaiting(draft, record)]

/** The same for rebalances and for drains. */
export const rebalanceOperation: OperationType<
  RebalanceRecord,
  RebalanceRecord['phase'] | 'Evicting'
> = {
  kind: 'Rebalance',
  find: (draft, { meta }) => draft.get('rebalance', meta.name),
  put: putRebalance,
  stageOf: ({ eviction, phase }) => (eviction && phase !== 'Done' ? 'Evicting' : phase),
  stages: {
    // Pods hold the volumes that are to move.
    Evicting: {
      Failed: externalStep,
      Running: externalStep,
      Paused: externalStep,
      Cancelled: cancelled,
    },
    Running: {
      Failed: over(false),
      Succeeded: over(true),
      Pausing: externalStep,
      Paused: externalStep,
      Cancelled: cancelled,
    },
    Pausing: { Paused: isAtRest, Running: externalStep, Cancelled: cancelled },
    Paused: { Running: externalStep, Cancelled: cancelled },
    Done: {},
  },
  claims(record) {
    const emptied = drainTargetOf(record)
    if (!emptied) {
      return [
        {
          subject: 'cluster',
          activity: 'running-plan',
          description: `rebalance "${record.operation}" is in progress`,
        },
      ]
    }

    const subject = `${emptied.pool === undefined ? 'node' : 'pool'}/${drainTargetName(emptied)}`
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

function waitingFor(state: StateView, record: RebalanceRecord): readonly Wait[] {
  const { eviction, moves, operation, phase, plan } = record
  const node = drainTargetOf(record)?.node
  if (eviction && node) return [{ reason: `the pods to leave ${node}`, node }]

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

  const subjects = [...subjectsIn('Running'), ...subjectsIn('Waiting').slice(0, 1)]
  const vm = subjects.length === 0 && unreleasedVm(state, record)
  if (vm && node) return [{ reason: `${node} to release the volumes of VM "${vm}"`, node }]

  const children = subjects.flatMap((subject) =>
    waitsOfChild(claimsOn(state, subject)[0]?.operation),
  )

  const next = plan.moves.find((_, index) => moves[index]?.phase === 'Waiting')
  const ahead = next && children.length === 0 ? movesAhead(state, record, next) : []
  const report = next && awaitedReport(state, next)
  return [
    ...children,
    ...ahead.flatMap(waitsOfChild),
    ...(report ? [report] : []),
    { reason: 'its limits to allow the next move', expectedMs },
  ]
}

/** The moves deal with lost nodes themselves. The plan fails only with the node that it drains. */
function onNodeLost(
  draft: Draft,
  record: RebalanceRecord,
  { cause, message, node }: NodeLoss,
): Reaction<RebalanceRecord> {
  const isOver = drainTargetOf(record)?.node === node && (cause === 'deleted' || record.eviction)
  if (!isOver) return { action: 'wait' }

  const ended = withoutWaiting(draft, record)
  const moves = ended.moves.map(
    (move): MoveStatus => (move.phase === 'Running' ? { ...move, phase: 'Failed', message } : move),
  )

  return { action: 'fail', record: { ...ended, moves }, message }
}

function isAtRest(_: Draft, record: RebalanceRecord): StepResult<RebalanceRecord> {
  return countRunningMoves(record) === 0 ? [{ ...record, phase: 'Paused' }] : undefined
}

/** No move is left; what was to be better or empty is, or is not. */
function over(isReached: boolean): Step<RebalanceRecord> {
  return ({ state }, record) => {
    const { moves } = record
    if (moves.some(({ phase }) => phase === 'Running' || phase === 'Waiting')) return undefined

    const emptied = drainTargetOf(record)
    if ((isReached || !emptied?.vmsOnly) && unreleasedVm(state, record)) return undefined

    const { isEmpty, message } = emptied
      ? describeRemaining(state, record, emptied)
      : {
          isEmpty: moves.every(({ phase }) => phase !== 'Failed'),
          message: summarizeRebalance(record),
        }

    return isEmpty === isReached ? [{ ...record, phase: 'Done' }, message] : undefined
  }
}
