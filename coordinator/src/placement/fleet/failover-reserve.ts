/**
 * N+1 accounting: every covered VM has a failover node in another failure domain, which reserves
 * capacity for it. Only one domain fails at a time, so a node reserves the maximum over domains,
 * not their sum. This is Ganeti's N+1 rule when domains are single nodes and the failover node has
 * the second replica.
 */

/** The failover capacity reserved in one column. */
export interface FailoverReserve {
  /** The largest failover load from any one domain, by node row. */
  readonly byNode: Float64Array
  /** The failover load on `node` if `domain` is lost. */
  inbound(node: number, domain: number): number
  /** The failover load if `domain` is lost, by node row. */
  fromDomain(domain: number): ReadonlyMap<number, number>
  /** The failover load on `node`, by lost domain. */
  toNode(node: number): ReadonlyMap<number, number>
  /** Adds `amount`, which may be negative, for VMs of `domain` that fail over to `node`. */
  add(node: number, domain: number, amount: number): void
  clone(): FailoverReserve
}

const NO_LOAD: ReadonlyMap<number, number> = new Map()

/** Starts with nothing reserved on any node. */
export function createFailoverReserve(nodeCount: number): FailoverReserve {
  return reserveOf(new Float64Array(nodeCount), new Map(), new Map())
}

type Sums = Map<number, Map<number, number>>

/**
 * Tracks how much of one resource each node must keep free for failover. Only one failure domain is
 * assumed to fail at a time, so a node that would take over 8 GiB from rack A or 12 GiB from rack B
 * has a `reserve` of 12 GiB. `byDomain` and `byNode` hold those loads, indexed both ways.
 */
function reserveOf(reserve: Float64Array, byDomain: Sums, byNode: Sums): FailoverReserve {
  /** Sets an entry of a sparse two-level map, which stores neither zeros nor empty inner maps. */
  function set(sums: Sums, outer: number, inner: number, amount: number): void {
    const row = sums.get(outer) ?? new Map<number, number>()
    if (amount === 0) row.delete(inner)
    else row.set(inner, amount)

    if (row.size === 0) sums.delete(outer)
    else sums.set(outer, row)
  }

  return {
    byNode: reserve,
    inbound: (node, domain) => byDomain.get(domain)?.get(node) ?? 0,
    fromDomain: (domain) => byDomain.get(domain) ?? NO_LOAD,
    toNode: (node) => byNode.get(node) ?? NO_LOAD,
    add(node, domain, amount) {
      const before = byDomain.get(domain)?.get(node) ?? 0
      const after = before + amount
      set(byDomain, domain, node, after)
      set(byNode, node, domain, after)

      if (after >= reserve[node]!) {
        reserve[node] = after
      } else if (before === reserve[node]) {
        // The largest load shrank, so another domain may now determine the reserve.
        let largest = 0
        for (const sum of byNode.get(node)?.values() ?? []) {
          if (sum > largest) largest = sum
        }

        reserve[node] = largest
      }
    },
    clone: () => reserveOf(reserve.slice(), copyOf(byDomain), copyOf(byNode)),
  }
}

function copyOf(sums: Sums): Sums {
  return new Map([...sums].map(([key, row]) => [key, new Map(row)]))
}
