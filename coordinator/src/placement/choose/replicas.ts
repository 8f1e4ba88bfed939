/**
 * Finds the cheapest replica set for a volume. Each node offers its cheapest pool. Nodes that are
 * equivalent under all spread rules form a class, of which only the cheapest few enter a
 * branch-and-bound search. The best partners of a node are searched once per class.
 */
import type { DomainRule, VolumeRequest } from '../fleet/index.ts'
import { createRanking, type Ranking } from './ranking.ts'
import type { SpreadRules } from './spread.ts'

/** The per-node replica costs of one volume, and the search for its cheapest replica set. */
export interface VolumeView {
  readonly request: VolumeRequest
  readonly spread: SpreadRules
  /** Cost of a replica on each node, in its cheapest pool. */
  readonly nodes: Ranking
  /** The row of each node's cheapest pool. */
  readonly pools: Int32Array
  /** Pools left out, because they cannot hold this and other volumes of the request together. */
  readonly without: ReadonlySet<number> | undefined
  /** An independent copy with the same costs and a different set of excluded pools. */
  copy(without: ReadonlySet<number>): VolumeView
  /** Resets the search state for a new placement decision. */
  begin(seed: number): void
  /** A lower bound on the cost of this many replicas. */
  floor(replicas: number): number
  /**
   * Finds the cheapest nodes for all replicas, including the forced ones, and stores them in
   * `found`. Returns Infinity unless they cost less than `limit`.
   */
  complete(forced: readonly number[], limit: number): number
  readonly found: Int32Array
}

/** The pool rows of the replica set that `complete` found last. */
export function poolsFound({ found, pools }: VolumeView): number[] {
  const rows: number[] = []
  for (let i = 0; i < found.length; i++) rows.push(pools[found[i]!]!)
  return rows
}

/** The cost of each replica beyond the preferred maximum in a failure domain. */
export interface SoftCosts {
  readonly spread: number
}

/** Creates a view on per-node costs that the caller keeps up to date. */
export function createVolumeView(
  request: VolumeRequest,
  spread: SpreadRules,
  { nodes, pools }: Pick<VolumeView, 'nodes' | 'pools'>,
  soft: SoftCosts,
): VolumeView {
  return viewOf({ request, spread, nodes, pools, soft, without: undefined })
}

interface ViewContents {
  readonly request: VolumeRequest
  readonly spread: SpreadRules
  readonly nodes: Ranking
  readonly pools: Int32Array
  readonly soft: SoftCosts
  readonly without: ReadonlySet<number> | undefined
}

/** The best partners for forced nodes, valid for any nodes of the same classes. */
interface Partners {
  /** Excludes the forced nodes; includes penalties. */
  readonly cost: number
  readonly rows: readonly number[]
}

