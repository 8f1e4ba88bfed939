/**
 * Plans a rebalance whose moves never break a rule. Each stage searches for placements worth their
 * copied bytes, with a falling threshold, and appends the direct moves to them. The most valuable
 * moves therefore come first.
 */

import type { Fleet } from '../fleet/index.ts'
import { createSeededRandom } from '../seeded-random.ts'
import { createAllowedPlacements } from './allowed-placements.ts'
import { anneal, applyUnitPlacements } from './anneal.ts'
import { runGreedyDescent, SMALLEST_GAIN } from './descend.ts'
import { numberMoves, type PlannedMove, type RebalanceStep } from './moves.ts'
import type { Objective } from './objective.ts'
import { takeSteps } from './order.ts'
import { createRebalanceState } from './search-state.ts'
import { moveCostBytes, type RebalanceSearch } from './targets.ts'
import {
  buildMoveUnits,
  type MoveRules,
  type MoveUnit,
  type UnitPlacement,
  writePlacement,
} from './units.ts'

/** The objective and limits of a rebalance search. */
export interface RebalanceOptions {
  readonly objective: Objective
  /** The maximum number of volume bytes to copy; unlimited by default. */
  readonly budgetBytes?: number
  /** Unlimited by default. */
  readonly maximumMoves?: number
  /** 1 for nodes that VMs and replicas may move from or to; all by default. */
  readonly nodes?: Uint8Array
  /**
   * How heavily copying is penalized. Copying all provisioned bytes costs this factor times the
   * score that remains after the first greedy descent. With 0, any gain justifies a copy.
   * Defaults to 1.5.
   */
  readonly thrift?: number
  /** Equal fleets, rules and options give equal plans. */
  readonly seed: number
  /**
   * Approximate number of placements to evaluate; by default 150 per workload per node, up to ten
   * million.
   */
  readonly evaluations?: number
}

/** A score and the weighted share of each term in it. */
export interface ScoreBreakdown {
  readonly score: number
  readonly terms: readonly number[]
}

export interface RebalancePlan {
  readonly moves: readonly PlannedMove[]
  /** Bytes of volumes. */
  readonly copiedBytes: number
  readonly before: ScoreBreakdown
  readonly after: ScoreBreakdown
  /** The number of placements that were evaluated. */
  readonly evaluations: number
}

/** The copy penalties (`thrift`) of the stages before the last. */
const EARLY_COPY_PENALTIES = [10, 6, 4, 2.5]
const DEFAULT_COPY_PENALTY = 1.5
const EVALUATIONS_PER_PAIR = 150
const MAXIMUM_EVALUATIONS = 10_000_000

/**
 * Plans the moves of a rebalance, without modifying `fleet`. The search runs in stages with a
 * falling penalty for copying data (`thrift`), so that the most valuable moves come first.
 */
export function planRebalance(
  fleet: Fleet,
  rules: MoveRules,
  options: RebalanceOptions,
): RebalancePlan {
  const context = createSearchContext(fleet.clone(), rules, options)
  const before = breakdownOf(context.searchState.parts())
  const finalPenalty = options.thrift ?? DEFAULT_COPY_PENALTY
  const copyPenalties = [
    ...EARLY_COPY_PENALTIES.filter((early) => early > finalPenalty),
    finalPenalty,
  ]

  const steps: RebalanceStep[] = []
  for (const [stage, copyPenalty] of copyPenalties.entries()) {
    runStage(context, steps, { copyPenalty, stagesLeft: copyPenalties.length - stage })
  }

  return {
    moves: numberMoves(fleet, steps, before.score),
    copiedBytes: steps.reduce((sum, step) => sum + step.copiedBytes, 0),
    before,
    after: breakdownOf(steps.at(-1)?.parts ?? before.terms),
    evaluations: context.searchState.probes(),
  }
}

function breakdownOf(terms: readonly number[]): ScoreBreakdown {
  return { score: terms.reduce((sum, term) => sum + term, 0), terms }
}

type SearchContext = ReturnType<typeof createSearchContext>

/**
 * Creates the state that all search stages share: the units to move (a VM with its volumes, or a
 * single volume), their loads and rules, and the total number of placements to evaluate.
 */
