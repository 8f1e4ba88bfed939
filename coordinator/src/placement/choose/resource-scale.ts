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
  readonly usual: number
  /** The largest capacity, if headroom for large VMs is valued; otherwise 0. */
  readonly largest: number
  /** Fraction of nodes that lack the resource. */
  readonly rarity: number
}

const stocks = new WeakMap<Fleet, readonly ResourceScale[]>()

/** The columns of a fleet, the same ones each time: what is in use is read where it is counted. */
export function getResourceScales(fleet: Fleet): readonly ResourceScale[] {
  let stock = stocks.get(fleet)
  if (stock === undefined) {
    stock = createStock(fleet)
    stocks.set(fleet, stock)
  }

  return stock
}

function createStock(fleet: Fleet): readonly ResourceScale[] {
  const scales = scalesOf(fleet)
  return fleet.columns.map(({ capacity, reserve: failover, used }, column) => {
    const reserve = failover?.byNode ?? new Float64Array(fleet.nodeCount)
    const { largest, rarity, usual } = scales[column]!
    return { capacity, used, reserve, usual, largest, rarity }
  })
}

type Scale = Pick<ResourceScale, 'usual' | 'largest' | 'rarity'>

const knownScales = new WeakMap<Fleet['nodes'], Map<string, Scale>>()

/**
 * Scales come from the nodes' declared capacities, and are computed once for a fleet and its
 * clones: a failure or cordon temporarily zeroes capacities, which must not change prices.
 */
function scalesOf({ columns, nodes }: Fleet): readonly Scale[] {
  const known = knownScales.get(nodes) ?? new Map<string, Scale>()
  knownScales.set(nodes, known)
  return columns.map(({ name }, column) => {
    const scale = known.get(name) ?? scaleOf(nodes, name, column === MEMORY)
    known.set(name, scale)
    return scale
  })
}

function scaleOf(nodes: Fleet['nodes'], name: string, hasHoles: boolean): Scale {
  const amounts = nodes
    .map((node) => node.capacity[name] ?? 0)
    .filter((one) => one > 0 && one < UNLIMITED)

  // Every node has a link: an unreported speed does not change the node's value.
  const isRare = nodes.length > 0 && !name.startsWith(LINK_COLUMN)
  return {
    usual: meanOf(amounts),
    largest: hasHoles ? amounts.reduce((most, one) => Math.max(most, one), 0) : 0,
    rarity: isRare ? 1 - amounts.length / nodes.length : 0,
  }
}

/** The pools of a fleet, ready for pricing. */
export interface PoolScale {
  /** Capacity of a usual pool, bytes. */
  readonly usual: number
  /** Fraction of nodes without a pool of the same type, by pool row. */
  readonly rarity: Float64Array
}

const poolStocks = new WeakMap<Fleet['pools'], PoolScale>()

/** The pools as they were described; counted once for a fleet and its clones. */
export function getPoolScale({ nodeCount, pools }: Fleet): PoolScale {
  let stock = poolStocks.get(pools)
  if (stock === undefined) {
    const bytes = pools.map(({ capacityBytes }) => capacityBytes).filter((one) => one > 0)
    stock = { usual: meanOf(bytes), rarity: poolRarity(pools, nodeCount) }
    poolStocks.set(pools, stock)
  }

  return stock
}

/**
 * Pools with the same name are one type. All pools with unique names form one more type, so that
 * none is rare in clusters that name pools after their nodes.
 */
function poolRarity(pools: Fleet['pools'], nodeCount: number): Float64Array {
  const named = new Map<string, Set<number>>()
  for (const { node, name } of pools) {
    const nodes = named.get(name)
    if (nodes) nodes.add(node)
    else named.set(name, new Set([node]))
  }

  const alone = new Set<number>()
  for (const nodes of named.values()) {
    if (nodes.size === 1) {
      for (const node of nodes) alone.add(node)
    }
  }

  return Float64Array.from(pools, ({ name }) => {
    const { size } = named.get(name)!
    return 1 - (size > 1 ? size : alone.size) / nodeCount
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
  return taken > 0 ? taken / capacity[node]! : 0
}

/** A node's free capacity; negative if it is overcommitted. */
export function freeCapacity({ capacity, reserve, used }: ResourceScale, node: number): number {
  return capacity[node]! - used[node]! - reserve[node]!
}

/**
 * Capacity for large VMs that `amount` breaks up, as a share of the largest node. Holes are counted
 * by the size of the largest node, its half, its quarter and so on, and by one size between each
 * two, down to the amount: if the largest node has 128 GiB, one with 100 GiB free has a hole of
 * 90.5 GiB, one of 64 GiB, two of 45 GiB, three of 32 GiB; taking 12 GiB breaks the first, one of
 * 45 GiB, one of 32 GiB and so on. With halves alone, nodes that differ much would look alike.
 */
export function fragmentationCost(stock: ResourceScale, node: number, amount: number): number {
  const { largest } = stock
  if (amount <= 0 || largest === 0) return 0

  const before = freeCapacity(stock, node)
  const after = before - amount
  const between = largest * Math.SQRT1_2
  const halves = brokenOf(before / largest, after / largest, amount / largest)
  return halves + Math.SQRT1_2 * brokenOf(before / between, after / between, amount / between)
}

/** Of the holes 1, ½, ¼, … down to the amount; all in the size of the largest. */
function brokenOf(before: number, after: number, amount: number): number {
  let broken = 0
  for (let hole = 1, count = 1; hole >= amount; hole *= 0.5, count *= 2) {
    broken += (Math.floor(before * count) - Math.floor(after * count)) * hole
  }

  return broken
}
