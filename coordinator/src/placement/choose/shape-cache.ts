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

/** The priced nodes of one shape of request. */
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
  /** Brings it up to date. */
  refresh(): void
}

/** Costs of a VM of a given size, by node. */
interface VmPart {
  readonly running: Float64Array
  /** Cost of its failover capacity, if its domain has no other failover load. */
  readonly keeping: Float64Array
  refresh(): void
}

/** Costs of a replica of a given size, by node. */
interface VolumePart {
  readonly nodes: Ranking
  readonly pools: Int32Array
  refresh(): void
}

function createVmPart(fleet: Fleet, costs: Costs, request: VmRequest): VmPart {
  const running = new Float64Array(fleet.nodeCount)
  const { amounts, nodes, failoverMode } = request
  const kept = failoverMode !== 'None'
  const keeping = new Float64Array(kept ? fleet.nodeCount : 0)
  const refresh = createIncrementalUpdater(fleet, (changed) => {
    for (let i = 0; i < changed.length; i++) {
      const node = changed[i]!
      running[node] = costs.vm(request, node)

      if (kept) {
        keeping[node] = nodes?.[node] === 0 ? Infinity : costs.failoverCost(amounts, node, -1)
      }
    }
  })

  return { running, keeping, refresh }
}

function createVolumePart(fleet: Fleet, costs: Costs, request: VolumeRequest): VolumePart {
  const nodes = createRanking(fleet.nodeCount)
  const pools = new Int32Array(fleet.nodeCount)
  const view = { pools, request, without: undefined }
  const refresh = createIncrementalUpdater(fleet, (changed) => {
    for (let i = 0; i < changed.length; i++) {
      nodes.set(changed[i]!, priceReplica(fleet, costs, view, changed[i]!))
    }
  })

  return { nodes, pools, refresh }
}

/** Records a node's cheapest eligible pool and returns its cost. */
function priceReplica(
  fleet: Fleet,
  costs: Costs,
  view: Pick<VolumeView, 'pools' | 'request' | 'without'>,
  node: number,
): number {
  let cheapest = Infinity
  view.pools[node] = -1
  const { poolRows, poolStarts } = fleet
  for (let at = poolStarts[node]!; at < poolStarts[node + 1]!; at++) {
    const pool = poolRows[at]!
    const cost = view.without?.has(pool) ? Infinity : costs.replica(view.request, pool)
    if (cost >= cheapest) continue

    cheapest = cost
    view.pools[node] = pool
  }

  return cheapest
}

/** The same view with a pool left out. */
export function viewWithout(
  fleet: Fleet,
  costs: Costs,
  view: VolumeView,
  pool: number,
  seed: number,
): VolumeView {
  const node = fleet.poolNode[pool]!
  const other = view.copy(new Set([...(view.without ?? []), pool]))
  other.nodes.set(node, priceReplica(fleet, costs, other, node))
  other.begin(seed)
  return other
}

/** Puts the parts of a shape together. */
function createShape(
  fleet: Fleet,
  request: VmRequest,
  vm: VmPart,
  volumes: readonly VolumeView[],
): PricedShape {
  const { nodeCount } = fleet
  const together = createRanking(nodeCount)
  const kept = request.failoverMode !== 'None'
  const failoverNodes = createRanking(kept ? nodeCount : 0)
  const near = request.failoverMode === 'Replica'
  const replicas = volumes.map(({ nodes }) => nodes.costs)

  function update(ranking: Ranking, terms: readonly Float64Array[], changed: Int32Array): void {
    ranking.setSums(terms, changed)

    // With two or more volumes, a node may have space for each but not for all.
    if (terms.length < 3) return

    for (const node of changed) {
      if (!holdsAll(fleet, request.volumes, node)) ranking.set(node, Infinity)
    }
  }

  const running = [vm.running, ...replicas]
  const keeping = near ? [vm.keeping, ...replicas] : [vm.keeping]
  const refresh = createIncrementalUpdater(fleet, (changed) => {
    update(together, running, changed)
    if (kept) update(failoverNodes, keeping, changed)
  })

  return { vm: vm.running, volumes, together, failoverNodes, refresh }
}

/** Whether a node's pools have enough total space for one replica of every volume. */
function holdsAll(fleet: Fleet, volumes: readonly VolumeRequest[], node: number): boolean {
  let free = 0
  for (const pool of fleet.poolsOf(node)) {
    free += Math.max(0, fleet.poolCapacity[pool]! - fleet.poolPromised[pool]!)
  }

  let wanted = 0
  for (const { sizeBytes } of volumes) wanted += sizeBytes
  return wanted <= free
}

/** The shapes of requests. */
export interface ShapeCache {
  /** The shape of a request, up to date. */
  get(request: VmRequest): PricedShape
}

/** Keeps up to `capacity` shapes and twice as many of their parts; none at 0. */
export function createShapeCache(fleet: Fleet, costs: Costs, capacity: number): ShapeCache {
  const keys = createShapeKeys()
  const shapes = createLruCache<PricedShape>(capacity)
  const vms = createLruCache<VmPart>(2 * capacity)
  const volumes = createLruCache<VolumePart>(2 * capacity)
  const spreads = createLruCache<SpreadRules>(2 * capacity)

  function viewOf(request: VolumeRequest): { view: VolumeView; part: VolumePart } {
    const part = volumes.get(keys.volume(request), () => createVolumePart(fleet, costs, request))
    const spread = spreads.get(keys.spread(request), () =>
      createSpreadRules(request.spread, request.replicas, fleet.nodeCount),
    )

    return { part, view: createVolumeView(request, spread, part, costs) }
  }

  function make(request: VmRequest): PricedShape {
    const vm = vms.get(keys.vm(request), () => createVmPart(fleet, costs, request))
    const views = request.volumes.map(viewOf)
    const shape = createShape(
      fleet,
      request,
      vm,
      views.map(({ view }) => view),
    )

    return {
      ...shape,
      refresh() {
        vm.refresh()
        for (const { part } of views) part.refresh()
        shape.refresh()
      },
    }
  }

  return {
    get(request) {
      const shape = shapes.get(keys.whole(request), () => make(request))
      shape.refresh()
      return shape
    },
  }
}