function createSearchContext(fleet: Fleet, rules: MoveRules, options: RebalanceOptions) {
  const { places, units } = buildMoveUnits(fleet, rules)
  const searchState = createRebalanceState(fleet, units, places, options.objective)
  const allowedPlacements = createAllowedPlacements({
    fleet,
    rules,
    units,
    places: searchState.places,
    nodes: options.nodes,
    fullness: searchState.fullness,
  })

  const movable = units.filter(allowedPlacements.movable)

  // Dynamic rules depend on where other workloads are, so they need `fleet` to follow every move.
  const hasDynamicRules = units.some(
    ({ dynamic, volumes }) => dynamic || volumes.some((volume) => volume.dynamic),
  )

  return {
    fleet,
    options,
    units,
    searchState,
    allowedPlacements,
    movable,
    random: createSeededRandom(options.seed),
    evaluations:
      options.evaluations ??
      Math.min(EVALUATIONS_PER_PAIR * movable.length * fleet.nodeCount, MAXIMUM_EVALUATIONS),
    /** Places the lifted unit. Also updates the fleet, if dynamic rules read it. */
    put(unit: MoveUnit, placement: UnitPlacement): void {
      searchState.put(placement)
      if (hasDynamicRules) writePlacement(fleet, unit, placement)
    },
    /** The price of a copied byte at a copy penalty of 1; set after the first greedy descent. */
    basePrice: undefined as number | undefined,
  }
}

/**
 * Runs one stage of the rebalance search: finds better placements, applies the worthwhile steps
 * toward them and appends these to `steps`. `copyPenalty` scales the price of a copied byte. The
 * remaining evaluations are shared among `stagesLeft` stages, including this stage.
 */
function runStage(
  context: SearchContext,
  steps: RebalanceStep[],
  { stagesLeft, copyPenalty }: { readonly copyPenalty: number; readonly stagesLeft: number },
): void {
  const { searchState, random, evaluations, fleet, movable, options } = context
  const spentBytes = steps.reduce((sum, step) => sum + step.copiedBytes, 0)
  const unpricedSearch: RebalanceSearch = {
    ...context,
    nodeCount: fleet.nodeCount,
    start: [...searchState.places],
    budgetBytes: (options.budgetBytes ?? Number.POSITIVE_INFINITY) - spentBytes,
    price: 0,
  }

  const remainingEvaluations = evaluations - searchState.probes()
  if (movable.length === 0 || remainingEvaluations <= 0) return

  // First improve the score greedily, as if copying were free, with up to half of the evaluations.
  runGreedyDescent(unpricedSearch, movable, remainingEvaluations / 2)

  // Then refine by annealing, with a price per copied byte. The base price is set once, such that
  // copying all data would cost as much as the whole remaining score.
  const provisionedBytes = fleet.poolProvisioned.reduce((sum, bytes) => sum + bytes, 0)
  context.basePrice ??= provisionedBytes > 0 ? Math.abs(searchState.score()) / provisionedBytes : 0

  const search = { ...unpricedSearch, price: context.basePrice * copyPenalty }
  const annealingEvaluations = (evaluations - searchState.probes()) / stagesLeft
  anneal(search, movable, annealingEvaluations, random)

  appendDirectSteps(context, search, steps)
}

/**
 * Converts the result of a search to plan steps, and appends them to `steps`. The search may have
 * taken detours, so this keeps only its final placements, rewinds to the placements at its start,
 * and moves each VM or volume directly.
 */
function appendDirectSteps(
  context: SearchContext,
  search: RebalanceSearch,
  steps: RebalanceStep[],
): void {
  const { searchState, fleet, options } = context
  const targets = [...searchState.places]
  applyUnitPlacements(search, search.start)

  const plannedMoves = steps.reduce((sum, step) => sum + step.moves, 0)
  const remainingMoves = (options.maximumMoves ?? Number.POSITIVE_INFINITY) - plannedMoves
  const initialScore = breakdownOf(searchState.parts()).score
  const stageSteps = takeSteps(search, targets, fleet, remainingMoves)

  // Undo the trailing steps that cost more than they gain.
  const usefulCount = countUsefulSteps(search, stageSteps, initialScore)
  for (const { from, unit } of stageSteps.slice(usefulCount).reverse()) {
    searchState.lift(unit)
    context.put(unit, from)
  }

  steps.push(...stageSteps.slice(0, usefulCount))
}

/**
 * How many steps from the start of a plan are worth taking. Cuts the plan where the score (lower is
 * better) plus the cost of the data copied so far is lowest; 0 if no step pays off.
 */
function countUsefulSteps(
  search: RebalanceSearch,
  steps: readonly RebalanceStep[],
  initialScore: number,
): number {
  const costByUnit = new Map<MoveUnit, number>()
  let costBytes = 0
  let best = { total: initialScore, stepCount: 0 }
  for (const [index, { score, to, unit }] of steps.entries()) {
    // The cost of a unit (VM or volume) is measured from its starting placement, so it replaces the
    // cost of any earlier step of the same unit.
    const unitCost = moveCostBytes(search, unit, to)
    costBytes += unitCost - (costByUnit.get(unit) ?? 0)
    costByUnit.set(unit, unitCost)

    const total = score + search.price * costBytes
    if (total < best.total - SMALLEST_GAIN) best = { total, stepCount: index + 1 }
  }

  return best.stepCount
}
