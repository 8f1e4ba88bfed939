/**
 * Computes an upper bound on how many identical VMs fit when each needs a primary and a failover
 * node (see `pairs.ts`), by Lagrangian relaxation. It also suggests where they should run.
 *
 * Each failure group has a price. A VM is worth 1: its failover node earns the price, and its own
 * node the rest. No node earns more than if it chose alone within its capacity, so any prices give
 * a bound, computed node by node. A group that is backed up more often than it runs is overpriced.
 * The bound is convex in the prices, and its minimum is the fractional optimum, because each node's
 * polytope has integer vertices.
 */
import { createDilation, type Dilation } from './dilation.ts'
import { createNodeSubproblems } from './node-subproblems.ts'
import type { PairProblem } from './pairs.ts'

/** Prices of a problem. */
export interface LagrangianPrices {
  /**
   * Upper bound on the number of VMs: the lowest bound seen, rounded down, with a margin for
   * rounding errors.
   */
  readonly bound: number
  /** The VMs that nodes would run at the prices of the lowest bound. */
  readonly best: Int32Array
  /** The same on average over the last evaluations. */
  readonly average: Float64Array
  /** Finds the best price that is the same for all groups. */
  level(): void
  /** Moves prices apart, for so many evaluations, as long as the bound is at least `target`. */
  refine(evaluations: number, target: number): void
}

/** Bisection steps to find the uniform price; more would not change the count of whole VMs. */
const LEVELS = 24
/** What the last evaluation counts in the average. */
const FORGET = 0.05
const MARGIN = 1e-6
/** Strides on the way down: how they begin, and how they adapt to the ground. */
const FIRST_STRIDE = 0.1
const SHORTER = 0.9
const LONGER = 1.2
const MOST_STEPS = 8

/** Prices of a problem, none set yet. */
export function createLagrangianPrices(
  problem: PairProblem,
  random: () => number,
): LagrangianPrices {
  const { groupCount, nodeCount } = problem
  const market = createNodeSubproblems(problem)
  const { excess, prices, running } = market
  const best = new Int32Array(nodeCount)
  const average = new Float64Array(nodeCount)
  const direction = new Float64Array(groupCount)
  const change = new Float64Array(groupCount)
  let dilation: Dilation | undefined
  let least = Number.POSITIVE_INFINITY
  let stride = FIRST_STRIDE

  function evaluate(): void {
    const sum = market.open()
    for (let node = 0; node < nodeCount; node++) {
      average[node]! += (running[node]! - average[node]!) * FORGET
    }

    if (sum >= least) return

    least = sum
    best.set(running)
  }

  const bound = () => Math.floor(least + MARGIN)

  /** Walks downhill until the ground rises; the number of evaluations. */
  function descend(): number {
    for (let steps = 1; ; steps++) {
      for (let group = 0; group < groupCount; group++) prices[group]! -= stride * direction[group]!
      evaluate()
      const level = excess.reduce((sum, slope, group) => sum + slope * direction[group]!, 0)
      if (level <= 0 || steps === MOST_STEPS) {
        if (steps === 1) stride *= SHORTER
        return steps
      }

      if (steps > 2) stride *= LONGER
    }
  }

  return {
    best,
    average,
    get bound() {
      return bound()
    },
    level() {
      let low = 0
      let high = 1
      for (let round = 0; round < LEVELS; round++) {
        const middle = (low + high) / 2
        prices.fill(middle)
        evaluate()
        if (excess.reduce((sum, value) => sum + value, 0) > 0) high = middle
        else low = middle
      }

      average.set(best)
    },
    refine(evaluations, target) {
      // Equal prices are the corner of many slopes; a little unequal, the slope is one of them.
      if (!dilation) {
        for (let group = 0; group < groupCount; group++) prices[group]! += random() * MARGIN
      }

      dilation ??= createDilation(groupCount)

      for (let used = 0; used < evaluations && bound() >= target; ) {
        if (!dilation.direct(excess, direction)) return

        change.set(excess)
        used += descend()
        for (let group = 0; group < groupCount; group++) change[group]! -= excess[group]!
        dilation.shorten(change)
      }
    },
  }
}
