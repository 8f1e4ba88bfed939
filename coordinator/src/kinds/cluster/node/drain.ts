/**
 * Drains a node or pool: cordons it and moves its workloads away, a few at a time. A drain runs as
 * a rebalance plan, so it survives a coordinator restart and starts no more moves once cancelled.
 * Blockers are reported at once.
 */

import {
  EVICTS_LABEL,
  formatSize,
  type MoveStatus,
  type Node,
  whyPoolClosed,
} from '@keelson/shared/model'
import { requireNoConflict, startOperation } from '../../../operations/index.ts'
import {
  createDraft,
  type Draft,
  poolId,
  type RebalanceRecord,
  type StateView,
} from '../../../state/index.ts'
import type { CommandOf, Decision, DrainPlan } from '../../common/command.ts'
import { findNode, findPool } from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import {
  type DrainTarget,
  drainPlanId,
  drainTargetName,
  drainTargetOf,
  summarizeBlockers,
} from '../rebalance/drain-target.ts'
import { endDrain } from '../rebalance/operation-type.ts'
import { putRebalance } from '../rebalance/progress.ts'
import { MAXIMUM_MOVES } from '../rebalance/rebalance.ts'
import { moveWithoutTarget, planDrain, whyDrainPlanStale } from './drain-plan.ts'
import { DEFAULT_CONCURRENCY } from './drain-time.ts'
import { enterMaintenance, withDisplacedVms, withoutMaintenance } from './maintenance-mode.ts'

/** A drain limits concurrent moves per node only, not per failure domain. */
const NO_LIMIT = 1_000_000

/**
 * Cordons a node and starts draining it. With `maintenanceSeconds`, the node enters maintenance
 * mode instead, in which only its VMs move. A repeated request joins the running drain.
 */
export function decideDrainNode(state: StateView, command: CommandOf<'DrainNode'>): Decision {
  const { maintenanceSeconds, node: name, stamp } = command
  const node = findNode(state, name)
  const draft = createDraft(state, stamp)
  if (node.spec.schedulable) {
    const spec = { ...node.spec, schedulable: false }
    draft.put('node', name, { ...node, spec })
    draft.event('Normal', 'NodeCordoned', `node/${name}`, 'marked unschedulable')
  }

  const subject = `node/${name}`
  const vmsOnly = maintenanceSeconds !== undefined
  if (vmsOnly) enterMaintenance(draft, name, maintenanceSeconds)

  const outcome = startDrain(draft, { node: name, vmsOnly }, subject, command)
  return draft.decision({ name, ...outcome })
}

/** Cordons a pool and starts draining it. A repeated request joins the running drain. */
export function decideDrainPool(state: StateView, command: CommandOf<'DrainPool'>): Decision {
  const { node, pool: name, stamp } = command
  const pool = findPool(state, name, node)
  const id = poolId(pool.spec.node, name)
  const draft = createDraft(state, stamp)
  if (!pool.spec.cordoned) {
    const cordoned = { ...pool, spec: { ...pool.spec, cordoned: true } }
    draft.put('pool', id, cordoned)

    // The text says that the pool is cordoned, and how to undo that. It is always defined here.
    draft.event('Normal', 'PoolCordoned', `pool/${id}`, whyPoolClosed(cordoned) ?? '')
  }

  const source = { node: pool.spec.node, pool: name }
  const outcome = startDrain(draft, source, `pool/${id}`, command)
  const { blockers, moves } = outcome.drain
  if (moves.length === 0 && blockers.length > 0) {
    const reasonBySubject = new Map(blockers.map(({ reason, subject }) => [subject, reason]))
    const summary = summarizeBlockers([...reasonBySubject.keys()], (subject) =>
      reasonBySubject.get(subject),
    )

    draft.event('Warning', 'PoolNotEmptied', `pool/${id}`, `nothing can be moved: ${summary}`)
  }

  return draft.decision({ name: id, ...outcome })
}

type DrainOptions = Pick<
  CommandOf<'DrainNode'>,
  'approved' | 'bandwidthBytesPerSecond' | 'busy' | 'concurrency'
>

