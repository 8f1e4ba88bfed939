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
  for (let node = 0; node < nodeCount; node++) maxVmsByGroup[groupOf[node]!]! += maxVmsByNode[node]!

  // `bestVmCount` ignores gains of up to TOLERANCE per VM. Adding them back keeps the bound valid.
  const toleranceMargin = TOLERANCE * maxVmsByNode.reduce((sum, count) => sum + count, 0)

  /**
   * A node's value in the Lagrangian bound if it runs `vmCount` VMs. Each running VM earns 1 minus
   * the price of the node's failure group. The spare capacity covers (reserves failover for) VMs of
   * other groups, highest price first, and each earns its group's price. If `tally` is 1, the
   * covered VMs are also added to `excess`.
   */
  function earnings(node: number, vmCount: number, tally: 0 | 1): number {
    let spareReplicas = replicaCapacity[node]! - vmCount
    let sum = (1 - prices[groupOf[node]!]!) * vmCount
    const nodeOffset = node * groupCount
    for (let rank = 0; rank < groupCount && spareReplicas > 0; rank++) {
      // Prices fall with the rank, so after a group that pays nothing, no other pays.
      const group = groupsByPrice[rank]!
      if (prices[group]! <= 0) break

      // Limited by the node's storage, the VMs that the group can run, and the node's compute.
      const covered = Math.min(
        spareReplicas,
        maxVmsByGroup[group]!,
        vmCapacityAfterLoss[nodeOffset + group]! - vmCount,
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
        const vmCount = bestVmCount(node)
        running[node] = vmCount

        // `excess` is covered minus running VMs by group, and `earnings` adds the covered ones.
        sum += earnings(node, vmCount, TALLY)
        excess[groupOf[node]!]! -= vmCount
      }

      return sum
    },
  }
}
