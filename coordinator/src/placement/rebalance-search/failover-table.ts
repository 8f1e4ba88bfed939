/**
 * Failover reservations as one flat table: the same sums as `FailoverReserve`, but faster to probe.
 */
import type { FailoverReserve } from '../fleet/index.ts'

/** For one resource column, the load that each node takes over if a failure domain is lost. */
export interface FailoverTable {
  /** The largest failover load from any one domain, by node row. */
  readonly byNode: Float64Array
  /** A node's reserve if the failover load from `domain` grew by `amount`. */
  reserveWith(node: number, domain: number, amount: number): number
  add(node: number, domain: number, amount: number): void
}

/** The size limit of a flat table (32 MiB). Larger clusters keep the sparse representation. */
const MAX_FLAT_CELLS = 4 * 2 ** 20

/**
 * Copies the failover reservations into a table that the search can modify: a fast array of nodes
 * by failure domains or, if that would be too large, a sparse table. `lossDomains` gives each
 * node's failure domain.
 */
export function createFailoverTable(
  lossDomains: Int32Array,
  source: FailoverReserve,
): FailoverTable {
  const domainCount = lossDomains.reduce((highest, domain) => Math.max(highest, domain), -1) + 1
  return lossDomains.length * domainCount > MAX_FLAT_CELLS
    ? sparseTable(source.clone())
    : flatTable(lossDomains, domainCount, source)
}

/**
 * Adapts a `FailoverReserve` to the table interface. A node's reserve is the largest load that it
 * would take over from any one failure domain; `reserveWith` previews it with `amount` added.
 */
function sparseTable(reserve: FailoverReserve): FailoverTable {
  return {
    byNode: reserve.byNode,
    reserveWith: (node, domain, amount) =>
      Math.max(reserve.byNode[node]!, reserve.inbound(node, domain) + amount),
    add: reserve.add,
  }
}

/**
 * Builds a failover table on a dense array. `sums` holds the load that each node would take over
 * from each failure domain, and a node's reserve is the largest of its sums. `reserveWith` previews
 * the reserve with `amount` added, and `add` applies the change.
 */
function flatTable(
  lossDomains: Int32Array,
  domainCount: number,
  source: FailoverReserve,
): FailoverTable {
  const reserve = source.byNode.slice()
  const sums = new Float64Array(lossDomains.length * domainCount)
  for (let node = 0; node < lossDomains.length; node++) {
    for (const [domain, sum] of source.toNode(node)) sums[node * domainCount + domain] = sum
  }

  return {
    byNode: reserve,
    reserveWith: (node, domain, amount) =>
      Math.max(reserve[node]!, sums[node * domainCount + domain]! + amount),
    add(node, domain, amount) {
      const rowStart = node * domainCount
      const before = sums[rowStart + domain]!
      const after = before + amount
      sums[rowStart + domain] = after

      if (after >= reserve[node]!) {
        reserve[node] = after
      } else if (before === reserve[node]) {
        // The largest sum has shrunk, so find the new maximum.
        let largest = 0
        for (let cell = rowStart; cell < rowStart + domainCount; cell++) {
          if (sums[cell]! > largest) largest = sums[cell]!
        }

        reserve[node] = largest
      }
    },
  }
}
