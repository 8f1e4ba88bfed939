/**
 * Finds the least full allowed pool for a new replica. Pools are sorted by usage once per mask, so
 * rebuilding thousands of replicas does not scan every pool each time.
 */
import { createRanking, type Ranking } from '../choose/ranking.ts'
import type { DomainRule, Fleet, PlacedVolume } from '../fleet/index.ts'
import { maskAllows, type ReplicaConstraints } from '../guarantee/index.ts'

/** Finds pools for new replicas. The caller must report every change of a pool to `changed`. */
export interface PoolFinder {
  /** The pool for a new replica, given the nodes of the other replicas; -1 if none. */
  find(
    volume: PlacedVolume,
    constraints: ReplicaConstraints,
    replicaNodes: readonly number[],
  ): number
  /** The same, but on one of the `nodes`. */
  findOn(
    nodes: readonly number[],
    volume: PlacedVolume,
    constraints: ReplicaConstraints,
    replicaNodes: readonly number[],
  ): number
  /** Signals that a pool's provisioned size changed. */
  changed(pool: number): void
}

interface PoolOrder {
  readonly ranking: Ranking
  /** The size at or above which no pool of the mask has space, regardless of the rules. */
  tooLargeBytes: number
}

/**
 * Creates a finder that picks the least full allowed pool for a new replica. It keeps a ranking of
 * pools by fullness for each mask (set of allowed pools), so the caller must call `changed`
 * whenever a pool's usage changes.
 */
export function createPoolFinder(fleet: Fleet): PoolFinder {
  const { poolCapacity, poolCount, poolNode, poolProvisioned } = fleet
  const reservesFailover = fleet.columns.some(({ reserve }) => reserve)
  const onePerDomain: DomainRule = {
    domains: fleet.lossDomains,
    mode: 'PreferDifferent',
    maximumPerDomain: 1,
  }

  const rankingsByMask = new Map<Uint8Array | undefined, PoolOrder>()
  const fullness = (mask: Uint8Array | undefined, pool: number) =>
    poolCapacity[pool]! > 0 && maskAllows(mask, pool)
      ? poolProvisioned[pool]! / poolCapacity[pool]!
      : Infinity

  /**
   * The cached ranking of the pools that `mask` allows, least full first. `tooLargeBytes` is the
   * smallest size that is known to fit in none of them.
   */
  function poolsByFullness(mask: Uint8Array | undefined): PoolOrder {
    const cached = rankingsByMask.get(mask)
    if (cached) return cached

    const ranking = createRanking(poolCount)
    ranking.fill((pool) => fullness(mask, pool))

    const order = { ranking, tooLargeBytes: Infinity }
    rankingsByMask.set(mask, order)
    return order
  }

  return {
    /**
     * Returns the least full pool with enough space that satisfies all failure domain rules, or
     * else the least full that violates only preferred rules, or else -1.
     */
    find({ sizeBytes }, { pools: mask, spread }, replicaNodes) {
      // If failover capacity is reserved for the loss of a domain, the new replica should avoid
      // the domains of the others.
      const nodesToAvoid = reservesFailover ? replicaNodes : []

      const order = poolsByFullness(mask)
      if (sizeBytes >= order.tooLargeBytes) return -1

      const tieBreakSeed = 0
      order.ranking.begin(tieBreakSeed)

      let fallbackPool = -1
      let anyPoolHasSpace = false
      for (let rank = 0; ; rank++) {
        const pool = order.ranking.at(rank)
        const isEndOfRanking = pool < 0
        if (isEndOfRanking) break
        if (poolProvisioned[pool]! + sizeBytes > poolCapacity[pool]!) continue

        anyPoolHasSpace = true

        const node = poolNode[pool]!
        const fit = replicaNodes.includes(node) ? 'No' : domainFit(spread, replicaNodes, node)
        const breaksRequiredRule = fit === 'No'
        if (breaksRequiredRule) continue

        const meetsAllPreferences =
          fit === 'Well' && domainFit([onePerDomain], nodesToAvoid, node) === 'Well'
        if (meetsAllPreferences) return pool
        if (fallbackPool < 0) fallbackPool = pool
      }

      // Remember that this size fits nowhere, so that later calls can skip the scan.
      if (!anyPoolHasSpace) order.tooLargeBytes = sizeBytes
      return fallbackPool
    },
    findOn(nodes, { sizeBytes }, { pools: mask, spread }, replicaNodes) {
      const pools = nodes
        .filter((node) => !replicaNodes.includes(node))
        .filter((node) => domainFit(spread, replicaNodes, node) !== 'No')
        .flatMap((node) => fleet.poolsOf(node))
        .filter((pool) => maskAllows(mask, pool))
        .filter((pool) => poolProvisioned[pool]! + sizeBytes <= poolCapacity[pool]!)

      return pools.sort((a, b) => fullness(mask, a) - fullness(mask, b))[0] ?? -1
    },
    changed(pool) {
      for (const [mask, { ranking }] of rankingsByMask) ranking.set(pool, fullness(mask, pool))
    },
  }
}

/**
 * Rates a node for a new replica, given the nodes of the other replicas: 'No' if it violates a
 * required failure domain rule, 'Poorly' if it violates only a preferred rule, and otherwise
 * 'Well'. A node without the rule's label (domain -1) violates the rule.
 */
function domainFit(
  spread: readonly DomainRule[],
  replicaNodes: readonly number[],
  node: number,
): 'Well' | 'Poorly' | 'No' {
  let fit: 'Well' | 'Poorly' = 'Well'
  for (const { domains, maximumPerDomain, mode } of spread) {
    const domain = domains[node]!
    let replicasInDomain = 0
    for (const other of replicaNodes) {
      if (domains[other] === domain) replicasInDomain++
    }

    const breaksRule =
      domain < 0 ||
      (mode === 'Same'
        ? replicasInDomain < replicaNodes.length
        : replicasInDomain >= maximumPerDomain)
    if (!breaksRule) continue

    const isRequired = mode === 'Same' || mode === 'Different'
    if (isRequired) return 'No'

    fit = 'Poorly'
  }

  return fit
}
