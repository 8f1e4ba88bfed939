/**
 * N+1 accounting: every covered VM has a standby, a node in another failure domain that reserves
 * capacity for it. Only one domain fails at a time, so a node reserves the maximum over domains,
 * not their sum. This is Ganeti's N+1 rule when domains are single nodes and the standby has the
 * second replica.
 */

/** The failover capacity reserved in one column. */
export interface FailoverReserve {
  /** The largest failover load from any one domain, by node row. */
  readonly byNode: Float64Array
  /** The failover load on `host` if `domain` is lost. */
  inbound(node: number, domain: number): number
  /** The failover load if `domain` is lost, by node row. */
  fromDomain(domain: number): ReadonlyMap<number, number>
  /** The failover load on `host`, by lost domain. */
  toNode(node: number): ReadonlyMap<number, number>
  /** Adds `amount`, which may be negative, for VMs of `domain` whose failover node is `host`. */
  add(node: number, domain: number, amount: number): void
  clone(): FailoverReserve
}

const NOTHING: ReadonlyMap<number, number> = new Map()

/** Starts with nothing reserved on any node. */
export function createFailoverReserve(nodeCount: number): FailoverReserve {
  return reserveOf(new Float64Array(nodeCount), new Map(), new Map())
}

type Sums = Map<number, Map<number, number>>

function reserveOf(reserve: Float64Array, byDomain: Sums, byNode: Sums): FailoverReserve {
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
    fromDomain: (domain) => byDomain.get(domain) ?? NOTHING,
    toNode: (node) => byNode.get(node) ?? NOTHING,
    add(node, domain, amount) {
      const before = byDomain.get(domain)?.get(node) ?? 0
      const after = before + amount
      set(byDomain, domain, node, after)
      set(byNode, node, domain, after)

      if (after >= reserve[node]!) {
        reserve[node] = after
      } else if (before === reserve[node]) {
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
