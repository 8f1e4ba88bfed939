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
const MAX_POOL_CONFLICT_RETRIES = 1000

const NO_FAILOVER_NODE = -1
const NO_POOL = -1

/** The state of one search. */
interface Search {
  readonly context: SearchContext
  readonly request: VmRequest
  readonly shape: PricedShape
  /** Nodes ranked by the lower bound on the cost of choosing them, without other replicas. */
  readonly nodes: Ranking
  readonly failoverNodes: Ranking
  /** Lower bound on the cost of replicas other than those on the VM's node and failover node. */
  readonly minOtherReplicaCost: number
  /** The remaining retries after several new volumes chose a pool that cannot hold them all. */
  readonly budget: { retriesLeft: number }
  /** Identifies the groups of equivalent nodes for which no failover node exists. */
  readonly keysWithoutFailover: Set<string>
}

/**
 * Finds the cheapest combination of node, failover node and replica pools for a VM; null if it fits
 * nowhere. `shape` has the request's cached per-node costs. The result's cost is in fixed-point
 * steps (see `costFromSteps`).
 */
export function searchCheapestChoice(
  context: SearchContext,
  request: VmRequest,
  shape: PricedShape,
): PlacementChoice | null {
  // Restart each new volume's replica search. The seed breaks ties between equal costs.
  for (const volume of shape.volumes) volume.begin(request.seed)

  // Each new volume may need one replica on the VM's node, and one on the failover node.
  const localReplicas = Number(request.locality === 'Required')
  const failoverReplicas = Number(request.failoverMode === 'Replica')
  if (shape.volumes.some((volume) => volume.request.replicas < localReplicas + failoverReplicas)) {
    return null
  }

  // A lower bound on the cost of all other replicas; Infinity if too few nodes can hold them.
  let minOtherReplicaCost = 0
  for (const volume of shape.volumes) {
    const otherReplicas = volume.request.replicas - localReplicas - failoverReplicas
    minOtherReplicaCost += volume.floor(otherReplicas)
  }

  if (minOtherReplicaCost === Infinity) return null

  // Rank the candidates for both roles, cheapest first.
  const nodes = nodeOrder(context, request, shape)
  const failoverNodes = failoverNodeOrder(context, request, shape)
  nodes.begin(request.seed)
  failoverNodes.begin(request.seed)

  return bestChoice({
    context,
    request,
    shape,
    nodes,
    failoverNodes,
    minOtherReplicaCost,
    budget: { retriesLeft: MAX_POOL_CONFLICT_RETRIES },
    keysWithoutFailover: new Set(),
  })
}

/**
 * Ranks the nodes by a lower bound on the cost of running the VM there, including the cost of
 * having, or not having, local replicas of its volumes. `attached` lists the replica nodes of each
 * existing volume.
 */
function nodeOrder(
  { costs, scratch }: SearchContext,
  { attached, locality, failoverMode }: VmRequest,
  { vm: vmCosts, together: vmWithLocalReplicas, volumes }: PricedShape,
): Ranking {
  // With no existing volume to rule out nodes, the cached ranking is already the answer.
  if (locality === 'Required' && attached.length === 0) return vmWithLocalReplicas

  // To price a local replica, each new volume needs two lower bounds: on the cost of `all` its
  // replicas, and on the cost of the `others` once one replica is on the VM's node. Neither
  // includes a replica that must be on the failover node.
  const failoverReplicas = Number(failoverMode === 'Replica')
  const replicaBounds = volumes.map(({ floor: minCostOfReplicas, request: { replicas } }) => ({
    all: minCostOfReplicas(Math.max(0, replicas - failoverReplicas)),
    // The failover node's replica may be the only one, leaving none for the VM's node.
    others:
      replicas > failoverReplicas ? minCostOfReplicas(replicas - failoverReplicas - 1) : Infinity,
  }))

  scratch.nodes.fill((node) => {
    let remoteVolumes = 0
    for (const replicaNodes of attached) {
      if (!replicaNodes.includes(node)) remoteVolumes++
    }

    if (locality === 'Required') {
      return remoteVolumes > 0 ? Infinity : vmWithLocalReplicas.costs[node]!
    }

    if (locality === 'Ignored') return vmCosts[node]!

    // Locality is only preferred: each new volume adds the extra cost of a local replica or the
    // penalty for remote access, whichever is less.
    let cost = vmCosts[node]! + remoteVolumes * costs.locality
    for (let i = 0; i < volumes.length; i++) {
      const { all, others } = replicaBounds[i]!
      const extraLocalCost = volumes[i]!.nodes.costs[node]! + others - all
      cost += Math.max(0, Math.min(costs.locality, extraLocalCost))
    }

    return cost
  })

  return scratch.nodes
}

