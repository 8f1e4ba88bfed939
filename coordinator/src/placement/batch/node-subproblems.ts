/**
 * Computes how many VMs each node would run and reserve failover capacity for, if optimized alone.
 * These are the subproblems of the Lagrangian capacity bound in `prices.ts`.
 */
import type { PairProblem } from './pairs.ts'

/** Earnings that differ by less than this count as equal. */
const TOLERANCE = 1e-9
/** Tell `earnings` whether to add the VMs that a node covers to `excess`. */
const TALLY = 1
const NO_TALLY = 0

/** The optimal choice of each node at given prices. */
export interface NodeSubproblems {
  readonly prices: Float64Array
  /** The number of VMs that each node chose to run. */
  readonly running: Int32Array
  /** Covered VMs minus running VMs, by group: the slope of the bound. */
  readonly excess: Float64Array
  /** Solves the subproblem of each node, and returns an upper bound on their total earnings. */
  solve(): number
}

/**
 * Creates a solver for an upper bound on how many VMs fit, by Lagrangian relaxation: the rule that
 * every VM needs a failover node is replaced by a payment, so that each node can be solved alone.
 *
 * Each failure group (nodes that fail together) has a price, initially zero. A node earns 1 for
 * each VM that it runs, but pays its own group's price for that VM's failover. As a failover node,
 * it receives the price of each VM that it covers. In a valid placement the payments cancel out, so
 * the sum of all nodes' best earnings is at least the number of VMs.
 */
export function createNodeSubproblems({
  groupCount,
  groupOf,
  nodeCount,
  primaries: maxVmsByNode,
  replicas: replicaCapacity,
  vmSlots: vmCapacityAfterLoss,
}: PairProblem): NodeSubproblems {
  const prices = new Float64Array(groupCount)
  const running = new Int32Array(nodeCount)
  const excess = new Float64Array(groupCount)
  const groupsByPrice = Int32Array.from(prices.keys())
  const maxVmsByGroup = new Float64Array(groupCount)

  /** For each VM, a node may have forgone earnings below the tolerance. */
  const toleranceMargin = TOLERANCE * maxVmsByNode.reduce((sum, count) => sum + count, 0)
  for (let node = 0; node < nodeCount; node++) maxVmsByGroup[groupOf[node]!]! += maxVmsByNode[node]!

  /**
   * A node's value in the Lagrangian bound if it runs `count` VMs. Each running VM earns 1 minus
   * the price of the node's failure group. The spare capacity covers (reserves failover for) VMs of
   * other groups, highest price first, and each earns its group's price. With `TALLY`, the covered
   * VMs are also added to `excess`.
   */
  function earnings(node: number, count: number, tally: 0 | 1): number {
    let spareReplicas = replicaCapacity[node]! - count
    let sum = (1 - prices[groupOf[node]!]!) * count
    const nodeOffset = node * groupCount
    for (let next = 0; next < groupCount && spareReplicas > 0; next++) {
      const group = groupsByPrice[next]!
      if (prices[group]! <= 0) break

      // Limited by the node's storage, the VMs that the group can run, and the node's compute.
      const covered = Math.min(
        spareReplicas,
        maxVmsByGroup[group]!,
        vmCapacityAfterLoss[nodeOffset + group]! - count,
      )
      if (covered <= 0) continue

      sum += prices[group]! * covered
      excess[group]! += tally * covered
      spareReplicas -= covered
    }

    return sum
  }

  /**
   * The number of running VMs that maximizes a node's earnings. Earnings are concave in that
   * number, so a binary search finds the first count at which one more VM earns nothing extra.
   */
  function bestVmCount(node: number): number {
    let low = 0
    let high = maxVmsByNode[node]!
    while (low < high) {
      const middle = (low + high) >> 1
      const oneMoreEarnsMore =
        earnings(node, middle + 1, NO_TALLY) > earnings(node, middle, NO_TALLY) + TOLERANCE
      if (oneMoreEarnsMore) low = middle + 1
      else high = middle
    }

    return low
  }

  return {
    prices,
    running,
    excess,
    solve() {
      groupsByPrice.sort((a, b) => prices[b]! - prices[a]!)
      excess.fill(0)
      let sum = toleranceMargin
      for (let node = 0; node < nodeCount; node++) {
        const count = bestVmCount(node)
        running[node] = count
        sum += earnings(node, count, TALLY)
        excess[groupOf[node]!]! -= count
      }

      return sum
    },
  }
}
