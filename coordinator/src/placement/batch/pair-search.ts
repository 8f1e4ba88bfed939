/**
 * Maximizes the number of identical VMs that each get a primary and a failover node (see
 * `pairs.ts`). Lagrangian prices choose the primary nodes, a maximum flow the failover nodes, and
 * local search repairs the plan.
 */
import { createFailoverFlow, type FailoverFlow } from './failover-flow.ts'
import { createPairPlan, type PairPlan, type PairProblem } from './pairs.ts'
import { createLagrangianPrices } from './prices.ts'

/** What was found. */
export interface PairSearchResult {
  readonly plan: PairPlan
  /** Upper bound on the VMs in any plan. */
  readonly bound: number
}

/** How often prices are refined before the search begins, and evaluations each time. */
const ROUNDINGS = 8
const REFINEMENTS = 25
/** Trials of the search between two refinements, at most, and what they may cost in cells. */
const TRIALS_BETWEEN = 200
const MOST_TRIALS = 20_000
const MOST_CELLS = 2e8
/** Maximum nodes that a trial changes. */
const MOST_CHANGES = 3

/** How pairs are searched. */
export interface PairSearch {
  /** VMs to run on each node, as a baseline that the result must reach; none by default. */
  readonly start?: ArrayLike<number>
  /** Part of the usual effort. */
  readonly effort: number
}

/** Looks for the fullest plan until it is as full as the bound, or the effort is spent. */
export function searchPairs(
  problem: PairProblem,
  random: () => number,
  { effort, start }: PairSearch,
): PairSearchResult {
  const prices = createLagrangianPrices(problem, random)
  prices.level()

  const cover = createFailoverFlow(problem)
  const plan = createPairPlan(problem)
  const trial = createPairPlan(problem)

  const tryRunning = (running: ArrayLike<number>) => {
    for (let node = 0; node < problem.nodeCount; node++) trial.run(node, running[node]!)
    adopt(plan, trial, cover)
  }

  if (start) tryRunning(start)

  tryRunning(prices.best)

  for (let round = 0; round < effort * ROUNDINGS && plan.total < prices.bound; round++) {
    prices.refine(REFINEMENTS, plan.total + 1)
    tryRunning(prices.average.map((count) => Math.floor(count + random())))
  }

  const trials = effort * Math.min(MOST_TRIALS, Math.ceil(MOST_CELLS / plan.backups.length))
  for (let count = 1; count <= trials && plan.total < prices.bound; count++) {
    trial.copyFrom(plan)
    changeSome(problem, trial, random)
    adopt(plan, trial, cover)
    if (count % TRIALS_BETWEEN === 0) prices.refine(REFINEMENTS, plan.total + 1)
  }

  return { plan, bound: prices.bound }
}

/**
 * Completes a trial and adopts it unless it is worse, so that the search also moves between equally
 * full plans. The flow reassigns failover slots that lost their capacity; VMs left without one are
 * dropped.
 */
function adopt(plan: PairPlan, trial: PairPlan, cover: FailoverFlow): void {
  cover(trial)
  trial.trim()
  if (trial.total >= plan.total) plan.copyFrom(trial)
}

/** Runs one more VM on some node, and perhaps one more or fewer on others. */
function changeSome(problem: PairProblem, trial: PairPlan, random: () => number): void {
  const { nodeCount, primaries } = problem
  for (let changes = 1 + Math.floor(random() * MOST_CHANGES); changes > 0; changes--) {
    const node = Math.floor(random() * nodeCount)
    const more = changes === 1 || random() < 0.5 ? 1 : -1
    const running = trial.running[node]! + more
    if (running >= 0 && running <= primaries[node]!) trial.run(node, running)
  }
}
