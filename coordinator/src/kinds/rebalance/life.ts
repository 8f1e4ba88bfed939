/** From the first move of a plan to the last: it makes the cluster better, or empties something. */
import type { OperationEnd } from '@keelson/shared/model'
import {
  elsewhere,
  endOperation,
  type OperationType,
  runningOperation,
  type Step,
  type StepResult,
} from '../../operations/index.ts'
import type { Draft, RebalanceRecord } from '../../state/index.ts'
import { emptiedBy, leftOn } from './emptied.ts'
import { openMoves, summaryOf } from './progress.ts'

/** Ends the drain of "node/n1" or "pool/n1/fast", if one runs; what is under way may end. */
export function endDrain(draft: Draft, subject: string, end: OperationEnd, message: string): void {
  const kind = subject.startsWith('node/') ? 'NodeDrain' : 'PoolDrain'
  const drain = runningOperation(draft, kind, subject)
  const record = drain && rebalancing.find(draft, drain)
  if (!record) return
  rebalancing.put(draft, withoutWaiting(draft, record))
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
export const rebalancing: OperationType<RebalanceRecord, RebalanceRecord['phase'] | 'Evicting'> = {
  kind: 'Rebalance',
  find: (draft, { meta }) => draft.get('rebalance', meta.name),
  put: (draft, record) => draft.put('rebalance', record.operation, record),
  stageOf: ({ eviction, phase }) => (eviction && phase !== 'Done' ? 'Evicting' : phase),
  stages: {
    // Pods hold the volumes that are to move.
    Evicting: { Running: elsewhere, Paused: elsewhere, Cancelled: cancelled },
    Running: {
      Failed: over(false),
      Succeeded: over(true),
      Pausing: elsewhere,
      Paused: elsewhere,
      Cancelled: cancelled,
    },
    Pausing: { Paused: isAtRest, Running: elsewhere, Cancelled: cancelled },
    Paused: { Running: elsewhere, Cancelled: cancelled },
    Done: {},
  },
}

function isAtRest(_: Draft, record: RebalanceRecord): StepResult<RebalanceRecord> {
  return openMoves(record) === 0 ? [{ ...record, phase: 'Paused' }] : undefined
}

/** No move is left; what was to be better or empty is, or is not. */
function over(isReached: boolean): Step<RebalanceRecord> {
  return ({ state }, record) => {
    const { moves } = record
    if (moves.some(({ phase }) => phase === 'Running' || phase === 'Waiting')) return undefined
    const emptied = emptiedBy(record)
    const { isEmpty, message } = emptied
      ? leftOn(state, record, emptied)
      : { isEmpty: moves.every(({ phase }) => phase !== 'Failed'), message: summaryOf(record) }
    return isEmpty === isReached ? [{ ...record, phase: 'Done' }, message] : undefined
  }
}