/**
 * Ranks the candidate failover nodes by a lower bound on their cost. If the failover node must hold
 * the VM's data, nodes without a replica of every existing (`attached`) volume are excluded.
 */
function failoverNodeOrder(
  { scratch }: SearchContext,
  { attached, failoverMode }: VmRequest,
  { failoverNodes }: PricedShape,
): Ranking {
  if (failoverMode !== 'Replica' || attached.length === 0) return failoverNodes

  scratch.failoverNodes.fill((node) =>
    attached.every((replicaNodes) => replicaNodes.includes(node))
      ? failoverNodes.costs[node]!
      : Infinity,
  )

  return scratch.failoverNodes
}

/**
 * Finds the cheapest placement of a VM, or null. Tries nodes in the order of the lower bounds on
 * their cost, and stops when no remaining node can beat the best placement so far.
 */
function bestChoice(search: Search): PlacementChoice | null {
  const { minOtherReplicaCost, nodes, request, failoverNodes } = search
  const needsFailover = request.failoverMode !== 'None'
  const cheapestFailover = needsFailover ? failoverNodes.at(0) : NO_FAILOVER_NODE
  if (needsFailover && cheapestFailover < 0) return null

  // On any node, the other replicas and the failover node add at least this much.
  const minFailoverCost = needsFailover ? failoverNodes.costs[cheapestFailover]! : 0
  const minAddedCost = minOtherReplicaCost + minFailoverCost

  let best: PlacementChoice | null = null
  for (let rank = 0; ; rank++) {
    const node = nodes.at(rank)
    const costToBeat: number = best?.cost ?? Infinity
    const hasTriedAll = node < 0
    if (hasTriedAll || nodes.costs[node]! + minAddedCost >= costToBeat) return best

    best = bestChoiceOnNode(search, node, costToBeat) ?? best

    // If the first node failed because a volume fits nowhere, all other nodes would fail too.
    if (rank === 0 && !best && search.shape.volumes.some(isUnplaceable)) return null
  }
}

/** Whether a volume has no valid replica set, even with no required nodes and no cost limit. */
function isUnplaceable(view: VolumeView): boolean {
  return view.complete([], Infinity) === Infinity
}

/**
 * Finds the cheapest failover node and replica pools for a VM that runs on `node`. Returns null
 * unless the whole placement costs less than `limit`.
 */
function bestChoiceOnNode(search: Search, node: number, limit: number): PlacementChoice | null {
  const { context, request, shape } = search
  const { costs } = context
  const remoteVolumes = request.attached.filter(
    (replicaNodes) => !replicaNodes.includes(node),
  ).length

  // The cost of running on this node, plus any penalty for existing volumes that are not local.
  const baseCost =
    shape.vm[node]! + (request.locality === 'Preferred' ? remoteVolumes * costs.locality : 0)
  if (request.failoverMode === 'None') {
    return withReplicas(search, node, NO_FAILOVER_NODE, baseCost, limit)
  }

  if (request.failoverMode === 'Any') {
    // The failover node needs no replicas, so it can be chosen independently of them.
    const failover = cheapestFailoverNode(search, node)
    return failover && withReplicas(search, node, failover.node, baseCost + failover.cost, limit)
  }

  // The remaining failover mode is 'Replica'.
  return bestChoiceWithReplicaFailover(search, node, baseCost, limit)
}

/**
 * Finds the cheapest placement of a VM on `node` whose failover node must hold a replica of each
 * volume, by trying failover nodes cheapest first. `baseCost` is the cost of the VM alone. Returns
 * null unless the total is below `limit`.
 */
