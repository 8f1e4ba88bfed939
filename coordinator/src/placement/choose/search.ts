/**
 * Best-first branch-and-bound search over nodes, failover nodes and replica sets. Lower bounds
 * prune only what cannot beat the best choice so far, so the result is optimal.
 */
import type { Fleet, PlacementChoice, VmRequest } from '../fleet/index.ts'
import type { Costs } from './cost.ts'
import { createRanking, type Ranking } from './ranking.ts'
import { poolsFound, type VolumeView } from './replicas.ts'
import { type PricedShape, viewWithout } from './shape-cache.ts'

export interface SearchContext {
  readonly fleet: Fleet
  readonly costs: Costs
  /** Reusable rankings for orders that depend on the individual request and are not cached. */
  readonly scratch: { readonly nodes: Ranking; readonly failoverNodes: Ranking }
}

export function createSearchContext(fleet: Fleet, costs: Costs): SearchContext {
  const scratch = {
    nodes: createRanking(fleet.nodeCount),
    failoverNodes: createRanking(fleet.nodeCount),
  }

  return { fleet, costs, scratch }
}

/**
 * How often one search may branch because volumes do not fit in a pool together. After that,
 * placements with such a conflict are skipped.
 */
const MAX_SPLITS = 1000

/** The state of one search. */
interface Search {
  readonly context: SearchContext
  readonly request: VmRequest
  readonly shape: PricedShape
  /** Nodes ranked by the lower bound on the cost of choosing them, excluding `floor`. */
  readonly nodes: Ranking
  readonly failoverNodes: Ranking
  /** Lower bound on the cost of replicas other than those on the VM's node and failover node. */
  readonly floor: number
  readonly budget: { splits: number }
  /** Nodes equivalent to one for which no failover node was found can be skipped. */
  readonly hopeless: Set<string>
}

/** The cheapest choice, null if there is none. The cost is in steps. */
export function searchCheapestChoice(
  context: SearchContext,
  request: VmRequest,
  shape: PricedShape,
): PlacementChoice | null {
  for (const view of shape.volumes) view.begin(request.seed)

  const localReplicas = Number(request.locality === 'Required')
  const failoverReplicas = Number(request.failoverMode === 'Replica')
  if (shape.volumes.some((view) => view.request.replicas < localReplicas + failoverReplicas)) {
    return null
  }

  let floor = 0
  for (const view of shape.volumes) {
    floor += view.floor(view.request.replicas - localReplicas - failoverReplicas)
  }

  if (floor === Infinity) return null

  const nodes = nodeOrder(context, request, shape)
  const failoverNodes = failoverNodeOrder(context, request, shape)
  nodes.begin(request.seed)
  failoverNodes.begin(request.seed)

  const budget = { splits: MAX_SPLITS }
  return bestChoice({
    context,
    request,
    shape,
    nodes,
    failoverNodes,
    floor,
    budget,
    hopeless: new Set(),
  })
}

/** Nodes ordered by their lower bounds. */
function nodeOrder(
  { costs, scratch }: SearchContext,
  { attached, locality, failoverMode }: VmRequest,
  { vm, together, volumes }: PricedShape,
): Ranking {
  if (locality === 'Required' && attached.length === 0) return together

  const failoverReplicas = Number(failoverMode === 'Replica')
  const replicaBounds = volumes.map(({ floor, request: { replicas } }) => ({
    all: floor(Math.max(0, replicas - failoverReplicas)),
    // The failover node's replica may be the only one, leaving none for the VM's node.
    others: replicas > failoverReplicas ? floor(replicas - failoverReplicas - 1) : Infinity,
  }))

  scratch.nodes.fill((node) => {
    let remoteVolumes = 0
    for (const rows of attached) {
      if (!rows.includes(node)) remoteVolumes++
    }

    if (locality === 'Required') return remoteVolumes > 0 ? Infinity : together.costs[node]!
    if (locality === 'Ignored') return vm[node]!

    let cost = vm[node]! + remoteVolumes * costs.locality
    for (let i = 0; i < volumes.length; i++) {
      const { all, others } = replicaBounds[i]!
      const extraLocalCost = volumes[i]!.nodes.costs[node]! + others - all
      cost += Math.max(0, Math.min(costs.locality, extraLocalCost))
    }

    return cost
  })

  return scratch.nodes
}

