/**
 * Derives the scale of placement costs from the node and pool capacities that the scheduler's model
 * was built with, and computes utilization and fragmentation.
 */
import { type Fleet, LINK_COLUMN, MEMORY, UNLIMITED } from '../fleet/index.ts'

/** One column of a fleet, ready for pricing. */
export interface ResourceScale {
  readonly capacity: Float64Array
  readonly used: Float64Array
  /** Zeros if no failover capacity is reserved. */
  readonly reserve: Float64Array
  /** Capacity of a typical node that has the resource. */
  readonly typical: number
  /** The largest capacity, if headroom for large VMs is valued; otherwise 0. */
  readonly largest: number
  /** Fraction of nodes that lack the resource. */
  readonly rarity: number
}

const scalesByFleet = new WeakMap<Fleet, readonly ResourceScale[]>()

/**
 * The scale of each column, cached per fleet. The scales share the fleet's arrays, so they always
 * show current usage.
 */
export function getResourceScales(fleet: Fleet): readonly ResourceScale[] {
  let scales = scalesByFleet.get(fleet)
  if (scales === undefined) {
    scales = createResourceScales(fleet)
    scalesByFleet.set(fleet, scales)
  }

  return scales
}

/**
 * For each resource, combines the fleet's live per-node arrays with the cluster-wide statistics
 * that normalize costs. A resource without failover reservations gets a reserve of zero on every
 * node.
 */
function createResourceScales(fleet: Fleet): readonly ResourceScale[] {
  const statistics = statisticsByColumn(fleet)
  return fleet.columns.map(({ capacity, reserve: failover, used }, column) => {
    const reserve = failover?.byNode ?? new Float64Array(fleet.nodeCount)
    const { largest, rarity, typical } = statistics[column]!
    return { capacity, used, reserve, typical, largest, rarity }
  })
}

type Statistics = Pick<ResourceScale, 'typical' | 'largest' | 'rarity'>

const statisticsCache = new WeakMap<Fleet['nodes'], Map<string, Statistics>>()

/**
 * The statistics that normalize the costs of each resource, cached for a fleet and its clones. They
 * use the nodes' declared capacities, because a failure or cordon temporarily zeroes the current
 * capacities, which must not change prices. Only memory counts toward fragmentation.
 */
function statisticsByColumn({ columns, nodes }: Fleet): readonly Statistics[] {
  // Clones share the `nodes` array, which makes it the cache key.
  const cachedByName = statisticsCache.get(nodes) ?? new Map<string, Statistics>()
  statisticsCache.set(nodes, cachedByName)

  return columns.map(({ name }, column) => {
    const countsFragmentation = column === MEMORY
    const statistics = cachedByName.get(name) ?? statisticsOf(nodes, name, countsFragmentation)
    cachedByName.set(name, statistics)
    return statistics
  })
}

/**
 * Computes the statistics that make costs in the resource `name` comparable with other resources.
 * `typical` and `largest` are the mean and the highest capacity of the nodes that have it. `rarity`
 * is the fraction of nodes without it.
 */
function statisticsOf(
  nodes: Fleet['nodes'],
  name: string,
  countsFragmentation: boolean,
): Statistics {
  // `UNLIMITED` is a placeholder in link columns, not a real capacity.
  const capacities = nodes
    .map((node) => node.capacity[name] ?? 0)
    .filter((capacity) => capacity > 0 && capacity < UNLIMITED)

  // Link bandwidth is never rare: every node has a network link, even if it reports no speed.
  const canBeRare = nodes.length > 0 && !name.startsWith(LINK_COLUMN)
  return {
    typical: meanOf(capacities),
    // A value of 0 turns off the fragmentation cost for this resource.
    largest: countsFragmentation
      ? capacities.reduce((largest, capacity) => Math.max(largest, capacity), 0)
      : 0,
    rarity: canBeRare ? 1 - capacities.length / nodes.length : 0,
  }
}

/** The pools of a fleet, ready for pricing. */
export interface PoolScale {
  /** The mean capacity of a pool, in bytes. */
  readonly typical: number
  /** Fraction of nodes without a pool of the same type, by pool row. */
  readonly rarity: Float64Array
}

const poolScales = new WeakMap<Fleet['pools'], PoolScale>()