function viewOf(contents: ViewContents): VolumeView {
  const { nodes, pools, request, soft, spread } = contents
  const { replicas } = request
  const { rules, classCount, classOf } = spread
  const shortlist = createShortlist(nodes, spread, replicas)
  const chosen = new Int32Array(replicas)
  const found = new Int32Array(replicas)
  const partnersByKey = new Map<number, Partners>()
  let bestCost = Infinity

  /**
   * Extends the first `count` nodes in `chosen` to a full replica set, from the shortlist at
   * `startRank` onward. The first `forcedCount` nodes in `chosen` cannot be picked again.
   */
  function search(startRank: number, count: number, cost: number, forcedCount: number): void {
    if (count === replicas) {
      bestCost = cost
      found.set(chosen)
      return
    }

    for (let rank = startRank; ; rank++) {
      const row = shortlist.at(rank)
      if (row < 0 || cost + (replicas - count) * nodes.costs[row]! >= bestCost) return
      if (chosen.lastIndexOf(row, forcedCount - 1) >= 0 && forcedCount > 0) continue

      const added = nodes.costs[row]! + spreadPenalty(rules, chosen, count, row, soft.spread)
      if (cost + added >= bestCost) continue

      chosen[count] = row
      search(rank + 1, count + 1, cost + added, forcedCount)
    }
  }

  function bestPartners(forced: readonly number[], key: number): Partners {
    const cached = partnersByKey.get(key)
    if (cached) return cached

    bestCost = Infinity
    search(0, forced.length, 0, 0)

    const rows: number[] = []
    for (let i = forced.length; bestCost < Infinity && i < replicas; i++) rows.push(found[i]!)

    const partners = { cost: bestCost, rows }
    partnersByKey.set(key, partners)
    return partners
  }

  return {
    ...contents,
    found,
    copy(without) {
      const ranking = createRanking(pools.length)
      ranking.fill((node) => nodes.costs[node]!)
      return viewOf({ ...contents, nodes: ranking, pools: pools.slice(), without })
    },
    begin(seed) {
      nodes.begin(seed)
      shortlist.begin()
      partnersByKey.clear()
    },
    floor(count) {
      let sum = 0
      for (let rank = 0; rank < count; rank++) {
        const row = shortlist.at(rank)
        sum += row < 0 ? Infinity : nodes.costs[row]!
      }

      return sum
    },
    complete(forced, limit) {
      if (forced.length > replicas) return Infinity

      let cost = 0
      let key = 0
      for (let count = 0; count < forced.length; count++) {
        const row = forced[count]!
        if (classOf[row]! < 0 || (count > 0 && row === forced[0])) return Infinity

        cost += nodes.costs[row]! + spreadPenalty(rules, chosen, count, row, soft.spread)
        key = key * (classCount + 1) + classOf[row]! + 1
        chosen[count] = row
      }

      if (cost >= limit) return Infinity

      const partners = bestPartners(forced, key)
      if (cost + partners.cost >= limit) return Infinity

      for (let count = 0; count < forced.length; count++) chosen[count] = forced[count]!

      if (!partners.rows.some((row) => forced.includes(row))) {
        found.set(chosen)
        found.set(partners.rows, forced.length)
        return cost + partners.cost
      }

      // The cached partners include a forced node, so search again without the forced nodes.
      bestCost = limit
      search(0, forced.length, cost, forced.length)
      return bestCost < limit ? bestCost : Infinity
    },
  }
}

/** The rule penalty for adding a node to those chosen; Infinity if a rule excludes it. */
function spreadPenalty(
  rules: readonly DomainRule[],
  chosen: Int32Array,
  count: number,
  row: number,
  excessCost: number,
): number {
  let cost = 0
  for (let r = 0; r < rules.length; r++) {
    const { domains, maximumPerDomain, mode } = rules[r]!
    const domain = domains[row]!
    if (mode === 'Same') {
      if (count > 0 && domains[chosen[0]!] !== domain) return Infinity
      continue
    }

    let replicasInDomain = 0
    for (let i = 0; i < count; i++) {
      if (domains[chosen[i]!] === domain) replicasInDomain++
    }

    if (mode === 'Different') {
      if (replicasInDomain >= maximumPerDomain) return Infinity
    } else if (domain < 0) {
      cost += excessCost / 2
    } else if (replicasInDomain >= maximumPerDomain) {
      cost += excessCost
    }
  }

  return cost
}

/**
 * Lazily lists the candidate nodes, cheapest first, with no more per class than a replica set can
 * use.
 */
function createShortlist(
  nodes: Ranking,
  { quota, classCount, classOf }: SpreadRules,
  replicas: number,
): { begin(): void; at(nextRank: number): number } {
  const rows: number[] = []
  const maxPerClass = Math.min(quota, replicas)
  const countByClass = new Uint8Array(classCount)
  let nextRank = 0
  let openClasses = classCount

  return {
    begin() {
      for (const row of rows) countByClass[classOf[row]!] = 0
      rows.length = 0
      nextRank = 0
      openClasses = classCount
    },
    at(rank) {
      while (rows.length <= rank) {
        const row = openClasses === 0 ? -1 : nodes.at(nextRank++)
        if (row < 0) return -1

        const nodeClass = classOf[row]!
        if (nodeClass < 0 || countByClass[nodeClass] === maxPerClass) continue
        if (++countByClass[nodeClass]! === maxPerClass) openClasses--

        rows.push(row)
      }

      return rows[rank]!
    },
  }
}