/** Failover nodes ordered by their lower bounds. */
function failoverNodeOrder(
  { scratch }: SearchContext,
  { attached, failoverMode }: VmRequest,
  { failoverNodes }: PricedShape,
): Ranking {
  if (failoverMode !== 'Replica' || attached.length === 0) return failoverNodes

  scratch.failoverNodes.fill((node) =>
    attached.every((rows) => rows.includes(node)) ? failoverNodes.costs[node]! : Infinity,
  )

  return scratch.failoverNodes
}

/** Tries nodes in the order of their lower bounds, until none can beat the best choice. */
function bestChoice(search: Search): PlacementChoice | null {
  const { floor, nodes, request, failoverNodes } = search
  const cheapestFailover = request.failoverMode === 'None' ? -1 : failoverNodes.at(0)
  if (request.failoverMode !== 'None' && cheapestFailover < 0) return null

  const minOtherCosts = floor + (cheapestFailover < 0 ? 0 : failoverNodes.costs[cheapestFailover]!)
  let best: PlacementChoice | null = null
  for (let rank = 0; ; rank++) {
    const node = nodes.at(rank)
    const limit: number = best?.cost ?? Infinity
    if (node < 0 || nodes.costs[node]! + minOtherCosts >= limit) return best

    best = bestChoiceOnNode(search, node, limit) ?? best
    if (rank === 0 && !best && search.shape.volumes.some(isUnplaceable)) return null
  }
}

/** Whether a volume cannot be placed, regardless of the VM's node. */
function isUnplaceable(view: VolumeView): boolean {
  return view.complete([], Infinity) === Infinity
}

/** The cheapest choice on a node, if it costs less than `limit`. */
function bestChoiceOnNode(search: Search, node: number, limit: number): PlacementChoice | null {
  const { context, floor, nodes, request, shape, failoverNodes } = search
  const { costs, fleet } = context
  const remoteVolumes = request.attached.filter((rows) => !rows.includes(node)).length
  const baseCost =
    shape.vm[node]! + (request.locality === 'Preferred' ? remoteVolumes * costs.locality : 0)
  if (request.failoverMode === 'None') return withReplicas(search, node, -1, baseCost, limit)

  if (request.failoverMode === 'Any') {
    const failoverNode = cheapestFailoverNode(search, node)
    return (
      failoverNode &&
      withReplicas(search, node, failoverNode.row, baseCost + failoverNode.cost, limit)
    )
  }

  const minCost = minCostOnNode(search, node, baseCost)
  if (minCost === Infinity) return null

  const domain = fleet.lossDomains[node]!
  const equivalenceKey = `${domain},${shape.volumes.map(({ spread }) => spread.classOf[node])}`
  if (search.hopeless.has(equivalenceKey)) return null

  const { splits: splitsBefore } = search.budget
  let best: PlacementChoice | null = null
  for (let rank = 0; ; rank++) {
    const failoverNode = failoverNodes.at(rank)
    const bound: number = best?.cost ?? limit
    if (failoverNode < 0) {
      // Equivalent nodes fail too, unless a cost limit or a pool conflict caused this failure.
      if (bound === Infinity && search.budget.splits === splitsBefore) {
        search.hopeless.add(equivalenceKey)
      }

      return best
    }

    if (nodes.costs[node]! + floor + failoverNodes.costs[failoverNode]! >= bound) return best
    if (fleet.lossDomains[failoverNode] === domain) continue

    const failoverCost = costs.failoverCost(request.amounts, failoverNode, domain)
    if (minCost + failoverCost >= bound) continue

    best = withReplicas(search, node, failoverNode, baseCost + failoverCost, bound) ?? best
  }
}

/** Lower bound on the cost of the VM on its node and all volumes, for any failover node. */
function minCostOnNode({ request, shape }: Search, node: number, baseCost: number): number {
  let sum = baseCost
  const forced = request.locality === 'Required' ? [node] : []
  for (const view of shape.volumes) sum += view.complete(forced, Infinity)
  return sum
}

