/**
 * Failover reservations as one flat table: the same sums as `FailoverReserve`, but faster to probe.
 */
import type { FailoverReserve } from '../fleet/index.ts'

/** What the loss of each domain would bring to each node, of one column. */
export interface FailoverTable {
  /** The largest failover load from any one domain, by node row. */
  readonly byNode: Float64Array
  /** A node's reserve if the failover load from `domain` grew by `amount`. */
  reserveWith(node: number, domain: number, amount: number): number
  add(node: number, domain: number, amount: number): void
}

/** Cells of the largest flat table, 32 MiB; beyond it the sums stay as sparse as they are. */
const LARGEST_TABLE = 4 * 2 ** 20

/** Copies the sums of existing reservations. */
export function createFailoverTable(lossDomains: Int32Array, from: FailoverReserve): FailoverTable {
  const width = lossDomains.reduce((most, domain) => Math.max(most, domain), -1) + 1
  return lossDomains.length * width > LARGEST_TABLE
    ? sparseTable(from.clone())
    : flatTable(lossDomains, width, from)
}

function sparseTable(reserve: FailoverReserve): FailoverTable {
  return {
    byNode: reserve.byNode,
    reserveWith: (node, domain, amount) =>
      Math.max(reserve.byNode[node]!, reserve.inbound(node, domain) + amount),
    add: reserve.add,
  }
}

function flatTable(lossDomains: Int32Array, width: number, from: FailoverReserve): FailoverTable {
  const reserve = from.byNode.slice()
  const sums = new Float64Array(lossDomains.length * width)
  for (let node = 0; node < lossDomains.length; node++) {
    for (const [domain, sum] of from.toNode(node)) sums[node * width + domain] = sum
  }

  return {
    byNode: reserve,
    reserveWith: (node, domain, amount) =>
      Math.max(reserve[node]!, sums[node * width + domain]! + amount),
    add(node, domain, amount) {
      const before = sums[node * width + domain]!
      const after = before + amount
      sums[node * width + domain] = after

      if (after >= reserve[node]!) {
        reserve[node] = after
      } else if (before === reserve[node]) {
        let largest = 0
        for (let i = node * width; i < (node + 1) * width; i++) {
          if (sums[i]! > largest) largest = sums[i]!
        }

        reserve[node] = largest
      }
    },
  }
}
