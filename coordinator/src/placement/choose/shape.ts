/**
 * Caches placement costs between decisions by request shape: equal resources, sizes, masks and
 * preferences. Only changed nodes are priced again, and the result equals a full recomputation.
 */
import type { Fleet, MachineRequest, VolumeRequest } from '../fleet/index.ts'
import type { Costs } from './cost.ts'
import { createFollower, createRecent } from './follow.ts'
import { createShapeKeys } from './keys.ts'
import { createRanking, type Ranking } from './ranking.ts'
import { createVolumeView, type VolumeView } from './replicas.ts'
import { createSpreadRules, type SpreadRules } from './spread.ts'

/** The priced nodes of one shape of request. */
export interface Shape {
  /** Cost of running the VM, by node. */
  readonly machine: Float64Array
  readonly volumes: readonly VolumeView[]
  /** Nodes ranked by the cost of the VM plus a replica of every volume. */
  readonly together: Ranking
  /**
   * Nodes ranked by the minimum cost of failover capacity, plus a replica of every volume if
   * required.
   */
  readonly standbys: Ranking
  /** Brings it up to date. */
  refresh(): void
}

/** Costs of a VM of a given size, by node. */
interface MachinePart {
  readonly running: Float64Array
  /** Cost of its failover capacity, if its domain has no other failover load. */
  readonly keeping: Float64Array
  refresh(): void
}

/** Costs of a replica of a given size, by node. */
interface VolumePart {
  readonly hosts: Ranking
  readonly pools: Int32Array
  refresh(): void
}

function createMachinePart(fleet: Fleet, costs: Costs, request: MachineRequest): MachinePart {
  const running = new Float64Array(fleet.hostCount)
  const { amounts, hosts, standby } = request
  const kept = standby !== 'None'
  const keeping = new Float64Array(kept ? fleet.hostCount : 0)
  const refresh = createFollower(fleet, (changed) => {
    for (let i = 0; i < changed.length; i++) {
      const host = changed[i]!
      running[host] = costs.machine(request, host)
      if (kept) keeping[host] = hosts?.[host] === 0 ? Infinity : costs.standby(amounts, host, -1)
    }
  })
  return { running, keeping, refresh }
}

function createVolumePart(fleet: Fleet, costs: Costs, request: VolumeRequest): VolumePart {
  const hosts = createRanking(fleet.hostCount)
  const pools = new Int32Array(fleet.hostCount)
  const view = { pools, request, without: undefined }
  const refresh = createFollower(fleet, (changed) => {
    for (let i = 0; i < changed.length; i++)
      hosts.set(changed[i]!, priceReplica(fleet, costs, view, changed[i]!))
  })
  return { hosts, pools, refresh }
}

/** Records a node's cheapest eligible pool and returns its cost. */
function priceReplica(
  fleet: Fleet,
  costs: Costs,
  view: Pick<VolumeView, 'pools' | 'request' | 'without'>,
  host: number,
): number {
  let cheapest = Infinity
  view.pools[host] = -1
  const { poolRows, poolStarts } = fleet
  for (let at = poolStarts[host]!; at < poolStarts[host + 1]!; at++) {
    const pool = poolRows[at]!
    const cost = view.without?.has(pool) ? Infinity : costs.replica(view.request, pool)
    if (cost >= cheapest) continue
    cheapest = cost
    view.pools[host] = pool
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
  const host = fleet.poolHost[pool]!
  const other = view.copy(new Set([...(view.without ?? []), pool]))
  other.hosts.set(host, priceReplica(fleet, costs, other, host))
  other.begin(seed)
  return other
}

/** Puts the parts of a shape together. */
function createShape(
  fleet: Fleet,
  request: MachineRequest,
  machine: MachinePart,
  volumes: readonly VolumeView[],
): Shape {
  const { hostCount } = fleet
  const together = createRanking(hostCount)
  const kept = request.standby !== 'None'
  const standbys = createRanking(kept ? hostCount : 0)
  const near = request.standby === 'Replica'
  const replicas = volumes.map(({ hosts }) => hosts.costs)

  function update(ranking: Ranking, terms: readonly Float64Array[], changed: Int32Array): void {
    ranking.setSums(terms, changed)
    // With two or more volumes, a node may have space for each but not for all.
    if (terms.length < 3) return
    for (const host of changed)
      if (!holdsAll(fleet, request.volumes, host)) ranking.set(host, Infinity)
  }
  const running = [machine.running, ...replicas]
  const keeping = near ? [machine.keeping, ...replicas] : [machine.keeping]
  const refresh = createFollower(fleet, (changed) => {
    update(together, running, changed)
    if (kept) update(standbys, keeping, changed)
  })
  return { machine: machine.running, volumes, together, standbys, refresh }
}

/** Whether a node's pools have enough total space for one replica of every volume. */
function holdsAll(fleet: Fleet, volumes: readonly VolumeRequest[], host: number): boolean {
  let free = 0
  for (const pool of fleet.poolsOf(host))
    free += Math.max(0, fleet.poolCapacity[pool]! - fleet.poolPromised[pool]!)
  let wanted = 0
  for (const { sizeBytes } of volumes) wanted += sizeBytes
  return wanted <= free
}

/** The shapes of requests. */
export interface ShapeCache {
  /** The shape of a request, up to date. */
  get(request: MachineRequest): Shape
}

/** Keeps up to `capacity` shapes and twice as many of their parts; none at 0. */
export function createShapeCache(fleet: Fleet, costs: Costs, capacity: number): ShapeCache {
  const keys = createShapeKeys()
  const shapes = createRecent<Shape>(capacity)
  const machines = createRecent<MachinePart>(2 * capacity)
  const volumes = createRecent<VolumePart>(2 * capacity)
  const spreads = createRecent<SpreadRules>(2 * capacity)

  function viewOf(request: VolumeRequest): { view: VolumeView; part: VolumePart } {
    const part = volumes.get(keys.volume(request), () => createVolumePart(fleet, costs, request))
    const spread = spreads.get(keys.spread(request), () =>
      createSpreadRules(request.spread, request.replicas, fleet.hostCount),
    )
    return { part, view: createVolumeView(request, spread, part, costs) }
  }
  function make(request: MachineRequest): Shape {
    const machine = machines.get(keys.machine(request), () =>
      createMachinePart(fleet, costs, request),
    )
    const views = request.volumes.map(viewOf)
    const shape = createShape(
      fleet,
      request,
      machine,
      views.map(({ view }) => view),
    )
    return {
      ...shape,
      refresh() {
        machine.refresh()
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
