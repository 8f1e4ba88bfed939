/**
 * Starts, pauses and resumes a rebalance. Each move starts in the transaction that records it, so
 * none starts twice after a coordinator restart. `AdvanceRebalance` is submitted repeatedly and
 * writes only changes.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { MoveStatus, RebalanceLimits } from '@keelson/shared/model'
import { requireNoConflict, startOperation } from '../../../operations/index.ts'
import { effectivePolicy } from '../../../placement/index.ts'
import { createDraft, type RebalanceRecord, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision, Stamp } from '../../common/command.ts'
import { requireFound } from '../../common/lookup.ts'
import { refuseInvalid, refusePrecondition } from '../../common/refuse.ts'
import { nextMoves } from './next-moves.ts'
import { countRunningMoves, putRebalance } from './progress.ts'
import { beginMove } from './step.ts'

/** The maximum moves in a plan. All are stored in one record, which every step rewrites. */
export const MAXIMUM_MOVES = 1000

const SUBJECT = 'cluster'
const DEFAULT_MOVES_PER_NODE = 1
const DEFAULT_MOVES_PER_DOMAIN = 4

/** Starts executing a plan; FAILED_PRECONDITION while another rebalance is in progress. */
export function decideApplyRebalance(
  state: StateView,
  { dryRun = false, limits, plan, stamp }: CommandOf<'ApplyRebalance'>,
): Decision {
  requireNoConflict(state, SUBJECT, 'plan', 'cannot start another rebalance')
  if (plan.moves.length === 0) refusePrecondition(`plan "${plan.id}" has no moves: ${plan.summary}`)

  if (plan.moves.length > MAXIMUM_MOVES) {
    refuseInvalid(
      `the plan has ${plan.moves.length} moves, but a rebalance is limited to ${MAXIMUM_MOVES}`,
    )
  }

  const draft = createDraft(state, stamp)
  const operation = startOperation(draft, 'Rebalance', SUBJECT, plan.summary)
  const record: RebalanceRecord = {
    operation,
    plan,
    phase: 'Running',
    limits: withDefaultLimits(state, limits),
    moves: plan.moves.map(({ number }) => waitingStatus(number)),
  }

  // A dry run's writes are not committed: the API only returns this record as a preview. It shows
  // the refusals up front, whereas a real rebalance checks each move when it is due.
  draft.put('rebalance', operation, dryRun ? withRefusedMovesSkipped(state, record, stamp) : record)
  return draft.decision({ name: operation, operation })
}

function waitingStatus(number: number): MoveStatus {
  return { number, phase: 'Waiting', copiedBytes: 0, message: '' }
}

/**
 * Fills in each limit that the request leaves at 0 or empty, from the policy or else the default.
 */
function withDefaultLimits(state: StateView, requested: RebalanceLimits): RebalanceLimits {
  const policy = effectivePolicy(state).rebalanceLimits
  return {
    movesPerNode: requested.movesPerNode || policy?.movesPerNode || DEFAULT_MOVES_PER_NODE,
    movesPerDomain: requested.movesPerDomain || policy?.movesPerDomain || DEFAULT_MOVES_PER_DOMAIN,
    failureDomain: requested.failureDomain || policy?.failureDomain || '',
    bandwidthBytesPerSecond:
      requested.bandwidthBytesPerSecond || policy?.bandwidthBytesPerSecond || 0,
    windows: requested.windows.length > 0 ? requested.windows : (policy?.windows ?? []),
  }
}

/**
 * For a dry run: marks the moves that would be refused now as skipped. Moves that depend on earlier
 * moves are not checked.
 */
function withRefusedMovesSkipped(
  state: StateView,
  record: RebalanceRecord,
  stamp: Stamp,
): RebalanceRecord {
  const skipReasons = new Map(
    nextMoves(state, record, stamp.now).skip.map(({ number, why }) => [number, why]),
  )

  const moves = record.plan.moves.map((move): MoveStatus => {
    const { after: prerequisites, number } = move

    // Starting the move in a throwaway draft returns the reason if it would be refused.
    const why =
      skipReasons.get(number) ??
      (prerequisites.length > 0 ? undefined : beginMove(createDraft(state, stamp), move))

    return why === undefined
      ? waitingStatus(number)
      : { ...waitingStatus(number), phase: 'Skipped', message: why }
  })

  return { ...record, moves }
}

/** Finds the rebalance of an operation. An empty name means the rebalance in progress. */
export function findRebalance(state: StateView, operation: string): RebalanceRecord {
  if (operation !== '') return requireFound(state.rebalances.get(operation), 'rebalance', operation)

  const running = state.runningOperation('Rebalance', SUBJECT)
  const record = running && state.rebalances.get(running.meta.name)
  if (record) return record
  throw new KeelsonError('NOT_FOUND', 'no rebalance is in progress')
}

/** Pauses a rebalance: running moves finish, and no new move starts. */
export function decidePauseRebalance(
  state: StateView,
  { operation, stamp }: CommandOf<'PauseRebalance'>,
): Decision {
  const record = findRebalance(state, operation)
  const draft = createDraft(state, stamp)
  refuseDone(record)

  if (record.phase === 'Running') {
    const phase = countRunningMoves(record) > 0 ? 'Pausing' : 'Paused'
    putRebalance(draft, { ...record, phase })
    draft.event('Normal', 'RebalancePaused', SUBJECT, `by ${stamp.actor}`)
  }

  return draft.decision({ name: record.operation })
}

/** Lets a paused rebalance start moves again. Throws FAILED_PRECONDITION if it has ended. */
export function decideResumeRebalance(
  state: StateView,
  { operation, stamp }: CommandOf<'ResumeRebalance'>,
): Decision {
  const record = findRebalance(state, operation)
  const draft = createDraft(state, stamp)
  refuseDone(record)

  if (record.phase !== 'Running') {
    putRebalance(draft, { ...record, phase: 'Running' })
    draft.event('Normal', 'RebalanceResumed', SUBJECT, `by ${stamp.actor}`)
  }

  return draft.decision({ name: record.operation })
}

function refuseDone({ operation, phase }: RebalanceRecord): void {
  if (phase === 'Done') refusePrecondition(`rebalance "${operation}" has already ended`)
}
