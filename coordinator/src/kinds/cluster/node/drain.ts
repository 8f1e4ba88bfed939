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

/** Moves in a domain are bounded only by the per-node limits. */
const NO_LIMIT = 1_000_000

/** Takes a node out of scheduling and begins to empty it; one drain of a node at a time. */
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
  return draft.decision({ name, ...empty(draft, { node: name, vmsOnly }, subject, command) })
}

/** Closes a pool to new volumes and begins to empty it; one drain of a pool at a time. */
export function decideDrainPool(state: StateView, command: CommandOf<'DrainPool'>): Decision {
  const { node, pool: name, stamp } = command
  const pool = findPool(state, name, node)
  const id = poolId(pool.spec.node, name)
  const draft = createDraft(state, stamp)
  if (!pool.spec.cordoned) {
    const closed = { ...pool, spec: { ...pool.spec, cordoned: true } }
    draft.put('pool', id, closed)
    draft.event('Normal', 'PoolCordoned', `pool/${id}`, whyPoolClosed(closed) ?? '')
  }

  const emptied = { node: pool.spec.node, pool: name }
  const outcome = empty(draft, emptied, `pool/${id}`, command)
  const { blockers, moves } = outcome.drain
  if (moves.length === 0 && blockers.length > 0) {
    const why = new Map(blockers.map(({ reason, subject }) => [subject, reason]))
    const told = summarizeBlockers([...why.keys()], (one) => why.get(one))
    draft.event('Warning', 'PoolNotEmptied', `pool/${id}`, `nothing can be moved: ${told}`)
  }

  return draft.decision({ name: id, ...outcome })
}

/** How something is emptied. */
type Wishes = Pick<
  CommandOf<'DrainNode'>,
  'approved' | 'bandwidthBytesPerSecond' | 'busy' | 'concurrency'
>

/** Begins the moves that empty something, unless they are under way or there are none. */
function empty(
  draft: Draft,
  emptied: DrainTarget,
  subject: string,
  { approved, bandwidthBytesPerSecond = 0, busy, concurrency }: Wishes,
): { readonly drain: DrainPlan; readonly operation?: string } {
  const { stamp, state } = draft
  const kind = emptied.pool === undefined ? 'NodeDrain' : 'PoolDrain'
  const running = state.runningOperation(kind, subject)
  const hasPods = emptied.pool === undefined && isEvicted(findNode(state, emptied.node))
  // A client that approved a plan and got no response is retrying.
  if (running && approved && state.rebalances.get(running.meta.name)?.approved === approved.id) {
    return { operation: running.meta.name, drain: approved }
  }

  if (approved) requireNoConflict(state, subject, 'plan', 'cannot start this plan')

  if (running && state.rebalances.get(running.meta.name)?.plan.id !== drainPlanId(emptied)) {
    requireNoConflict(state, subject, 'plan', 'cannot switch between a drain and maintenance mode')
  }

  const changed = approved && whyDrainPlanStale(state, stamp, emptied, approved, hasPods)
  if (changed !== undefined) {
    refusePrecondition(`${subject} has changed since this was planned: ${changed}`, 'plan again')
  }

  const drain = approved ?? planDrain(state, stamp, emptied, hasPods, busy)
  if (running) return { operation: running.meta.name, drain }
  if (drain.moves.length === 0 && !hasPods) return { drain }

  const { copiedBytes, moves } = drain
  const name = drainTargetName(emptied)
  const summary = `draining ${name}: ${moves.length} moves, ${formatSize(copiedBytes)} to copy`
  const operation = startOperation(draft, kind, subject, summary)
  draft.put('rebalance', operation, {
    operation,
    ...movesOf(hasPods && !approved ? NOTHING_YET : drain, emptied),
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
    owed: { bytes: 0, at: stamp.now },
  })

  return { operation, drain }
}

/** Where things go is planned when the pods have left. */
const NOTHING_YET: DrainPlan = { blockers: [], copiedBytes: 0, moves: [] }

/** Whether the node's pods get evicted. */
export function isEvicted({ meta }: Node): boolean {
  return EVICTS_LABEL in meta.labels
}

/** The pods of a node that is drained leave; with the last one the moves begin. */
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
    const told = { podsLeft, message }
    if (eviction.podsLeft !== podsLeft || eviction.message !== message) {
      putRebalance(draft, { ...record, eviction: told })
    }

    return draft.decision({ name, operation: record.operation })
  }

  const emptied = drainTargetOf(record)!
  const planned = record.approved ? {} : movesOf(planDrain(state, stamp, emptied), emptied)
  putRebalance(draft, { ...record, ...planned })
  draft.event(
    'Normal',
    'NodeEvicted',
    `node/${name}`,
    'pods are evicted; VMs and replicas move next',
  )

  return draft.decision({ name })
}

/** What cannot leave is in the plan too, skipped from the start, so that the end can say why. */
function movesOf(
  { blockers, copiedBytes, moves }: DrainPlan,
  emptied: DrainTarget,
): Pick<RebalanceRecord, 'moves' | 'plan'> {
  const blocked = blockers.slice(0, MAXIMUM_MOVES - moves.length)
  const stay = blocked.map(({ subject }, index) => ({
    ...moveWithoutTarget(subject, emptied.node, 0),
    number: moves.length + index + 1,
  }))

  const status = { copiedBytes: 0, message: '' }
  return {
    plan: {
      id: drainPlanId(emptied),
      objective: 'Spread',
      moves: [...moves, ...stay],
      copiedBytes,
      imbalanceBefore: 0,
      imbalanceAfter: 0,
      resourceVersion: 0,
      summary: '',
    },
    moves: [
      ...moves.map(({ number }): MoveStatus => ({ ...status, number, phase: 'Waiting' })),
      ...stay.map(({ number }, index): MoveStatus => {
        return { ...status, number, phase: 'Skipped', message: blocked[index]!.reason }
      }),
    ],
  }
}

/** Takes a node back into scheduling; a drain begins no further move. */
export function decideRestoreNode(
  state: StateView,
  { leaveVms, node: name, stamp }: CommandOf<'RestoreNode'>,
): Decision {
  const node = findNode(state, name)
  const draft = createDraft(state, stamp)
  endDrain(draft, `node/${name}`, 'Cancelled', `${name} is back in service`)

  if (!node.spec.schedulable) {
    draft.put('node', name, {
      ...withoutMaintenance(node, !leaveVms),
      spec: { ...node.spec, schedulable: true },
    })
    draft.event('Normal', 'NodeUncordoned', `node/${name}`, 'marked schedulable')
  } else if (leaveVms && node.status.displacedVmUids) {
    draft.put('node', name, withDisplacedVms(node, []))
  }

  return draft.decision({ name })
}

/** Opens a pool to new volumes; a drain begins no further move. */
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