/**
 * Starts the operation that drains a node or pool, and returns its name and plan. The plan is
 * `approved`, which a user has accepted after a dry run, or else is computed now. If a drain is
 * already running, its operation is returned. If there is nothing to move or evict, no operation
 * starts.
 */
function startDrain(
  draft: Draft,
  source: DrainTarget,
  subject: string,
  { approved, bandwidthBytesPerSecond = 0, busy, concurrency }: DrainOptions,
): { readonly drain: DrainPlan; readonly operation?: string } {
  const { stamp, state } = draft
  const kind = source.pool === undefined ? 'NodeDrain' : 'PoolDrain'
  const running = state.runningOperation(kind, subject)
  const hasPods = source.pool === undefined && evictsPodsOnDrain(findNode(state, source.node))

  // The running drain has this very plan, so the client is retrying after a lost response.
  if (running && approved && state.rebalances.get(running.meta.name)?.approved === approved.id) {
    return { operation: running.meta.name, drain: approved }
  }

  // A request cannot join a running drain if it brings another approved plan, or if only one of the
  // two is for maintenance mode.
  if (approved) requireNoConflict(state, subject, 'plan', 'cannot start this plan')

  if (running && state.rebalances.get(running.meta.name)?.plan.id !== drainPlanId(source)) {
    requireNoConflict(state, subject, 'plan', 'cannot switch between a drain and maintenance mode')
  }

  if (approved) requirePlanStillValid(draft, source, subject, { approved, hasPods })

  const drain = approved ?? planDrain(state, stamp, source, hasPods, busy)
  if (running) return { operation: running.meta.name, drain }
  if (drain.moves.length === 0 && !hasPods) return { drain }

  const operation = startOperation(draft, kind, subject, summarizeDrain(source, drain))

  // A drain runs as a rebalance. On a node with pods it begins with their eviction, and the moves
  // are planned afterwards, unless a user has approved them already.
  draft.put('rebalance', operation, {
    operation,
    ...toRebalanceMoves(hasPods && !approved ? EMPTY_PLAN : drain, source),
    ...(approved && { approved: approved.id }),
    ...(hasPods && { eviction: { message: '' } }),
    phase: 'Running',
    limits: {
      movesPerNode: concurrency || DEFAULT_CONCURRENCY,
      movesPerDomain: NO_LIMIT,
      failureDomain: '',
      bandwidthBytesPerSecond,
      windows: [],
    },
  })

  return { operation, drain }
}

/** Throws FAILED_PRECONDITION if the drain plan that a user approved has become outdated. */
function requirePlanStillValid(
  { stamp, state }: Draft,
  source: DrainTarget,
  subject: string,
  { approved, hasPods }: { approved: NonNullable<DrainOptions['approved']>; hasPods: boolean },
): void {
  const staleReason = whyDrainPlanStale(state, stamp, source, approved, hasPods)
  if (staleReason === undefined) return

  refusePrecondition(`${subject} has changed since this was planned: ${staleReason}`, 'plan again')
}

function summarizeDrain(
  source: DrainTarget,
  { copiedBytes: bytesToCopy, moves }: DrainPlan,
): string {
  const name = drainTargetName(source)
  return `draining ${name}: ${moves.length} moves, ${formatSize(bytesToCopy)} to copy`
}

/** The initial plan of a node with pods. Its moves are planned after the eviction. */
const EMPTY_PLAN: DrainPlan = { blockers: [], copiedBytes: 0, moves: [] }

/** Whether a drain of the node evicts its Kubernetes pods first. */
export function evictsPodsOnDrain({ meta }: Node): boolean {
  return EVICTS_LABEL in meta.labels
}

