/**
 * Computes how many VMs each node would run and reserve failover capacity for, if optimized alone.
 * These are the subproblems of the Lagrangian capacity bound in `prices.ts`.
 */
import type { PairProblem } from './pairs.ts'

/** Earnings that differ by less than this count as equal. */
const TOLERANCE = 1e-9
/** Tell `earnings` whether to add the failover slots that a node offers to `surplusSlots`. */
const RECORD_SLOTS = 1
const DRY_RUN = 0

/** The optimal choice of each node at given prices. */
export interface NodeSubproblems {
  readonly prices: Float64Array
  /** The number of VMs that each node chose to run. */
  readonly running: Int32Array
  /** Failover slots offered minus running VMs, by group: the slope of the bound. */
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
  const surplusSlots = new Float64Array(groupCount)
  const groupsByPrice = Int32Array.from(prices.keys())
  const maxVmsByGroup = new Float64Array(groupCount)
  for (let node = 0; node < nodeCount; node++) maxVmsByGroup[groupOf[node]!]! += maxVmsByNode[node]!

  // `bestVmCount` ignores gains of up to TOLERANCE per VM. Adding them back keeps the bound valid.
  const toleranceMargin = TOLERANCE * maxVmsByNode.reduce((sum, count) => sum + count, 0)

  /**
   * A node's share of the upper bound on VMs, if it runs `vmCount` of them. Each VM earns 1, minus
   * the price that the node's failure group pays for a failover slot (capacity to restart one VM).
   * The node sells its spare capacity as such slots to other groups, highest price first. With
   * RECORD_SLOTS, these slots are also added to `surplusSlots`.
   */
  function earnings(node: number, vmCount: number, recordSlots: 0 | 1): number {
    let spareReplicas = replicaCapacity[node]! - vmCount
    let sum = (1 - prices[groupOf[node]!]!) * vmCount
    const nodeOffset = node * groupCount
    for (let rank = 0; rank < groupCount && spareReplicas > 0; rank++) {
      // Prices fall with the rank, so after a group that pays nothing, no other pays.
      const group = groupsByPrice[rank]!
      if (prices[group]! <= 0) break

      // Limited by the node's storage, the VMs that the group can run, and the node's compute. Only
      // one group fails at a time, so each group can be offered all of the spare compute.
      const slots = Math.min(
        spareReplicas,
        maxVmsByGroup[group]!,
        vmCapacityAfterLoss[nodeOffset + group]! - vmCount,
      )
      if (slots <= 0) continue

      sum += prices[group]! * slots
      surplusSlots[group]! += recordSlots * slots
      spareReplicas -= slots
    }

    return sum
  }

  /**
   * The number of running VMs that maximizes a node's earnings: the value of those VMs, plus that
   * of the failover slots that it sells from the remaining capacity. Earnings are concave in that
   * number, so a binary search finds the first count at which one more VM earns nothing extra.
   */
  function bestVmCount(node: number): number {
    let low = 0
    let high = maxVmsByNode[node]!
    while (low < high) {
      const middle = (low + high) >> 1
      const oneMoreEarnsMore =
        earnings(node, middle + 1, DRY_RUN) > earnings(node, middle, DRY_RUN) + TOLERANCE
      if (oneMoreEarnsMore) low = middle + 1
      else high = middle
    }

    return low
  }

  return {
    prices,
    running,
    excess: surplusSlots,
    solve() {
      groupsByPrice.sort((a, b) => prices[b]! - prices[a]!)
      surplusSlots.fill(0)
      let sum = toleranceMargin
      for (let node = 0; node < nodeCount; node++) {
        const vmCount = bestVmCount(node)
        running[node] = vmCount

        // `earnings` adds the slots that the node offers. Each of its own VMs needs one slot.
        sum += earnings(node, vmCount, RECORD_SLOTS)
        surplusSlots[groupOf[node]!]! -= vmCount
      }

      return sum
    },
  }
}
