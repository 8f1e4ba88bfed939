/**
 * N+1 accounting: every covered VM has a standby, a node in another failure domain that reserves
 * capacity for it. Only one domain fails at a time, so a node reserves the maximum over domains,
 * not their sum. This is Ganeti's N+1 rule when domains are single nodes and the standby has the
 * second replica.
 */

/** The failover capacity reserved in one column. */
export interface StandbyBook {
  /** The largest failover load from any one domain, by node row. */
  readonly reserve: Float64Array
  /** The failover load on `host` if `domain` is lost. */
  inbound(host: number, domain: number): number
  /** The failover load if `domain` is lost, by node row. */
  fromDomain(domain: number): ReadonlyMap<number, number>
  /** The failover load on `host`, by lost domain. */
  toHost(host: number): ReadonlyMap<number, number>
  /** Adds `amount`, which may be negative, for VMs of `domain` whose failover node is `host`. */
  add(host: number, domain: number, amount: number): void
  clone(): StandbyBook
}

const NOTHING: ReadonlyMap<number, number> = new Map()

/** Starts with nothing reserved on any node. */
export function createStandbyBook(hostCount: number): StandbyBook {
  return bookOf(new Float64Array(hostCount), new Map(), new Map())
}

type Sums = Map<number, Map<number, number>>

function bookOf(reserve: Float64Array, byDomain: Sums, byHost: Sums): StandbyBook {
  function set(sums: Sums, outer: number, inner: number, amount: number): void {
    const row = sums.get(outer) ?? new Map<number, number>()
    if (amount === 0) row.delete(inner)
    else row.set(inner, amount)
    if (row.size === 0) sums.delete(outer)
    else sums.set(outer, row)
  }
  return {
    reserve,
    inbound: (host, domain) => byDomain.get(domain)?.get(host) ?? 0,
    fromDomain: (domain) => byDomain.get(domain) ?? NOTHING,
    toHost: (host) => byHost.get(host) ?? NOTHING,
    add(host, domain, amount) {
      const before = byDomain.get(domain)?.get(host) ?? 0
      const after = before + amount
      set(byDomain, domain, host, after)
      set(byHost, host, domain, after)
      if (after >= reserve[host]!) reserve[host] = after
      else if (before === reserve[host]) {
        let largest = 0
        for (const sum of byHost.get(host)?.values() ?? []) if (sum > largest) largest = sum
        reserve[host] = largest
      }
    },
    clone: () => bookOf(reserve.slice(), copyOf(byDomain), copyOf(byHost)),
  }
}

function copyOf(sums: Sums): Sums {
  return new Map([...sums].map(([key, row]) => [key, new Map(row)]))
}
