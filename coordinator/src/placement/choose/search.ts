/**
 * Best-first branch-and-bound search over nodes, failover nodes and replica sets. Lower bounds
 * prune only what cannot beat the best choice so far, so the result is optimal.
 */
import type { Fleet, PlacementChoice, VmRequest } from '../fleet/index.ts'
import type { Costs } from './cost.ts'
import { createRanking, type Ranking } from './ranking.ts'
import { poolsFound, type VolumeView } from './replicas.ts'
import { type PricedShape, viewWithout } from './shape-cache.ts'

/** What a search works on. */
export interface SearchContext {
  readonly fleet: Fleet
  readonly costs: Costs
  /** Rankings for orders that hold for one request only. */
  readonly scratch: { readonly nodes: Ranking; readonly failoverNodes: Ranking }
}

/** The means of searching a fleet. */
export function createSearchContext(fleet: Fleet, costs: Costs): SearchContext {
  const scratch = {
    nodes: createRanking(fleet.nodeCount),
    failoverNodes: createRanking(fleet.nodeCount),
  }

  return { fleet, costs, scratch }
}

/**
 * How often a decision may branch because volumes do not fit a pool together. Beyond, places where
 * they do not are passed over.
 */
const MOST_SPLITS = 1000

/** One search under way. */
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
  const near = Number(request.locality === 'Required')
  const kept = Number(request.failoverMode === 'Replica')
  if (shape.volumes.some((view) => view.request.replicas < near + kept)) return null

  let floor = 0
  for (const view of shape.volumes) floor += view.floor(view.request.replicas - near - kept)
  if (floor === Infinity) return null

  const nodes = nodeOrder(context, request, shape)
  const failoverNodes = standbyOrder(context, request, shape)
  nodes.begin(request.seed)
  failoverNodes.begin(request.seed)

  const budget = { splits: MOST_SPLITS }
  return bestNode({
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

  const kept = Number(failoverMode === 'Replica')
  const margins = volumes.map(({ floor, request: { replicas } }) => ({
    all: floor(Math.max(0, replicas - kept)),
    // The failover node's replica may be the only one, leaving none for the VM's node.
    others: replicas > kept ? floor(replicas - kept - 1) : Infinity,
  }))

  scratch.nodes.fill((node) => {
    let far = 0
    for (const rows of attached) {
      if (!rows.includes(node)) far++
    }

    if (locality === 'Required') return far > 0 ? Infinity : together.costs[node]!
    if (locality === 'Ignored') return vm[node]!

    let cost = vm[node]! + far * costs.locality
    for (let i = 0; i < volumes.length; i++) {
      const { all, others } = margins[i]!
      const near = volumes[i]!.nodes.costs[node]! + others - all
      cost += Math.max(0, Math.min(costs.locality, near))
    }

    return cost
  })

  return scratch.nodes
}

/** Standbys in the order of their floors. */
function standbyOrder(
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

function bestNode(search: Search): PlacementChoice | null {
  const { floor, nodes, request, failoverNodes } = search
  const first = request.failoverMode === 'None' ? -1 : failoverNodes.at(0)
  if (request.failoverMode !== 'None' && first < 0) return null

  const least = floor + (first < 0 ? 0 : failoverNodes.costs[first]!)
  let best: PlacementChoice | null = null
  for (let place = 0; ; place++) {
    const node = nodes.at(place)
    const limit: number = best?.cost ?? Infinity
    if (node < 0 || nodes.costs[node]! + least >= limit) return best

    best = withNode(search, node, limit) ?? best
    if (place === 0 && !best && search.shape.volumes.some(hasNoPlace)) return null
  }
}

/** Whether a volume cannot be placed, regardless of the VM's node. */
function hasNoPlace(view: VolumeView): boolean {
  return view.complete([], Infinity) === Infinity
}

/** The cheapest choice on a node, if it costs less than `limit`. */
function withNode(search: Search, node: number, limit: number): PlacementChoice | null {
  const { context, floor, nodes, request, shape, failoverNodes } = search
  const { costs, fleet } = context
  const far = request.attached.filter((rows) => !rows.includes(node)).length
  const own = shape.vm[node]! + (request.locality === 'Preferred' ? far * costs.locality : 0)
  if (request.failoverMode === 'None') return withPlaces(search, node, -1, own, limit)

  if (request.failoverMode === 'Any') {
    const failoverNode = standbyAnywhere(search, node)
    return (
      failoverNode && withPlaces(search, node, failoverNode.row, own + failoverNode.cost, limit)
    )
  }

  const near = nearCost(search, node, own)
  if (near === Infinity) return null

  const domain = fleet.lossDomains[node]!
  const likes = `${domain},${shape.volumes.map(({ spread }) => spread.sorts[node])}`
  if (search.hopeless.has(likes)) return null

  const { splits } = search.budget
  let best: PlacementChoice | null = null
  for (let place = 0; ; place++) {
    const failoverNode = failoverNodes.at(place)
    const bound: number = best?.cost ?? limit
    if (failoverNode < 0) {
      if (bound === Infinity && search.budget.splits === splits) search.hopeless.add(likes)
      return best
    }

    if (nodes.costs[node]! + floor + failoverNodes.costs[failoverNode]! >= bound) return best
    if (fleet.lossDomains[failoverNode] === domain) continue

    const kept = costs.failoverCost(request.amounts, failoverNode, domain)
    if (near + kept >= bound) continue

    best = withPlaces(search, node, failoverNode, own + kept, bound) ?? best
  }
}

/** Lower bound on the cost of the VM on its node and all volumes, for any failover node. */
function nearCost({ request, shape }: Search, node: number, own: number): number {
  let sum = own
  const forced = request.locality === 'Required' ? [node] : []
  for (const view of shape.volumes) sum += view.complete(forced, Infinity)
  return sum
}

/** The cheapest standby that needs no data. */
function standbyAnywhere(
  { context, request, failoverNodes }: Search,
  node: number,
): { readonly row: number; readonly cost: number } | null {
  const { costs, fleet } = context
  const domain = fleet.lossDomains[node]!
  let best: { readonly row: number; readonly cost: number } | null = null
  for (let place = 0; ; place++) {
    const row = failoverNodes.at(place)
    const bound: number = best?.cost ?? Infinity
    if (row < 0 || failoverNodes.costs[row]! >= bound) return best

    const cost = costs.failoverCost(request.amounts, row, domain)
    if (cost < bound) best = { row, cost }
  }
}

/** The cheapest replicas for a VM on `host` with this failover node. */
function withPlaces(
  search: Search,
  node: number,
  failoverNode: number,
  own: number,
  limit: number,
): PlacementChoice | null {
  const { volumes } = search.shape
  if (volumes.length === 0) return own < limit ? { node, failoverNode, pools: [], cost: own } : null

  const found = placeVolumes(search, volumes, node, failoverNode, limit - own)
  return found && { node, failoverNode, pools: found.pools, cost: own + found.cost }
}

interface Replicas {
  readonly pools: readonly (readonly number[])[]
  readonly cost: number
}

/** The cheapest replicas of all volumes; each volume by itself unless they do not fit together. */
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

  const near = view.complete([node, ...forced], limit)
  if (request.locality === 'Required') return near

  const { locality } = context.costs
  const nodes = near < Infinity ? view.found.slice() : undefined
  const far = view.complete(forced, Math.min(near, limit) - locality) + locality
  if (far < near) return far
  if (nodes) view.found.set(nodes)
  return near
}

/** A pool that cannot hold what several volumes want of it; -1 if there is none. */
function overfullPool(
  { poolCapacity, poolPromised }: Fleet,
  views: readonly VolumeView[],
  pools: readonly (readonly number[])[],
): number {
  const wanted = new Map<number, number>()
  for (const [index, rows] of pools.entries()) {
    for (const pool of rows) {
      const sum = (wanted.get(pool) ?? poolPromised[pool]!) + views[index]!.request.sizeBytes
      if (sum > poolCapacity[pool]!) return pool

      wanted.set(pool, sum)
    }
  }

  return -1
}

/** One of the volumes that share an overfull pool has to leave it: tries each. */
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
  for (const leaver of sharing) {
    if (budget.splits-- <= 0) return best

    const others = views.map((view, index) =>
      index === leaver
        ? viewWithout(context.fleet, context.costs, view, overfull, request.seed)
        : view,
    )

    const bound: number = best?.cost ?? limit
    best = placeVolumes(search, others, node, failoverNode, bound) ?? best
  }

  return best
}
