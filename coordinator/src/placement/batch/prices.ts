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

/** The price (Lagrange multiplier) of each failure group, and the resulting bound. */
export interface LagrangianPrices {
  /**
   * Upper bound on the number of VMs: the lowest bound seen, rounded down, with a margin for
   * rounding errors.
   */
  readonly bound: number
  /** The VMs that nodes would run at the prices of the lowest bound. */
  readonly best: Int32Array
  /** A moving average of the VMs that each node would run, over recent evaluations. */
  readonly average: Float64Array
  /** Finds the best price that is the same for all groups. */
  findUniformPrice(): void
  /**
   * Optimizes the price of each group for about `evaluations` steps, or until the bound falls below
   * `target`.
   */
  refine(evaluations: number, target: number): void
}

/** Bisection steps to find the uniform price; more would not change the count of whole VMs. */
const BISECTION_STEPS = 24
/** Weight of the newest evaluation in the moving average. */
const SMOOTHING = 0.05
const MARGIN = 1e-6
/** Line search: the initial step size, the factors that adapt it, and the step limit. */
const INITIAL_STEP_SIZE = 0.1
const STEP_SHRINK = 0.9
const STEP_GROWTH = 1.2
const MAX_STEPS = 8

/**
 * Creates the optimizer for the upper bound on how many VMs fit. Any choice of prices (one Lagrange
 * multiplier per failure group) gives a valid bound, and subgradient descent looks for the prices
 * with the lowest. Call `findUniformPrice` first: the bound is infinite until then.
 */
export function createLagrangianPrices(
  problem: PairProblem,
  random: () => number,
): LagrangianPrices {
  const { groupCount, nodeCount } = problem
  const subproblems = createNodeSubproblems(problem)

  // `solve` reads `prices`, and writes each node's VM count (`running`) and the bound's
  // subgradient: for each group, the failover slots offered minus the VMs that run.
  const { excess: subgradient, prices, running } = subproblems
  const best = new Int32Array(nodeCount)
  const average = new Float64Array(nodeCount)
  const direction = new Float64Array(groupCount)
  const subgradientChange = new Float64Array(groupCount)
  let dilation: Dilation | undefined
  let lowestBound = Number.POSITIVE_INFINITY
  let stepSize = INITIAL_STEP_SIZE

  /**
   * Computes the upper bound on how many VMs fit, at each failure group's current price for a
   * failover slot, and updates the moving average of each node's VM count. If the bound is the
   * lowest so far, records it with its VM counts.
   */
  function evaluate(): void {
    // Also overwrites `running`, the VM count that each node chooses, and `subgradient`.
    const currentBound = subproblems.solve()
    for (let node = 0; node < nodeCount; node++) {
      average[node]! += (running[node]! - average[node]!) * SMOOTHING
    }

    if (currentBound >= lowestBound) return

    lowestBound = currentBound
    best.set(running)
  }

  const bound = () => Math.floor(lowestBound + MARGIN)

  /**
   * Line search: moves the prices against `direction` until the bound stops falling, and returns
   * the number of steps. Shrinks the step size if the first step overshoots, and grows it on long
   * runs.
   */
  function descend(): number {
    for (let steps = 1; ; steps++) {
      for (let group = 0; group < groupCount; group++) {
        prices[group]! -= stepSize * direction[group]!
      }

      evaluate()

      // Positive while the bound still falls.
      const descentRate = subgradient.reduce(
        (sum, slope, group) => sum + slope * direction[group]!,
        0,
      )
      if (descentRate <= 0 || steps === MAX_STEPS) {
        if (steps === 1) stepSize *= STEP_SHRINK
        return steps
      }

      if (steps > 2) stepSize *= STEP_GROWTH
    }
  }

  return {
    best,
    average,
    get bound() {
      return bound()
    },
    findUniformPrice() {
      let low = 0
      let high = 1
      for (let round = 0; round < BISECTION_STEPS; round++) {
        const middle = (low + high) / 2
        prices.fill(middle)
        evaluate()

        // Bisect: if nodes offer more failover slots than they run VMs, the price is too high.
        const surplusSlots = subgradient.reduce((sum, surplus) => sum + surplus, 0)
        if (surplusSlots > 0) high = middle
        else low = middle
      }

      average.set(best)
    },
    refine(evaluations, target) {
      // The first call starts from equal prices, at which the bound has many subgradients. A tiny
      // perturbation selects one.
      if (!dilation) {
        for (let group = 0; group < groupCount; group++) prices[group]! += random() * MARGIN
        dilation = createDilation(groupCount)
      }

      for (let used = 0; used < evaluations && bound() >= target;) {
        const hasDirection = dilation.direct(subgradient, direction)
        if (!hasDirection) return

        // Descend, then contract the space along the change in the subgradient to damp zigzagging.
        subgradientChange.set(subgradient)
        used += descend()

        for (let group = 0; group < groupCount; group++) {
          subgradientChange[group]! -= subgradient[group]!
        }

        dilation.shorten(subgradientChange)
      }
    },
  }
}
