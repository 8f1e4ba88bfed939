/**
 * Plans a rebalance: first the moves that fix rule violations, then those that improve the
 * objective.
 */
import {
  formatSize,
  type Move,
  parseSelector,
  type RebalanceObjective,
  type RebalancePlan,
} from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import { CPU, type Fleet } from '../fleet/index.ts'
import { applyMove, type PlannedMove, planRebalance } from '../rebalance-search/index.ts'
import { type FleetView, fleetView } from '../view/index.ts'
import {
  limitedToTargets,
  type MigrationTargets,
  pinAllBut,
  searchOptionsFor,
} from './migrations-only.ts'
import { moveRules, withImmovablePinned } from './move-rules.ts'
import { resolveObjective, type VmCpuLoads } from './objectives.ts'
import { planRepairs, type Repair } from './repairs.ts'

/** What to plan. */
export interface PlanRequest {
  readonly objective: RebalanceObjective
  /** Most bytes to copy; 0 for no limit. */
  readonly budgetBytes: number
  /** At least 1. */
  readonly maximumMoves: number
  /** Kubernetes label selector of the participating nodes; empty for all. */
  readonly labelSelector: string
  readonly seed: number
  /** For the Load objective: CPU usage in millicores, by VM name. */
  readonly loads?: Readonly<Record<string, number>>
  /** If set, only these VMs move, and no replica does. */
  readonly migrationTargets?: MigrationTargets
}

/** Placements that the search evaluates per VM and volume. */
const EVALUATIONS_EACH = 3_000
/** At most in all, and at least where there is much: a plan costs at most about two seconds. */
const EVALUATIONS = 400_000
const LEAST_EVALUATIONS = 100_000
/** The cost of reading a VM's or volume's rules, in evaluations. */
const COST_OF_RULES = 6

/**
 * Plans moves for the current state, starting with those that make volumes compliant again. Raises
 * INVALID_ARGUMENT for an invalid selector, FAILED_PRECONDITION for an objective whose metrics are
 * not collected.
 */
export function planMoves(state: StateView, request: PlanRequest): Omit<RebalancePlan, 'id'> {
  const view = fleetView(state)
  const now = withImmovablePinned(view)
  const fleet = now.clone()
  const nodes = nodesTakingPart(view, request.labelSelector)
  const budgetBytes = request.budgetBytes || Number.POSITIVE_INFINITY
  const { maximumMoves, migrationTargets: targets, objective, seed } = request
  const loads = new Map(Object.entries(request.loads ?? {}))
  if (targets) pinAllBut(fleet, targets)

  const rules = targets ? limitedToTargets(moveRules(view), targets) : moveRules(view)
  const repairs = targets ? [] : planRepairs(view, fleet, { budgetBytes, maximumMoves, nodes })
  const spentBytes = repairs.reduce((sum, { copiedBytes }) => sum + copiedBytes, 0)
  const { after, before, moves } = planRebalance(fleet, rules, {
    objective: resolveObjective(view, objective, loads),
    nodes,
    seed,
    maximumMoves: maximumMoves - repairs.length,
    evaluations:
      repairs.length < maximumMoves ? evaluationsFor(fleet.vms.size + fleet.volumes.size) : 0,
    ...(targets && searchOptionsFor(targets)),
    ...(request.budgetBytes > 0 && { budgetBytes: budgetBytes - spentBytes }),
  })

  const told = tellMoves(view, now, [...repairs, ...moves], loads)
  const copiedBytes = told.reduce((sum, move) => sum + move.copiedBytes, 0)
  return {
    objective,
    moves: told,
    copiedBytes,
    imbalanceBefore: before.score,
    imbalanceAfter: after.score,
    summary: [
      ...(repairs.length > 0 ? [repairsText(repairs.length)] : []),
      summaryOf(objective, told.slice(repairs.length), copiedBytes - spentBytes, [
        before.score,
        after.score,
      ]),
    ].join('; '),
    resourceVersion: state.revision,
  }
}

function repairsText(count: number): string {
  return count === 1 ? '1 move fixes a rule violation' : `${count} moves fix rule violations`
}

/** The evaluation budget, so that planning never blocks for longer than the heartbeat timeout. */
function evaluationsFor(workloads: number): number {
  const most = Math.max(LEAST_EVALUATIONS, EVALUATIONS - COST_OF_RULES * workloads)
  return Math.min(most, EVALUATIONS_EACH * workloads)
}

/** The selected online nodes: the only sources and targets of moves. */
function nodesTakingPart(view: FleetView, labelSelector: string): Uint8Array {
  const selects = parseSelector(labelSelector)
  return Uint8Array.from(view.nodes, (node) =>
    node?.status.phase === 'Online' && selects(node.meta.labels) ? 1 : 0,
  )
}

