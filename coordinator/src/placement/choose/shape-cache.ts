/**
 * Caches placement costs between decisions by request shape: equal resources, sizes, masks and
 * preferences. Only changed nodes are priced again, and the result equals a full recomputation.
 */
import type { Fleet, VmRequest, VolumeRequest } from '../fleet/index.ts'
import { createShapeKeys } from './cache-keys.ts'
import { createIncrementalUpdater, createLruCache } from './caching.ts'
import type { Costs } from './cost.ts'
import { createRanking, type Ranking } from './ranking.ts'
import { createVolumeView, type VolumeView } from './replicas.ts'
import { createSpreadRules, type SpreadRules } from './spread.ts'

/** The per-node costs of one request shape. */
export interface PricedShape {
  /** Cost of running the VM, by node. */
  readonly vm: Float64Array
  readonly volumes: readonly VolumeView[]
  /** Nodes ranked by the cost of the VM plus a replica of every volume. */
  readonly together: Ranking
  /**
   * Nodes ranked by the minimum cost of failover capacity, plus a replica of every volume if
   * required.
   */
  readonly failoverNodes: Ranking
  /** Recomputes the costs of the nodes that changed. */
  refresh(): void
}

/** Costs of a VM of a given size, by node. */
interface VmPart {
  readonly running: Float64Array
  /** Cost of its failover capacity, if its domain has no other failover load. */
  readonly failoverCosts: Float64Array
  refresh(): void
}

/** Costs of a replica of a given size, by node. */
interface VolumePart {
  readonly nodes: Ranking
  readonly pools: Int32Array
  refresh(): void
}

/**
 * Creates the cached per-node costs of running a VM and of being its failover node. They are valid
 * after `refresh`, which recomputes only the nodes that changed.
 */
function createVmPart(fleet: Fleet, costs: Costs, request: VmRequest): VmPart {
  const runningCosts = new Float64Array(fleet.nodeCount)
  const { amounts, nodes: allowedNodes, failoverMode } = request
  const needsFailover = failoverMode !== 'None'
  const failoverCosts = new Float64Array(needsFailover ? fleet.nodeCount : 0)

  const refresh = createIncrementalUpdater(fleet, (changed) => {
    for (let i = 0; i < changed.length; i++) {
      const node = changed[i]!
      runningCosts[node] = costs.vm(request, node)

      if (needsFailover) {
        // The VM's node is not chosen yet, so assume the best case: no other VM of its failure
        // domain fails over to this node. The cost is therefore a lower bound.
        const domainWithoutLoad = -1
        const isForbidden = allowedNodes?.[node] === 0
        failoverCosts[node] = isForbidden
          ? Infinity
          : costs.failoverCost(amounts, node, domainWithoutLoad)
      }
    }
  })

  return { running: runningCosts, failoverCosts, refresh }
}

/**
 * Creates the cached cost of one replica on each node (`nodes`), with each node's cheapest pool
 * (`pools`). They are valid after `refresh`, which recomputes only the nodes that changed.
 */
function createVolumePart(fleet: Fleet, costs: Costs, request: VolumeRequest): VolumePart {
  const nodes = createRanking(fleet.nodeCount)
  const pools = new Int32Array(fleet.nodeCount)

  // `priceReplica` writes each node's cheapest pool to `pools`. No pool is banned (`without`).
  const view = { pools, request, without: undefined }
  const refresh = createIncrementalUpdater(fleet, (changed) => {
    for (let i = 0; i < changed.length; i++) {
      const node = changed[i]!
      nodes.set(node, priceReplica(fleet, costs, view, node))
    }
  })

  return { nodes, pools, refresh }
}

/**
 * Finds the node's cheapest pool for a replica, other than those in `view.without`. Stores the pool
 * in `view.pools` and returns its cost; -1 and Infinity if no pool qualifies.
 */
function priceReplica(
  fleet: Fleet,
  costs: Costs,
  view: Pick<VolumeView, 'pools' | 'request' | 'without'>,
  node: number,
): number {
  let cheapest = Infinity
  view.pools[node] = -1

  const { poolRows, poolStarts } = fleet
  for (let offset = poolStarts[node]!; offset < poolStarts[node + 1]!; offset++) {
    const pool = poolRows[offset]!
    const cost = view.without?.has(pool) ? Infinity : costs.replica(view.request, pool)
    if (cost >= cheapest) continue

    cheapest = cost
    view.pools[node] = pool
  }

  return cheapest
}

/**
 * Copies the state of a volume's replica search (`view`) and bans `pool` in the copy. The cost of a
 * node is that of its cheapest allowed pool, so it is computed again for the banned pool's node.
 * `seed` breaks ties between nodes of equal cost.
 */