/** The cheapest failover node for a VM that needs no replicas there. */
function cheapestFailoverNode(
  { context, request, failoverNodes }: Search,
  node: number,
): { readonly row: number; readonly cost: number } | null {
  const { costs, fleet } = context
  const domain = fleet.lossDomains[node]!
  let best: { readonly row: number; readonly cost: number } | null = null
  for (let rank = 0; ; rank++) {
    const row = failoverNodes.at(rank)
    const bound: number = best?.cost ?? Infinity
    if (row < 0 || failoverNodes.costs[row]! >= bound) return best

    const cost = costs.failoverCost(request.amounts, row, domain)
    if (cost < bound) best = { row, cost }
  }
}

/**
 * Completes a choice of node and failover node with the cheapest replicas; null unless the total is
 * below `limit`.
 */
function withReplicas(
  search: Search,
  node: number,
  failoverNode: number,
  baseCost: number,
  limit: number,
): PlacementChoice | null {
  const { volumes } = search.shape
  if (volumes.length === 0) {
    return baseCost < limit ? { node, failoverNode, pools: [], cost: baseCost } : null
  }

  const replicas = placeVolumes(search, volumes, node, failoverNode, limit - baseCost)
  return replicas && { node, failoverNode, pools: replicas.pools, cost: baseCost + replicas.cost }
}

interface Replicas {
  readonly pools: readonly (readonly number[])[]
  readonly cost: number
}

/** The cheapest replicas of all volumes. Each is placed independently unless a pool overflows. */
function placeVolumes(
  search: Search,
  views: readonly VolumeView[],
  node: number,
  failoverNode: number,
  limit: number,
): Replicas | null {
  const pools: number[][] = []
  let cost = 0
  for (const view of views) {
    cost += placeVolume(search, view, node, failoverNode, limit - cost)
    if (cost >= limit) return null

    pools.push(poolsFound(view))
  }

  const overfull = views.length > 1 ? overfullPool(search.context.fleet, views, pools) : -1
  if (overfull < 0) return { pools, cost }
  return splitVolumes(search, views, node, failoverNode, limit, { overfull, pools })
}

/** Cost of one volume under the requested locality. Its nodes are in `view.found`. */
function placeVolume(
  { context, request }: Search,
  view: VolumeView,
  node: number,
  failoverNode: number,
  limit: number,
): number {
  const forced = request.failoverMode === 'Replica' ? [failoverNode] : []
  if (request.locality === 'Ignored') return view.complete(forced, limit)

  const localCost = view.complete([node, ...forced], limit)
  if (request.locality === 'Required') return localCost

  const { locality } = context.costs
  const localReplicaSet = localCost < Infinity ? view.found.slice() : undefined
  const remoteCost = view.complete(forced, Math.min(localCost, limit) - locality) + locality
  if (remoteCost < localCost) return remoteCost
  if (localReplicaSet) view.found.set(localReplicaSet)
  return localCost
}

/** A pool that cannot hold all the replicas assigned to it; -1 if there is none. */
function overfullPool(
  { poolCapacity, poolProvisioned }: Fleet,
  views: readonly VolumeView[],
  pools: readonly (readonly number[])[],
): number {
  const bytesByPool = new Map<number, number>()
  for (const [index, rows] of pools.entries()) {
    for (const pool of rows) {
      const sum =
        (bytesByPool.get(pool) ?? poolProvisioned[pool]!) + views[index]!.request.sizeBytes
      if (sum > poolCapacity[pool]!) return pool

      bytesByPool.set(pool, sum)
    }
  }

  return -1
}

/** Resolves an overfull pool by excluding it for each of its volumes in turn; the cheapest wins. */
function splitVolumes(
  search: Search,
  views: readonly VolumeView[],
  node: number,
  failoverNode: number,
  limit: number,
  { overfull, pools }: { overfull: number; pools: readonly (readonly number[])[] },
): Replicas | null {
  const { budget, context, request } = search
  const sharing = views.flatMap((_, index) => (pools[index]!.includes(overfull) ? [index] : []))
  let best: Replicas | null = null
  for (const excluded of sharing) {
    if (budget.splits-- <= 0) return best

    const trialViews = views.map((view, index) =>
      index === excluded
        ? viewWithout(context.fleet, context.costs, view, overfull, request.seed)
        : view,
    )

    const bound: number = best?.cost ?? limit
    best = placeVolumes(search, trialViews, node, failoverNode, bound) ?? best
  }

  return best
}