function bestChoiceWithReplicaFailover(
  search: Search,
  node: number,
  baseCost: number,
  limit: number,
): PlacementChoice | null {
  const { context, minOtherReplicaCost, nodes, request, shape, failoverNodes } = search
  const { costs, fleet } = context
  const minCostWithoutFailover = minCostOnNode(search, node, baseCost)
  if (minCostWithoutFailover === Infinity) return null

  // Nodes in the same failure domains have the same possible failover nodes. Skip this node if such
  // an equivalent node found none.
  const domain = fleet.lossDomains[node]!
  const spreadClassByVolume = shape.volumes.map(({ spread }) => spread.classOf[node])
  const equivalenceKey = `${domain},${spreadClassByVolume}`
  if (search.keysWithoutFailover.has(equivalenceKey)) return null

  const retriesLeftBefore = search.budget.retriesLeft
  let best: PlacementChoice | null = null
  for (let rank = 0; ; rank++) {
    const failoverNode = failoverNodes.at(rank)
    const costToBeat: number = best?.cost ?? limit
    const hasTriedAll = failoverNode < 0
    if (hasTriedAll) {
      // Equivalent nodes will fail too, unless this node failed only because of a cost limit, or
      // because its volumes competed for one pool.
      const failedAtAnyCost = costToBeat === Infinity
      const hadPoolConflict = search.budget.retriesLeft !== retriesLeftBefore
      if (failedAtAnyCost && !hadPoolConflict) search.keysWithoutFailover.add(equivalenceKey)

      return best
    }

    // Stop if even the lower bound is too expensive: later candidates only cost more.
    const lowerBound = nodes.costs[node]! + minOtherReplicaCost + failoverNodes.costs[failoverNode]!
    if (lowerBound >= costToBeat) return best

    const wouldFailWithVm = fleet.lossDomains[failoverNode] === domain
    if (wouldFailWithVm) continue

    // The ranking assumed no failover load from the VM's domain, so check the exact cost too.
    const failoverCost = costs.failoverCost(request.amounts, failoverNode, domain)
    if (minCostWithoutFailover + failoverCost >= costToBeat) continue

    best = withReplicas(search, node, failoverNode, baseCost + failoverCost, costToBeat) ?? best
  }
}

/**
 * A lower bound on the cost of placing a VM on `node`, whatever its failover node: the VM's own
 * cost (`baseCost`) plus the cheapest replica set of each new volume.
 */
function minCostOnNode({ request, shape }: Search, node: number, baseCost: number): number {
  let sum = baseCost
  const requiredNodes = request.locality === 'Required' ? [node] : []
  for (const view of shape.volumes) sum += view.complete(requiredNodes, Infinity)
  return sum
}

interface FailoverChoice {
  readonly node: number
  readonly cost: number
}

/**
 * The cheapest failover node for a VM on `vmNode` that needs no replicas there; null if no node
 * qualifies.
 */
function cheapestFailoverNode(
  { context, request, failoverNodes }: Search,
  vmNode: number,
): FailoverChoice | null {
  const { costs, fleet } = context
  const domain = fleet.lossDomains[vmNode]!
  let best: FailoverChoice | null = null
  for (let rank = 0; ; rank++) {
    const candidate = failoverNodes.at(rank)
    const costToBeat: number = best?.cost ?? Infinity
    const hasTriedAll = candidate < 0

    // Candidates are ranked by a lower bound on their cost, so no later one can be cheaper.
    if (hasTriedAll || failoverNodes.costs[candidate]! >= costToBeat) return best

    const cost = costs.failoverCost(request.amounts, candidate, domain)
    if (cost < costToBeat) best = { node: candidate, cost }
  }
}

/**
 * Completes a choice of node and failover node, which together cost `baseCost`, with the cheapest
 * replicas of the VM's new volumes. Returns null unless the total is below `limit`.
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

  const cheapest = placeVolumes(search, volumes, node, failoverNode, limit - baseCost)
  if (!cheapest) return null

  const { cost, pools } = onCommonNodes(search, cheapest, node, failoverNode)
  return baseCost + cost < limit ? { node, failoverNode, pools, cost: baseCost + cost } : null
}

/**
 * Puts the new volumes on the same nodes, if the request asks for that. Each volume in turn lends
 * its nodes to the others. If none fits them all, the `cheapest` sets stay, at a penalty.
 */
function onCommonNodes(
  { context: { costs, fleet }, request, shape: { volumes: views } }: Search,
  cheapest: Replicas,
  node: number,
  failoverNode: number,
): Replicas {
  const { failoverMode, together } = request
  if (!together) return cheapest

  const required = failoverMode === 'Replica' ? [node, failoverNode] : [node]
  const ownNodes = cheapest.pools.map((pools) => pools.map((pool) => fleet.poolNode[pool]!))
  for (const nodes of together.length > 0 ? [together] : ownNodes) {
    const shared = [...new Set([...required, ...nodes])]
    const pools: number[][] = []
    let cost = 0
    for (const view of views) {
      cost += view.complete(shared.slice(0, view.request.replicas), Infinity)
      if (cost < Infinity) pools.push(poolsFound(view))
    }

    if (cost < Infinity && overfullPool(fleet, views, pools) === NO_POOL) return { pools, cost }
  }

  return { ...cheapest, cost: cheapest.cost + costs.locality }
}

