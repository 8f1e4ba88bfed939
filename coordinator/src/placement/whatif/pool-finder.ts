/**
 * Finds the least full allowed pool for a new replica. Pools are sorted by usage once per mask, so
 * rebuilding thousands of replicas does not scan every pool each time.
 */
import { createRanking, type Ranking } from '../choose/ranking.ts'
import type { DomainRule, Fleet, PlacedVolume } from '../fleet/index.ts'
import { maskAllows, type ReplicaConstraints } from '../guarantee/index.ts'

/** Finds pools in a fleet that only this finder's user changes. */
export interface PoolFinder {
  /**
   * The pool for another replica, given those on `hosts` and the tiebreakers; -1 if there is none.
   */
  find(
    volume: PlacedVolume,
    room: ReplicaConstraints,
    nodes: readonly number[],
    tiebreakers: readonly number[],
  ): number
  /** Signals that a pool's provisioned size changed. */
  changed(pool: number): void
}

interface Order {
  readonly ranking: Ranking
  /** The size at or above which no pool of the mask has space, regardless of the rules. */
  tooLargeBytes: number
}

/** A finder over all pools. */
export function createPoolFinder(fleet: Fleet): PoolFinder {
  const { poolCapacity, poolCount, poolNode, poolPromised } = fleet
  // If failover capacity is reserved for the loss of a domain, data should survive that loss too.
  const kept = fleet.columns.some(({ reserve }) => reserve)
  const apart: DomainRule = {
    domains: fleet.lossDomains,
    mode: 'PreferDifferent',
    maximumPerDomain: 1,
  }

  const orders = new Map<Uint8Array | undefined, Order>()
  const fullness = (mask: Uint8Array | undefined, pool: number) =>
    poolCapacity[pool]! > 0 && maskAllows(mask, pool)
      ? poolPromised[pool]! / poolCapacity[pool]!
      : Infinity

  function orderOf(mask: Uint8Array | undefined): Order {
    const known = orders.get(mask)
    if (known) return known

    const ranking = createRanking(poolCount)
    ranking.fill((pool) => fullness(mask, pool))

    const order = { ranking, tooLargeBytes: Infinity }
    orders.set(mask, order)
    return order
  }

  return {
    find({ sizeBytes }, { pools: mask, spread }, nodes, tiebreakers) {
      const voters = kept || tiebreakers.length > 0 ? [...nodes, ...tiebreakers] : []
      const order = orderOf(mask)
      if (sizeBytes >= order.tooLargeBytes) return -1

      order.ranking.begin(0)

      let second = -1
      let room = false
      for (let place = 0; ; place++) {
        const pool = order.ranking.at(place)
        if (pool < 0) break
        if (poolPromised[pool]! + sizeBytes > poolCapacity[pool]!) continue

        room = true

        const node = poolNode[pool]!
        const fit = nodes.includes(node) ? 'No' : fitOf(spread, nodes, node)
        if (fit === 'Well' && fitOf([apart], voters, node) === 'Well') return pool
        if (fit !== 'No' && second < 0) second = pool
      }

      if (!room) order.tooLargeBytes = sizeBytes
      return second
    },
    changed(pool) {
      for (const [mask, { ranking }] of orders) ranking.set(pool, fullness(mask, pool))
    },
  }
}

/** How well a node satisfies the failure domain rules, given the other replicas. */
function fitOf(
  spread: readonly DomainRule[],
  nodes: readonly number[],
  node: number,
): 'Well' | 'Poorly' | 'No' {
  let fit: 'Well' | 'Poorly' = 'Well'
  for (const { domains, maximumPerDomain, mode } of spread) {
    const domain = domains[node]!
    let there = 0
    for (const other of nodes) {
      if (domains[other] === domain) there++
    }

    if (mode === 'Same') {
      if (domain < 0 || there < nodes.length) return 'No'
    } else if (domain < 0 || there >= maximumPerDomain) {
      if (mode === 'Different') return 'No'

      fit = 'Poorly'
    }
  }

  return fit
}
