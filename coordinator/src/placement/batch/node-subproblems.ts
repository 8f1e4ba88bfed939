/**
 * Computes how many VMs each node would run and reserve failover capacity for, if optimized alone.
 * These are the subproblems of the Lagrangian capacity bound in `prices.ts`.
 */
import type { PairProblem } from './pairs.ts'

/** Earnings that count as equal. */
const TOLERANCE = 1e-9

/** The optimal choice of each node at given prices. */
export interface NodeSubproblems {
  readonly prices: Float64Array
  /** The number of VMs that each node chose to run. */
  readonly running: Int32Array
  /** Covered VMs minus running VMs, by group: the slope of the bound. */
  readonly excess: Float64Array
  /** Lets each node decide; returns an upper bound on their total earnings. */
  open(): number
}

/** All prices start at zero. */
export function createNodeSubproblems({
  groupCount,
  groupOf,
  nodeCount,
  primaries,
  replicas,
  room,
}: PairProblem): NodeSubproblems {
  const prices = new Float64Array(groupCount)
  const running = new Int32Array(nodeCount)
  const excess = new Float64Array(groupCount)
  const order = Int32Array.from(prices.keys())
  const largest = new Float64Array(groupCount)

  /** For each VM, a node may have forgone earnings below the tolerance. */
  const missed = TOLERANCE * primaries.reduce((sum, count) => sum + count, 0)
  for (let node = 0; node < nodeCount; node++) largest[groupOf[node]!]! += primaries[node]!

  /**
   * A node's earnings if it runs `count` VMs and covers the highest-priced groups it has capacity
   * for.
   */
  function earned(node: number, count: number, tally: 0 | 1): number {
    let left = replicas[node]! - count
    let sum = (1 - prices[groupOf[node]!]!) * count
    const row = node * groupCount
    for (let next = 0; next < groupCount && left > 0; next++) {
      const group = order[next]!
      if (prices[group]! <= 0) break

      const taken = Math.min(left, largest[group]!, room[row + group]! - count)
      if (taken <= 0) continue

      sum += prices[group]! * taken
      excess[group]! += tally * taken
      left -= taken
    }

    return sum
  }

  /**
   * The first count that one more VM does not improve. A node's earnings are concave in the count.
   */
  function decide(node: number): number {
    let low = 0
    let high = primaries[node]!
    while (low < high) {
      const middle = (low + high) >> 1
      if (earned(node, middle + 1, 0) > earned(node, middle, 0) + TOLERANCE) low = middle + 1
      else high = middle
    }

    return low
  }

  return {
    prices,
    running,
    excess,
    open() {
      order.sort((one, other) => prices[other]! - prices[one]!)
      excess.fill(0)
      let sum = missed
      for (let node = 0; node < nodeCount; node++) {
        const count = decide(node)
        running[node] = count
        sum += earned(node, count, 1)
        excess[groupOf[node]!]! -= count
      }

      return sum
    },
  }
}