/**
 * The moves by name, with reasons. Failover node changes are omitted: they follow the data and the
 * VM.
 */
function tellMoves(
  view: FleetView,
  fleet: Fleet,
  planned: readonly (PlannedMove | Repair)[],
  loads: VmCpuLoads,
): Move[] {
  const shadow = fleet.clone()
  const told: Move[] = []
  for (const move of planned) {
    if (move.kind !== 'Standby') {
      const one = tellMove(view, shadow, move, loads)
      told.push({ ...one, number: told.length + 1, after: requirements(view.state, told, one) })
    }

    applyMove(shadow, move)
  }

  return told
}

function tellMove(
  { state }: FleetView,
  fleet: Fleet,
  planned: PlannedMove | Repair,
  loads: VmCpuLoads,
): Omit<Move, 'number' | 'after'> {
  const {
    copiedBytes,
    fromNode: fromHost,
    fromPool,
    gain,
    kind,
    memoryBytes,
    subject,
    toNode: toHost,
    toPool,
  } = planned

  const fromNode = fleet.nodes[fromHost]!.name
  const toNode = fleet.nodes[toHost]!.name
  const percent = (part: number) => `${(part * 100).toFixed(1)} %`
  const compare = (share: (node: number) => number, what: string) =>
    `${fromNode} has ${percent(share(fromHost))} of its ${what} in use, ${toNode} ${percent(share(toHost))}`
  if (kind === 'Replica') {
    return {
      kind,
      fromNode,
      toNode,
      copiedBytes,
      gain,
      subject: `volume/${subject}`,
      fromPool: fleet.pools[fromPool!]!.name,
      toPool: fleet.pools[toPool!]!.name,
      reason:
        'why' in planned
          ? planned.why
          : `${compare(storageShare(fleet), 'storage')}: moves ${formatSize(copiedBytes)}`,
    }
  }

  const live = state.virtualMachines.get(subject)?.status.phase === 'Running'
  return {
    kind: live ? 'Migrate' : 'Restart',
    fromNode,
    toNode,
    fromPool: '',
    toPool: '',
    gain,
    subject: `vm/${subject}`,
    copiedBytes: live ? memoryBytes : 0,
    reason:
      loads.size > 0
        ? `${compare(busyShare(fleet, loads), 'CPU time')}: moves ${(loads.get(subject) ?? 0) / 1_000} CPUs of load`
        : `${compare(memoryShare(fleet), 'memory')}: moves ${formatSize(memoryBytes)}`,
  }
}

function storageShare({ poolCapacity, poolPromised, poolsOf }: Fleet): (node: number) => number {
  return (node) => {
    const sum = (of: Float64Array) => poolsOf(node).reduce((bytes, pool) => bytes + of[pool]!, 0)
    return sum(poolPromised) / sum(poolCapacity)
  }
}

function busyShare({ columns, vms }: Fleet, loads: VmCpuLoads): (node: number) => number {
  return (node) => {
    let millis = 0
    for (const [name, load] of loads) {
      if (vms.get(name)?.node === node) millis += load
    }

    return millis / columns[CPU]!.capacity[node]!
  }
}

function memoryShare({ columns }: Fleet): (node: number) => number {
  return (node) => columns[0]!.used[node]! / columns[0]!.capacity[node]!
}

/**
 * Numbers of the earlier moves that must finish first: those that free capacity on the target node,
 * and those of the same resource, or of a VM and its data.
 */
function requirements(
  state: StateView,
  earlier: readonly Move[],
  { subject, toNode }: Pick<Move, 'subject' | 'toNode'>,
): number[] {
  const volumesOf = (vm: string) =>
    state.virtualMachines.get(vm.slice(3))?.status.disks.map(({ volume }) => `volume/${volume}`) ??
    []

  const kin = new Set([subject, ...volumesOf(subject)])
  const together = (other: string) =>
    kin.has(other) || (other.startsWith('vm/') && volumesOf(other).includes(subject))

  return earlier
    .filter((move) => move.fromNode === toNode || together(move.subject))
    .map(({ number }) => number)
}

function summaryOf(
  objective: RebalanceObjective,
  moves: readonly Move[],
  copiedBytes: number,
  [before, after]: readonly [number, number],
): string {
  const number = (score: number) => score.toFixed(4)
  const many = `${moves.length} move${moves.length > 1 ? 's' : ''} copying ${formatSize(copiedBytes)}`
  // What capacity is measured by has no meaning to people, and can be negative.
  if (objective === 'Capacity') {
    return moves.length === 0
      ? 'no move frees enough capacity to justify the copying'
      : `${many} free capacity for more workloads`
  }

  if (moves.length === 0) {
    return `no move justifies the copying; the imbalance stays ${number(before)}`
  }

  return `${many} lower the imbalance from ${number(before)} to ${number(after)}`
}
