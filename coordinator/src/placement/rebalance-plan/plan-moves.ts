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
import { CPU, type Fleet, MEMORY } from '../fleet/index.ts'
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

/** The objective and limits of a rebalance. */
export interface PlanRequest {
  readonly objective: RebalanceObjective
  /** The maximum number of bytes to copy; 0 for no limit. */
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
const EVALUATIONS_PER_WORKLOAD = 3_000
/** The range of the cap on total evaluations, which keeps planning within about two seconds. */
const MAX_EVALUATION_CAP = 400_000
const MIN_EVALUATION_CAP = 100_000
/** The cost of reading a VM's or volume's rules, in evaluations. */
const COST_OF_RULES = 6

/**
 * Plans moves for the current state, starting with those that make volumes compliant again. Raises
 * INVALID_ARGUMENT for an invalid selector, FAILED_PRECONDITION for an objective whose metrics are
 * not collected.
 */
export function planMoves(state: StateView, request: PlanRequest): Omit<RebalancePlan, 'id'> {
  const view = fleetView(state)

  // Planning modifies `fleet`. The moves are replayed from `initialFleet` to describe them.
  const initialFleet = withImmovablePinned(view)
  const fleet = initialFleet.clone()
  const nodes = participatingNodes(view, request.labelSelector)

  // A budget of 0 means that any amount of data may be copied.
  const budgetBytes = request.budgetBytes || Number.POSITIVE_INFINITY
  const { maximumMoves, migrationTargets: targets, objective, seed } = request
  const loads = new Map(Object.entries(request.loads ?? {}))
  if (targets) pinAllBut(fleet, targets)

  const ownRules = moveRules(view, targets === undefined)
  const rules = targets ? limitedToTargets(ownRules, targets) : ownRules

  // Repairs move replicas that violate their rules, and are applied to `fleet`. A request with
  // migration targets allows only VM migrations, so it gets no repairs.
  const repairs = targets ? [] : planRepairs(view, fleet, { budgetBytes, maximumMoves, nodes })
  const repairBytes = repairs.reduce((sum, { copiedBytes }) => sum + copiedBytes, 0)
  const hasMovesLeft = repairs.length < maximumMoves

  // Improve the objective with the moves and bytes that the repairs have left over.
  const search = planRebalance(fleet, rules, {
    objective: resolveObjective(view, objective, loads),
    nodes,
    seed,
    maximumMoves: maximumMoves - repairs.length,
    evaluations: hasMovesLeft ? evaluationsFor(fleet.vms.size + fleet.volumes.size) : 0,
    // Migration targets override `evaluations`.
    ...(targets && searchOptionsFor(targets)),
    ...(request.budgetBytes > 0 && { budgetBytes: budgetBytes - repairBytes }),
  })

  const describedMoves = describeMoves(view, initialFleet, [...repairs, ...search.moves], loads)
  const copiedBytes = describedMoves.reduce((sum, move) => sum + move.copiedBytes, 0)
  const searchSummary = summaryOf(
    objective,
    describedMoves.slice(repairs.length),
    copiedBytes - repairBytes,
    [search.before.score, search.after.score],
  )

  return {
    objective,
    moves: describedMoves,
    copiedBytes,
    imbalanceBefore: search.before.score,
    imbalanceAfter: search.after.score,
    summary:
      repairs.length > 0 ? `${repairsText(repairs.length)}; ${searchSummary}` : searchSummary,
    resourceVersion: state.revision,
  }
}

function repairsText(count: number): string {
  return count === 1 ? '1 move fixes a rule violation' : `${count} moves fix rule violations`
}

/**
 * How many candidate placements the search may evaluate for this number of workloads. The cap keeps
 * planning from blocking for longer than the heartbeat timeout. It is lower in large clusters,
 * where reading each workload's rules uses part of that time.
 */
function evaluationsFor(workloads: number): number {
  const cap = Math.max(MIN_EVALUATION_CAP, MAX_EVALUATION_CAP - COST_OF_RULES * workloads)
  return Math.min(cap, EVALUATIONS_PER_WORKLOAD * workloads)
}

/** Marks with 1 each online node that matches the selector. Moves involve only these nodes. */
function participatingNodes(view: FleetView, labelSelector: string): Uint8Array {
  const selects = parseSelector(labelSelector)
  return Uint8Array.from(view.nodes, (node) =>
    node?.status.phase === 'Online' && selects(node.meta.labels) ? 1 : 0,
  )
}

/**
 * Converts planned moves from row numbers to names, and adds reasons and dependencies. Changes of
 * the failover node are omitted, because they follow from the VM and replica moves.
 */
function describeMoves(
  view: FleetView,
  fleet: Fleet,
  planned: readonly (PlannedMove | Repair)[],
  loads: VmCpuLoads,
): Move[] {
  const simulatedFleet = fleet.clone()
  const describedMoves: Move[] = []
  for (const move of planned) {
    const changesOnlyFailoverNode = move.kind === 'Standby'
    if (!changesOnlyFailoverNode) {
      const described = describeMove(view, simulatedFleet, move, loads)
      describedMoves.push({
        ...described,
        number: describedMoves.length + 1,
        after: prerequisiteMoves(view.state, describedMoves, described),
      })
    }

    applyMove(simulatedFleet, move)
  }

  return describedMoves
}

/**
 * Converts a planned replica or VM move to its API form, with names instead of indexes and a reason
 * for the user. `fleet` must be in the state just before the move, because the reason compares the
 * utilization of the source and target nodes.
 */
function describeMove(
  { state }: FleetView,
  fleet: Fleet,
  planned: PlannedMove | Repair,
  loads: VmCpuLoads,
): Omit<Move, 'number' | 'after'> {
  const { copiedBytes, fromNode, fromPool, gain, kind, memoryBytes, subject, toNode, toPool } =
    planned

  const fromName = fleet.nodes[fromNode]!.name
  const toName = fleet.nodes[toNode]!.name

  const percent = (fraction: number) => `${(fraction * 100).toFixed(1)} %`
  const compareUsage = (share: (node: number) => number, resource: string) =>
    `${fromName} has ${percent(share(fromNode))} of its ${resource} in use, ` +
    `${toName} ${percent(share(toNode))}`

  if (kind === 'Replica') {
    return {
      kind,
      fromNode: fromName,
      toNode: toName,
      copiedBytes,
      gain,
      subject: `volume/${subject}`,
      fromPool: fleet.pools[fromPool!]!.name,
      toPool: fleet.pools[toPool!]!.name,
      // A repair carries its own reason: the rule violation that it fixes.
      reason:
        'why' in planned
          ? planned.why
          : `${compareUsage(storageShare(fleet), 'storage')}: moves ${formatSize(copiedBytes)}`,
    }
  }

  // The subject is a VM. Only a running one migrates live, which copies its memory.
  const isLive = state.virtualMachines.get(subject)?.status.phase === 'Running'
  const loadCpus = (loads.get(subject) ?? 0) / 1_000
  return {
    kind: isLive ? 'Migrate' : 'Restart',
    fromNode: fromName,
    toNode: toName,
    fromPool: '',
    toPool: '',
    gain,
    subject: `vm/${subject}`,
    copiedBytes: isLive ? memoryBytes : 0,
    reason:
      loads.size > 0
        ? `${compareUsage(cpuLoadShare(fleet, loads), 'CPU time')}: moves ${loadCpus} CPUs of load`
        : `${compareUsage(memoryShare(fleet), 'memory')}: moves ${formatSize(memoryBytes)}`,
  }
}

/** Returns a function that gives the provisioned fraction of a node's total pool capacity. */
function storageShare({ poolCapacity, poolProvisioned, poolsOf }: Fleet): (node: number) => number {
  return (node) => {
    const sum = (bytesByPool: Float64Array) =>
      poolsOf(node).reduce((bytes, pool) => bytes + bytesByPool[pool]!, 0)

    return sum(poolProvisioned) / sum(poolCapacity)
  }
}

/**
 * Returns a function that gives the measured CPU load of a node's VMs as a fraction of capacity.
 */
function cpuLoadShare({ columns, vms }: Fleet, loads: VmCpuLoads): (node: number) => number {
  return (node) => {
    let millis = 0
    for (const [name, load] of loads) {
      if (vms.get(name)?.node === node) millis += load
    }

    return millis / columns[CPU]!.capacity[node]!
  }
}

/** Returns a function that gives the fraction of a node's memory that its VMs reserve. */
function memoryShare({ columns }: Fleet): (node: number) => number {
  return (node) => columns[MEMORY]!.used[node]! / columns[MEMORY]!.capacity[node]!
}

/**
 * The sequence numbers of the earlier moves that must finish before this move starts: moves away
 * from its target node, which free capacity there, and moves of a related subject. Subjects are
 * related if they are the same, or if one is a VM and the other is a volume of that VM.
 */
function prerequisiteMoves(
  state: StateView,
  earlier: readonly Move[],
  { subject, toNode }: Pick<Move, 'subject' | 'toNode'>,
): number[] {
  // Subjects have the form "vm/<name>" or "volume/<name>".
  const volumesOf = (vm: string) =>
    state.virtualMachines
      .get(vm.slice('vm/'.length))
      ?.status.disks.map(({ volume }) => `volume/${volume}`) ?? []

  const subjectAndVolumes = new Set([subject, ...volumesOf(subject)])
  const isRelated = (other: string) =>
    subjectAndVolumes.has(other) || (other.startsWith('vm/') && volumesOf(other).includes(subject))

  return earlier
    .filter((move) => move.fromNode === toNode || isRelated(move.subject))
    .map(({ number }) => number)
}

/** Summarizes a plan for the user: its moves, the bytes copied, and the change in imbalance. */
function summaryOf(
  objective: RebalanceObjective,
  moves: readonly Move[],
  copiedBytes: number,
  [before, after]: readonly [number, number],
): string {
  const formatScore = (score: number) => score.toFixed(4)
  const noun = moves.length > 1 ? 'moves' : 'move'
  const movesText = `${moves.length} ${noun} copying ${formatSize(copiedBytes)}`

  // The capacity score means nothing to users and can be negative, so it is not shown.
  if (objective === 'Capacity') {
    return moves.length === 0
      ? 'no move frees enough capacity to justify the copying'
      : `${movesText} free capacity for more workloads`
  }

  if (moves.length === 0) {
    return `no move justifies the copying; the imbalance stays ${formatScore(before)}`
  }

  return `${movesText} lower the imbalance from ${formatScore(before)} to ${formatScore(after)}`
}
