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
/** Local search trials between refinements, and the trial limit. */
const TRIALS_PER_REFINEMENT = 200
const MAX_TRIALS = 20_000
/** The limit on the work of the local search: trials × nodes × failure groups. */
const MAX_WORK = 2e8
/** Maximum nodes that a trial changes. */
const MAX_CHANGES = 3

export interface PairSearch {
  /** VMs to run on each node, as a baseline that the result must reach; none by default. */
  readonly start?: ArrayLike<number>
  /** Fraction of the usual search effort. */
  readonly effort: number
}

/**
 * Searches for the plan that gives the most identical VMs both a node and a failover node. Returns
 * the best plan found and an upper bound on the VMs in any plan. Stops early if the plan reaches
 * the bound, because it is then optimal.
 */
export function searchPairs(
  problem: PairProblem,
  random: () => number,
  { effort, start }: PairSearch,
): PairSearchResult {
  // Lagrangian prices give the upper bound, and suggest how many VMs each node should run.
  const prices = createLagrangianPrices(problem, random)
  prices.findUniformPrice()

  // `prices.refine` updates both arrays in place.
  const { average: averageVmCounts, best: vmCountsAtLowestBound } = prices

  const assignFailover = createFailoverFlow(problem)
  const plan = createPairPlan(problem)
  const trial = createPairPlan(problem)

  /** Tries these VM counts per node, and keeps the result in `plan` unless it is worse. */
  const tryVmCounts = (running: ArrayLike<number>) => {
    for (let node = 0; node < problem.nodeCount; node++) trial.run(node, running[node]!)
    adoptUnlessWorse(plan, trial, assignFailover)
  }

  if (start) tryVmCounts(start)

  tryVmCounts(vmCountsAtLowestBound)

  // Refine the prices, and try the fractional VM counts that they suggest, rounded at random. A
  // bound below `plan.total + 1` proves the plan optimal, so refinement may stop there.
  for (let round = 0; round < effort * PRICING_ROUNDS && plan.total < prices.bound; round++) {
    prices.refine(EVALUATIONS_PER_ROUND, plan.total + 1)
    tryVmCounts(averageVmCounts.map((count) => Math.floor(count + random())))
  }

  // Local search: make small random changes to the best plan, and sometimes tighten the bound.
  // Each trial copies the plan's node × failure group table of failover slots (`backups`).
  const workPerTrial = plan.backups.length
  const maxTrials = effort * Math.min(MAX_TRIALS, Math.ceil(MAX_WORK / workPerTrial))
  for (let trialNumber = 1; trialNumber <= maxTrials && plan.total < prices.bound; trialNumber++) {
    trial.copyFrom(plan)
    perturb(problem, trial, random)
    adoptUnlessWorse(plan, trial, assignFailover)

    if (trialNumber % TRIALS_PER_REFINEMENT === 0) {
      prices.refine(EVALUATIONS_PER_ROUND, plan.total + 1)
    }
  }

  return { plan, bound: prices.bound }
}

/**
 * Assigns failover nodes to the VMs of `trial`, drops the VMs that get none, and copies the result
 * into `plan` unless it has fewer VMs. Accepting ties lets the search move between equally good
 * plans.
 */
function adoptUnlessWorse(plan: PairPlan, trial: PairPlan, assignFailover: FailoverFlow): void {
  assignFailover(trial)
  trial.trim()
  if (trial.total >= plan.total) plan.copyFrom(trial)
}

/**
 * Makes a random move for the local search: adds or removes one VM on each of a few random nodes.
 * The last change always tries to add a VM. Changes beyond a node's limits are skipped.
 */
function perturb(problem: PairProblem, trial: PairPlan, random: () => number): void {
  const { nodeCount, primaries: maxVmsByNode } = problem
  for (let changesLeft = 1 + Math.floor(random() * MAX_CHANGES); changesLeft > 0; changesLeft--) {
    const node = Math.floor(random() * nodeCount)
    const addsVm = changesLeft === 1 || random() < 0.5
    const vmCount = trial.running[node]! + (addsVm ? 1 : -1)
    if (vmCount >= 0 && vmCount <= maxVmsByNode[node]!) trial.run(node, vmCount)
  }
}
