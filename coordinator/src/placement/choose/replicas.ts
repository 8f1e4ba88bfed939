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

/**
 * The pool of each replica in the view's latest search result, as indexes into the fleet's pools.
 */
export function poolsFound({
  found: replicaNodes,
  pools: cheapestPoolByNode,
}: VolumeView): number[] {
  const pools: number[] = []
  for (let i = 0; i < replicaNodes.length; i++) pools.push(cheapestPoolByNode[replicaNodes[i]!]!)
  return pools
}

/** The cost of each replica beyond the preferred maximum in a failure domain. */
export interface SoftCosts {
  readonly spread: number
}

/**
 * Creates the search for a volume's cheapest replica set, with no pool excluded. `nodes` has the
 * cost of a replica on each node and `pools` each node's cheapest pool; the caller keeps both up to
 * date.
 */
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
  readonly nodes: readonly number[]
}

/**
 * Implements the branch-and-bound search for a volume's cheapest set of replica nodes.
 *
 * `complete` takes the nodes that must have a replica (`forced`), such as the VM's node, and finds
 * the cheapest remaining nodes (`partners`). Forced nodes in the same failure domains (the same
 * class) have the same best partners, so partners are cached by class. `floor` gives a lower bound
 * on the cost of a number of replicas, and `begin` resets the search.
 */
function viewOf(contents: ViewContents): VolumeView {
  const { nodes, pools, request, soft: penalties, spread } = contents
  const { replicas } = request
  const { rules, classCount, classOf } = spread
  const shortlist = createShortlist(nodes, spread, replicas)

  // The replica set under construction, and the best complete set so far.
  const chosen = new Int32Array(replicas)
  const found = new Int32Array(replicas)
  const partnersByKey = new Map<number, Partners>()
  let bestCost = Infinity

  /**
   * Extends the first `count` nodes in `chosen`, which cost `cost`, to a full replica set, using
   * the candidates from `startRank` onward. Records any set cheaper than `bestCost` in `found`.
   *
   * The search never repeats its own picks, because the rank only rises. But `chosen` starts with
   * the forced nodes, which can be candidates too. `excludedCount` is their number to skip them, or
   * 0 to allow them, for a result that is cached for other forced nodes of the same classes.
   */
  function search(startRank: number, count: number, cost: number, excludedCount: number): void {
    if (count === replicas) {
      bestCost = cost
      found.set(chosen)
      return
    }

    for (let rank = startRank; ; rank++) {
      const candidateNode = shortlist.at(rank)
      const hasTriedAll = candidateNode < 0
      if (hasTriedAll) return

      // Candidates come cheapest first, so each missing replica costs at least as much as this one.
      const minTotalCost = cost + (replicas - count) * nodes.costs[candidateNode]!
      if (minTotalCost >= bestCost) return

      const isExcluded =
        excludedCount > 0 && chosen.lastIndexOf(candidateNode, excludedCount - 1) >= 0
      if (isExcluded) continue

      const addedCost =
        nodes.costs[candidateNode]! +
        spreadPenalty(rules, chosen, count, candidateNode, penalties.spread)
      if (cost + addedCost >= bestCost) continue

      chosen[count] = candidateNode
      search(rank + 1, count + 1, cost + addedCost, excludedCount)
    }
  }

  /**
   * The cheapest nodes that complete a replica set whose `forced` nodes are already in `chosen`.
   * The cost is Infinity if there are none. Results are cached by `key`, which identifies the
   * failure domains of the forced nodes.
   */
  function bestPartners(forced: readonly number[], key: number): Partners {
    const cached = partnersByKey.get(key)
    if (cached) return cached

    // Start at rank 0 with cost 0, and exclude no node, so that the result holds for any forced
    // nodes with this key. The caller handles a result that repeats a forced node.
    const excludedCount = 0
    bestCost = Infinity
    search(0, forced.length, 0, excludedCount)

    // The search leaves its result in `bestCost` and `found`, after the forced nodes.
    const partnerNodes: number[] = []
    if (bestCost < Infinity) {
      for (let i = forced.length; i < replicas; i++) partnerNodes.push(found[i]!)
    }

    const partners = { cost: bestCost, nodes: partnerNodes }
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
        const node = shortlist.at(rank)
        sum += node < 0 ? Infinity : nodes.costs[node]!
      }

      return sum
    },
    complete(forced, limit) {
      if (forced.length > replicas) return Infinity

      // Put the forced nodes in `chosen`, and encode their classes as the digits of the cache key.
      let forcedCost = 0
      let key = 0
      for (let count = 0; count < forced.length; count++) {
        const node = forced[count]!
        const lacksRequiredLabel = classOf[node]! < 0

        // Only the VM's node and its failover node can be the same.
        const isForcedTwice = count > 0 && node === forced[0]
        if (lacksRequiredLabel || isForcedTwice) return Infinity

        const penalty = spreadPenalty(rules, chosen, count, node, penalties.spread)
        forcedCost += nodes.costs[node]! + penalty
        key = key * (classCount + 1) + classOf[node]! + 1
        chosen[count] = node
      }

      if (forcedCost >= limit) return Infinity

      const partners = bestPartners(forced, key)
      if (forcedCost + partners.cost >= limit) return Infinity

      const repeatsForcedNode = partners.nodes.some((node) => forced.includes(node))
      if (!repeatsForcedNode) {
        // The result is the forced nodes, which are still at the start of `chosen`, then partners.
        found.set(chosen)
        found.set(partners.nodes, forced.length)
        return forcedCost + partners.cost
      }

      // A node cannot hold two replicas, so search again with the forced nodes excluded.
      const excludedCount = forced.length
      bestCost = limit
      search(0, forced.length, forcedCost, excludedCount)
      return bestCost < limit ? bestCost : Infinity
    },
  }
}