export function viewWithout(
  fleet: Fleet,
  costs: Costs,
  view: VolumeView,
  pool: number,
  seed: number,
): VolumeView {
  const node = fleet.poolNode[pool]!
  const bannedPools = new Set([...(view.without ?? []), pool])
  const copy = view.copy(bannedPools)
  copy.nodes.set(node, priceReplica(fleet, costs, copy, node))

  // Start the copy's cheapest-first listing of nodes. It reads the costs, so they must be final.
  copy.begin(seed)
  return copy
}

/**
 * Combines the cached per-node costs of a VM and its volumes into two rankings: `together` for
 * running the VM with a local replica of each volume, and `failoverNodes` for being its failover
 * node. `refresh` updates both for the nodes that changed.
 */
function createShape(
  fleet: Fleet,
  request: VmRequest,
  vm: VmPart,
  volumes: readonly VolumeView[],
): PricedShape {
  const { nodeCount } = fleet
  const together = createRanking(nodeCount)
  const needsFailover = request.failoverMode !== 'None'
  const failoverNodes = createRanking(needsFailover ? nodeCount : 0)
  const failoverNeedsReplicas = request.failoverMode === 'Replica'
  const replicaCosts = volumes.map(({ nodes }) => nodes.costs)

  /**
   * Sets the cost of each changed node to the sum of `terms`: the VM's per-node costs, followed by
   * those of each volume that needs a replica on the node.
   */
  function update(ranking: Ranking, terms: readonly Float64Array[], changed: Int32Array): void {
    ranking.setSums(terms, changed)

    // With two or more volumes, a node may have space for each but not for all.
    const volumeCount = terms.length - 1
    if (volumeCount < 2) return

    for (const node of changed) {
      if (!hasSpaceForAll(fleet, request.volumes, node)) ranking.set(node, Infinity)
    }
  }

  const togetherTerms = [vm.running, ...replicaCosts]
  const failoverTerms = failoverNeedsReplicas
    ? [vm.failoverCosts, ...replicaCosts]
    : [vm.failoverCosts]

  const refresh = createIncrementalUpdater(fleet, (changed) => {
    update(together, togetherTerms, changed)
    if (needsFailover) update(failoverNodes, failoverTerms, changed)
  })

  return { vm: vm.running, volumes, together, failoverNodes, refresh }
}

/** Whether a node's pools have enough total space for one replica of every volume. */
function hasSpaceForAll(fleet: Fleet, volumes: readonly VolumeRequest[], node: number): boolean {
  let freeBytes = 0
  for (const pool of fleet.poolsOf(node)) {
    freeBytes += Math.max(0, fleet.poolCapacity[pool]! - fleet.poolProvisioned[pool]!)
  }

  let neededBytes = 0
  for (const { sizeBytes } of volumes) neededBytes += sizeBytes
  return neededBytes <= freeBytes
}

export interface ShapeCache {
  /** The current costs for the request's shape. */
  get(request: VmRequest): PricedShape
}

/**
 * Creates an LRU cache of per-node placement costs for up to `capacity` request shapes (requests
 * with equal sizes and rules); 0 disables caching. The parts of a shape (VM costs, volume costs and
 * spread rules) are cached separately, so that different shapes can share them.
 */
export function createShapeCache(fleet: Fleet, costs: Costs, capacity: number): ShapeCache {
  const keys = createShapeKeys()
  const shapes = createLruCache<PricedShape>(capacity)
  const vmParts = createLruCache<VmPart>(2 * capacity)
  const volumeParts = createLruCache<VolumePart>(2 * capacity)
  const spreads = createLruCache<SpreadRules>(2 * capacity)

  /**
   * Builds the search for a volume's cheapest replica nodes (`view`) from two cached inputs: the
   * cost of a replica on each node, and the failure domain rules. Also returns those costs
   * (`part`), which the caller must refresh before each search.
   */
  function viewOf(request: VolumeRequest): { view: VolumeView; part: VolumePart } {
    const part = volumeParts.get(keys.volume(request), () =>
      createVolumePart(fleet, costs, request),
    )

    const spread = spreads.get(keys.spread(request), () =>
      createSpreadRules(request.spread, request.replicas, fleet.nodeCount),
    )

    return { part, view: createVolumeView(request, spread, part, costs) }
  }

  /**
   * Assembles a request's per-node costs from the cached costs of its VM and volumes. `refresh`
   * updates those parts first, and then their sums.
   */
  function priceShape(request: VmRequest): PricedShape {
    const vm = vmParts.get(keys.vm(request), () => createVmPart(fleet, costs, request))
    const volumes = request.volumes.map(viewOf)
    const views = volumes.map(({ view }) => view)
    const shape = createShape(fleet, request, vm, views)

    return {
      ...shape,
      refresh() {
        vm.refresh()
        for (const { part } of volumes) part.refresh()
        shape.refresh()
      },
    }
  }

  return {
    get(request) {
      const shape = shapes.get(keys.whole(request), () => priceShape(request))
      shape.refresh()
      return shape
    },
  }
}