/** Records the progress of a drain's pod eviction. The moves begin when no pod is left. */
export function decideReportEviction(
  state: StateView,
  { message, node: name, podsLeft, stamp }: CommandOf<'ReportEviction'>,
): Decision {
  findNode(state, name)
  const draft = createDraft(state, stamp)
  const running = state.runningOperation('NodeDrain', `node/${name}`)
  const before = running && state.rebalances.get(running.meta.name)
  if (!before?.eviction) return draft.decision({ name })

  const { eviction, ...record } = before
  if (podsLeft > 0) {
    if (eviction.podsLeft !== podsLeft || eviction.message !== message) {
      putRebalance(draft, { ...record, eviction: { podsLeft, message } })
    }

    return draft.decision({ name, operation: record.operation })
  }

  // The last pod has left. Storing the record without `eviction` lets the moves begin. They are
  // planned now, unless the drain has a plan that a user approved.
  const source = drainTargetOf(record)!
  const planned = record.approved ? {} : toRebalanceMoves(planDrain(state, stamp, source), source)
  putRebalance(draft, { ...record, ...planned })
  draft.event(
    'Normal',
    'NodeEvicted',
    `node/${name}`,
    'pods are evicted; VMs and replicas move next',
  )

  return draft.decision({ name })
}

/**
 * Converts a drain plan to a rebalance plan. Blocked workloads become moves that are already
 * skipped, so that the drain's final message can give their reasons.
 */
function toRebalanceMoves(
  { blockers, copiedBytes: bytesToCopy, moves }: DrainPlan,
  source: DrainTarget,
): Pick<RebalanceRecord, 'moves' | 'plan'> {
  const blocked = blockers.slice(0, MAXIMUM_MOVES - moves.length)
  const noBytesToCopy = 0
  const skippedMoves = blocked.map(({ subject }, index) => ({
    ...moveWithoutTarget(subject, source.node, noBytesToCopy),
    number: moves.length + index + 1,
  }))

  const initialStatus = { copiedBytes: 0, message: '' }
  const waitingStatuses = moves.map(
    ({ number }): MoveStatus => ({ ...initialStatus, number, phase: 'Waiting' }),
  )

  const skippedStatuses = skippedMoves.map(({ number }, index): MoveStatus => {
    return { ...initialStatus, number, phase: 'Skipped', message: blocked[index]!.reason }
  })

  return {
    plan: {
      id: drainPlanId(source),
      objective: 'Spread',
      moves: [...moves, ...skippedMoves],
      copiedBytes: bytesToCopy,
      // The remaining fields are placeholders, because a drain is not planned for balance.
      imbalanceBefore: 0,
      imbalanceAfter: 0,
      resourceVersion: 0,
      summary: '',
    },
    moves: [...waitingStatuses, ...skippedStatuses],
  }
}

/**
 * Uncordons a node, cancels its drain and ends its maintenance mode. Moves that have started
 * continue. The VMs that left for the maintenance migrate back, unless `leaveVms` is set.
 */
export function decideRestoreNode(
  state: StateView,
  { leaveVms, node: name, stamp }: CommandOf<'RestoreNode'>,
): Decision {
  const node = findNode(state, name)
  const draft = createDraft(state, stamp)
  endDrain(draft, `node/${name}`, 'Cancelled', `${name} is back in service`)

  if (!node.spec.schedulable) {
    const returnsVms = !leaveVms
    draft.put('node', name, {
      ...withoutMaintenance(node, returnsVms),
      spec: { ...node.spec, schedulable: true },
    })
    draft.event('Normal', 'NodeUncordoned', `node/${name}`, 'marked schedulable')
  } else if (leaveVms && node.status.displacedVmUids) {
    // The node is already back in service: stop the return of the VMs that are still elsewhere.
    draft.put('node', name, withDisplacedVms(node, []))
  }

  return draft.decision({ name })
}

/** Uncordons a pool and cancels its drain. Moves that have started continue. */
export function decideRestorePool(
  state: StateView,
  { node, pool: name, stamp }: CommandOf<'RestorePool'>,
): Decision {
  const pool = findPool(state, name, node)
  const id = poolId(pool.spec.node, name)
  const draft = createDraft(state, stamp)
  endDrain(draft, `pool/${id}`, 'Cancelled', `${id} is back in service`)

  if (pool.spec.cordoned) {
    const { cordoned: _, ...spec } = pool.spec
    draft.put('pool', id, { ...pool, spec })
    draft.event('Normal', 'PoolUncordoned', `pool/${id}`, 'new volumes may be placed here')
  }

  return draft.decision({ name: id })
}