interface Replicas {
  readonly pools: readonly (readonly number[])[]
  readonly cost: number
}

/**
 * Chooses the cheapest pools for the replicas of a VM's new volumes, given its node and failover
 * node. Returns null unless they cost less than `limit`.
 */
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

  // Each volume fits in its pools, but several together may overfill one.
  const overfull = views.length > 1 ? overfullPool(search.context.fleet, views, pools) : NO_POOL
  if (overfull === NO_POOL) return { pools, cost }
  return splitVolumes(search, views, node, failoverNode, limit, { overfull, pools })
}

/**
 * Finds the cheapest replica nodes for one volume of a VM on `node`, and leaves them in
 * `replicaSearch.found`. Returns their cost, or Infinity unless it is below `limit`.
 */
function placeVolume(
  { context, request }: Search,
  replicaSearch: VolumeView,
  node: number,
  failoverNode: number,
  limit: number,
): number {
  // `complete` finds the cheapest replica set that includes the given nodes. In the failover mode
  // 'Replica', the failover node must be among them.
  const requiredNodes = request.failoverMode === 'Replica' ? [failoverNode] : []
  if (request.locality === 'Ignored') return replicaSearch.complete(requiredNodes, limit)

  const localCost = replicaSearch.complete([node, ...requiredNodes], limit)
  if (request.locality === 'Required') return localCost

  // Locality is only preferred: compare with a replica set that need not include the VM's node, but
  // pays a penalty. That search overwrites `found`, so save the local set first.
  const { locality: remotePenalty } = context.costs
  const localReplicaSet = localCost < Infinity ? replicaSearch.found.slice() : undefined
  const costToBeat = Math.min(localCost, limit)
  const remoteCost =
    replicaSearch.complete(requiredNodes, costToBeat - remotePenalty) + remotePenalty
  if (remoteCost < localCost) return remoteCost

  if (localReplicaSet) replicaSearch.found.set(localReplicaSet)
  return localCost
}

/**
 * Finds a pool that cannot hold all the new replicas assigned to it, or else `NO_POOL`.
 * `poolsByVolume` has the chosen pools for each volume in `views`.
 */
function overfullPool(
  { poolCapacity, poolProvisioned }: Fleet,
  views: readonly VolumeView[],
  poolsByVolume: readonly (readonly number[])[],
): number {
  const bytesByPool = new Map<number, number>()
  for (const [index, replicaPools] of poolsByVolume.entries()) {
    for (const pool of replicaPools) {
      const bytesBefore = bytesByPool.get(pool) ?? poolProvisioned[pool]!
      const bytesAfter = bytesBefore + views[index]!.request.sizeBytes
      if (bytesAfter > poolCapacity[pool]!) return pool

      bytesByPool.set(pool, bytesAfter)
    }
  }

  return NO_POOL
}

/**
 * Resolves a conflict in which several new volumes chose the pool `overfull`, but do not fit there
 * together. Bans the pool for each of those volumes in turn, and places all volumes again. Returns
 * the cheapest result below `limit`, or null. Stops early when the search's retry budget is spent.
 */
function splitVolumes(
  search: Search,
  views: readonly VolumeView[],
  node: number,
  failoverNode: number,
  limit: number,
  { overfull, pools }: { overfull: number; pools: readonly (readonly number[])[] },
): Replicas | null {
  const { budget, context, request } = search
  const competingVolumes = views.flatMap((_, index) =>
    pools[index]!.includes(overfull) ? [index] : [],
  )

  let best: Replicas | null = null
  for (const bannedVolume of competingVolumes) {
    if (budget.retriesLeft-- <= 0) return best

    const trialViews = views.map((view, index) =>
      index === bannedVolume
        ? viewWithout(context.fleet, context.costs, view, overfull, request.seed)
        : view,
    )

    const costToBeat: number = best?.cost ?? limit
    best = placeVolumes(search, trialViews, node, failoverNode, costToBeat) ?? best
  }

  return best
}
