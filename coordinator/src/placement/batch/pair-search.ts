/**
 * Maximizes the number of identical VMs that each get a primary and a failover node (see
 * `pairs.ts`). Lagrangian prices choose the primary nodes, a maximum flow the failover nodes, and
 * local search repairs the plan.
 */
import { createFailoverFlow, type FailoverFlow } from './failover-flow.ts'
import { createPairPlan, type PairPlan, type PairProblem } from './pairs.ts'
import { createLagrangianPrices } from './prices.ts'

export interface PairSearchResult {
  readonly plan: PairPlan
  /** Upper bound on the VMs in any plan. */
  readonly bound: number
}

/** Rounds of price refinement before the local search, and evaluations per round. */
const PRICING_ROUNDS = 8
const EVALUATIONS_PER_ROUND = 25
/** Local search trials between refinements, the trial limit, and the limit on trials × cells. */
const TRIALS_PER_REFINEMENT = 200
const MAX_TRIALS = 20_000
const MAX_CELLS = 2e8
/** Maximum nodes that a trial changes. */
const MAX_CHANGES = 3

export interface PairSearch {
  /** VMs to run on each node, as a baseline that the result must reach; none by default. */
  readonly start?: ArrayLike<number>
  /** Fraction of the usual search effort. */
  readonly effort: number
}

/** Searches for the plan with the most VMs, until it reaches the bound or the effort is spent. */
export function searchPairs(
  problem: PairProblem,
  random: () => number,
  { effort, start }: PairSearch,
): PairSearchResult {
  const prices = createLagrangianPrices(problem, random)
  prices.findUniformPrice()

  const assignFailover = createFailoverFlow(problem)
  const plan = createPairPlan(problem)
  const trial = createPairPlan(problem)

  const tryVmCounts = (running: ArrayLike<number>) => {
    for (let node = 0; node < problem.nodeCount; node++) trial.run(node, running[node]!)
    adoptUnlessWorse(plan, trial, assignFailover)
  }

  if (start) tryVmCounts(start)

  tryVmCounts(prices.best)

  for (let round = 0; round < effort * PRICING_ROUNDS && plan.total < prices.bound; round++) {
    prices.refine(EVALUATIONS_PER_ROUND, plan.total + 1)
    tryVmCounts(prices.average.map((count) => Math.floor(count + random())))
  }

  const trials = effort * Math.min(MAX_TRIALS, Math.ceil(MAX_CELLS / plan.backups.length))
  for (let count = 1; count <= trials && plan.total < prices.bound; count++) {
    trial.copyFrom(plan)
    perturb(problem, trial, random)
    adoptUnlessWorse(plan, trial, assignFailover)
    if (count % TRIALS_PER_REFINEMENT === 0) prices.refine(EVALUATIONS_PER_ROUND, plan.total + 1)
  }

  return { plan, bound: prices.bound }
}

/**
 * Completes a trial and adopts it unless it is worse, so that the search also moves between equally
 * full plans. The flow reassigns failover slots that lost their capacity; VMs left without one are
 * dropped.
 */
function adoptUnlessWorse(plan: PairPlan, trial: PairPlan, assignFailover: FailoverFlow): void {
  assignFailover(trial)
  trial.trim()
  if (trial.total >= plan.total) plan.copyFrom(trial)
}

/** Runs one more VM on some node, and perhaps one more or fewer on others. */
function perturb(problem: PairProblem, trial: PairPlan, random: () => number): void {
  const { nodeCount, primaries } = problem
  for (let changes = 1 + Math.floor(random() * MAX_CHANGES); changes > 0; changes--) {
    const node = Math.floor(random() * nodeCount)
    const delta = changes === 1 || random() < 0.5 ? 1 : -1
    const running = trial.running[node]! + delta
    if (running >= 0 && running <= primaries[node]!) trial.run(node, running)
  }
}