/**
 * The pool statistics that costs depend on, computed from declared capacities, once for a fleet and
 * its clones. Replica sizes are priced relative to `typical`, the mean pool size. A pool's `rarity`
 * is the fraction of nodes without a pool of its type. The rarer a pool with free space, the more a
 * VM pays for using up the compute on its node.
 */
export function getPoolScale({ nodeCount, pools }: Fleet): PoolScale {
  let scale = poolScales.get(pools)
  if (scale === undefined) {
    const bytes = pools.map(({ capacityBytes }) => capacityBytes).filter((capacity) => capacity > 0)
    scale = { typical: meanOf(bytes), rarity: poolRarity(pools, nodeCount) }
    poolScales.set(pools, scale)
  }

  return scale
}

/**
 * For each pool, the fraction of nodes that have no pool of its type. Pools with the same name are
 * one type. All pools with unique names form one more type, so that none is rare in clusters that
 * name pools after their nodes.
 */
function poolRarity(pools: Fleet['pools'], nodeCount: number): Float64Array {
  const nodesByPoolName = new Map<string, Set<number>>()
  for (const { node, name } of pools) {
    const nodes = nodesByPoolName.get(name)
    if (nodes) nodes.add(node)
    else nodesByPoolName.set(name, new Set([node]))
  }

  const nodesWithUniquePool = new Set<number>()
  for (const nodes of nodesByPoolName.values()) {
    if (nodes.size === 1) {
      for (const node of nodes) nodesWithUniquePool.add(node)
    }
  }

  return Float64Array.from(pools, ({ name }) => {
    const nodesWithName = nodesByPoolName.get(name)!
    const nodesWithType = nodesWithName.size > 1 ? nodesWithName : nodesWithUniquePool
    return 1 - nodesWithType.size / nodeCount
  })
}

/** 1 for no values, so that dividing by it is harmless. */
function meanOf(values: readonly number[]): number {
  if (values.length === 0) return 1
  return values.reduce((sum, value) => sum + value, 0) / values.length
}

/** The share of a node that is used or reserved after adding `amount`. */
export function utilizationAfterAdding(
  { capacity, reserve, used }: ResourceScale,
  node: number,
  amount: number,
): number {
  const taken = used[node]! + reserve[node]! + amount

  // Avoids 0 / 0 on a node that lacks the resource.
  return taken > 0 ? taken / capacity[node]! : 0
}

/** A node's free capacity; negative if it is overcommitted. */
export function freeCapacity({ capacity, reserve, used }: ResourceScale, node: number): number {
  return capacity[node]! - used[node]! - reserve[node]!
}

/**
 * Measures how much capacity for large VMs a node loses by giving up `amount`, as a share of the
 * largest node. A hole is free capacity for one VM of a given size: a node with 100 GiB free has
 * three holes of 32 GiB, and taking 12 GiB destroys one of them. The cost is the total size of the
 * destroyed holes, over a range of VM sizes.
 */
export function fragmentationCost(scale: ResourceScale, node: number, amount: number): number {
  // `largest` is 0 for the resources whose fragmentation is ignored.
  const { largest } = scale
  if (amount <= 0 || largest === 0) return 0

  const before = freeCapacity(scale, node)
  const after = before - amount

  // Hole sizes of the largest node, its half, its quarter and so on: 128, 64, 32 GiB, …
  const lostHalves = lostHoles(before / largest, after / largest, amount / largest)

  // With halves alone, very different nodes would look alike. So also count one size between each
  // two: 90.5, 45 GiB, …
  const intermediate = largest * Math.SQRT1_2
  const lostIntermediates = lostHoles(
    before / intermediate,
    after / intermediate,
    amount / intermediate,
  )

  // `lostIntermediates` is a share of `intermediate`, so convert it to a share of `largest`.
  return lostHalves + Math.SQRT1_2 * lostIntermediates
}

/**
 * For each VM size 1, ½, ¼, … down to `amount`, counts how many fewer VMs of that size fit when
 * free capacity falls from `before` to `after`. Returns the total size of those VMs. All values are
 * fractions of the largest size.
 */
function lostHoles(before: number, after: number, amount: number): number {
  let lost = 0
  for (let size = 1, vmsPerUnit = 1; size >= amount; size *= 0.5, vmsPerUnit *= 2) {
    lost += (Math.floor(before * vmsPerUnit) - Math.floor(after * vmsPerUnit)) * size
  }

  return lost
}
