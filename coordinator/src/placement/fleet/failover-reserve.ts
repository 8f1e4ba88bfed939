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
 * has a `reserve` of 12 GiB. The two maps hold the same loads, by domain and by node.
 */
function reserveOf(reserve: Float64Array, loadsByDomain: Sums, loadsByNode: Sums): FailoverReserve {
  /** Sets an entry of a sparse two-level map, which stores neither zeros nor empty inner maps. */
  function set(sums: Sums, outer: number, inner: number, amount: number): void {
    const innerMap = sums.get(outer) ?? new Map<number, number>()
    if (amount === 0) innerMap.delete(inner)
    else innerMap.set(inner, amount)

    if (innerMap.size === 0) sums.delete(outer)
    else sums.set(outer, innerMap)
  }

  return {
    byNode: reserve,
    inbound: (node, domain) => loadsByDomain.get(domain)?.get(node) ?? 0,
    toNode: (node) => loadsByNode.get(node) ?? NO_LOAD,
    add(node, domain, amount) {
      const before = loadsByDomain.get(domain)?.get(node) ?? 0
      const after = before + amount
      set(loadsByDomain, domain, node, after)
      set(loadsByNode, node, domain, after)

      if (after >= reserve[node]!) {
        reserve[node] = after
      } else if (before === reserve[node]) {
        // The largest load shrank, so another domain may now determine the reserve.
        let largest = 0
        for (const load of loadsByNode.get(node)?.values() ?? []) {
          if (load > largest) largest = load
        }

        reserve[node] = largest
      }
    },
    clone: () => reserveOf(reserve.slice(), copyOf(loadsByDomain), copyOf(loadsByNode)),
  }
}

function copyOf(sums: Sums): Sums {
  return new Map([...sums].map(([key, row]) => [key, new Map(row)]))
}