/**
 * The cost, under the failure domain rules, of adding a replica on `node` to the first `count`
 * nodes in `chosen`. Infinity if a mandatory rule forbids it. Each violated preference adds
 * `excessCost`.
 */
function spreadPenalty(
  rules: readonly DomainRule[],
  chosen: Int32Array,
  count: number,
  node: number,
  excessCost: number,
): number {
  let cost = 0
  for (let r = 0; r < rules.length; r++) {
    const { domains, maximumPerDomain, mode } = rules[r]!
    const domain = domains[node]!
    if (mode === 'Same') {
      if (count > 0 && domains[chosen[0]!] !== domain) return Infinity
      continue
    }

    let replicasInDomain = 0
    for (let i = 0; i < count; i++) {
      if (domains[chosen[i]!] === domain) replicasInDomain++
    }

    const isDomainFull = replicasInDomain >= maximumPerDomain
    if (mode === 'Different') {
      if (isDomainFull) return Infinity
      continue
    }

    // The remaining mode is 'PreferDifferent'. A node without the label pays half, because it may
    // or may not share a domain with another replica.
    const lacksLabel = domain < 0
    if (lacksLabel) cost += excessCost / 2
    else if (isDomainFull) cost += excessCost
  }

  return cost
}

/**
 * Lazily lists the candidate nodes for a volume's replicas, cheapest first. Nodes with the same
 * failure domains form a class, and only as many of each class are listed as one volume can use.
 * For example, with one replica per rack, only the cheapest node of each rack is listed.
 *
 * `at` returns the node at a rank, or -1 past the end; `begin` restarts the list.
 */
function createShortlist(
  nodes: Ranking,
  { quota: spreadLimitPerClass, classCount, classOf }: SpreadRules,
  replicas: number,
): { begin(): void; at(rank: number): number } {
  const listed: number[] = []
  const maxPerClass = Math.min(spreadLimitPerClass, replicas)
  const countByClass = new Uint8Array(classCount)
  let nodesScanned = 0
  let unfilledClasses = classCount

  return {
    begin() {
      for (const node of listed) countByClass[classOf[node]!] = 0
      listed.length = 0
      nodesScanned = 0
      unfilledClasses = classCount
    },
    at(rank) {
      while (listed.length <= rank) {
        if (unfilledClasses === 0) return -1

        const node = nodes.at(nodesScanned++)
        if (node < 0) return -1

        // Skip nodes that lack a required label (class -1), and nodes whose class is full.
        const nodeClass = classOf[node]!
        if (nodeClass < 0 || countByClass[nodeClass] === maxPerClass) continue
        if (++countByClass[nodeClass]! === maxPerClass) unfilledClasses--

        listed.push(node)
      }

      return listed[rank]!
    },
  }
}
