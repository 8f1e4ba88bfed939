/**
 * The placement cost function: the sum of the costs of the node, each replica and the failover
 * node. Being a sum makes exact search fast. Each term depends on one node and its pools only, so
 * it can be cached until they change.
 */
import type { ScorePart } from '@keelson/shared/model'
import {
  type Amount,
  type Fleet,
  MEMORY,
  type VmRequest,
  type VolumeRequest,
} from '../fleet/index.ts'
import { canReserveFailover, firstShortage } from './obstacle.ts'
import {
  fragmentationCost,
  freeCapacity,
  getPoolScale,
  getResourceScales,
  type PoolScale,
  type ResourceScale,
  utilizationAfterAdding,
} from './resource-scale.ts'
import { type ChooseWeights, type CostTerm, completeWeights } from './weights.ts'

/** Costs are whole multiples of this part of 1, so that sums do not depend on their order. */
const STEPS = 2 ** 24

function toSteps(cost: number): number {
  return Math.round(cost * STEPS)
}

/** Converts a cost from internal steps to its reported value. */
export function costFromSteps(steps: number): number {
  return steps / STEPS
}

/** The costs of a fleet in steps, never negative; Infinity where a rule forbids the place. */
export interface Costs {
  vm(request: VmRequest, node: number): number
  replica(request: VolumeRequest, pool: number): number
  /**
   * Cost of reserving failover capacity on `standby` for a VM in `domain`; -1 is a domain with no
   * failover load.
   */
  failoverCost(amounts: readonly Amount[], failoverNode: number, domain: number): number
  /** Cost of one volume without a replica on the VM's node. */
  readonly locality: number
  /** Of one replica too many in a domain. */
  readonly spread: number
}

/** The costs of a fleet under these weights. */
export function createCosts(fleet: Fleet, chosen?: ChooseWeights): Costs {
  const weights = completeWeights(chosen)
  const stock = getResourceScales(fleet)
  const pools = getPoolScale(fleet)
  const { poolCapacity, poolNode, poolPromised } = fleet
  const disfavour = createDisfavour(weights.preference)
  return {
    vm(request, node) {
      const { amounts, nodes, preference } = request
      if (nodes?.[node] === 0 || firstShortage(fleet, amounts, node) >= 0) return Infinity

      const cost =
        weights.headroom * headroom(stock, amounts, node) +
        weights.scarcity * scarcity(stock, amounts, node) +
        weights.holes * holes(stock, amounts, node) +
        weights.rare * rare(stock, amounts, node) +
        weights.pools * blockedPools(fleet, pools, stock, amounts, node)

      return toSteps(cost + disfavour(preference, node))
    },
    replica({ pools: usable, preference, sizeBytes }, pool) {
      if (usable?.[pool] === 0) return Infinity
      if (poolPromised[pool]! + sizeBytes > poolCapacity[pool]!) return Infinity

      const cost =
        weights.space * space(fleet, pools, sizeBytes, pool) +
        weights.bind * bind(fleet, pools, stock[MEMORY]!, sizeBytes, pool)

      return toSteps(cost + disfavour(preference, poolNode[pool]!))
    },
    failoverCost(amounts, failoverNode, domain) {
      if (!canReserveFailover(fleet, amounts, failoverNode, domain)) return Infinity

      let cost = 0
      for (const { amount, column } of amounts) {
        const added = addedReserve(fleet, column, failoverNode, domain, amount)
        if (added === 0) continue

        const kept = stock[column]!
        const full = utilizationAfterAdding(kept, failoverNode, added)
        const share = added / kept.usual
        cost +=
          weights.reserve * share +
          weights.standby * weights.scarcity * share * full +
          weights.standby * weights.holes * fragmentationCost(kept, failoverNode, added)
      }

      return toSteps(cost)
    },
    locality: toSteps(weights.locality),
    spread: toSteps(weights.spread),
  }
}

/**
 * The cost of not choosing the most preferred node. Measuring from that node instead of zero keeps
 * every cost positive, which the search relies on to prune branches.
 */
function createDisfavour(
  weight: number,
): (preference: Float64Array | undefined, node: number) => number {
  const peaks = new WeakMap<Float64Array, number>()

  return (preference, node) => {
    if (!preference) return 0

    let peak = peaks.get(preference)
    if (peak === undefined) {
      peak = preference.reduce((highest, value) => Math.max(highest, value), -Infinity)
      peaks.set(preference, peak)
    }

    return weight * (peak - preference[node]!)
  }
}

function headroom(
  stock: readonly ResourceScale[],
  amounts: readonly Amount[],
  node: number,
): number {
  let sum = 0
  for (let i = 0; i < amounts.length; i++) {
    sum += utilizationAfterAdding(stock[amounts[i]!.column]!, node, amounts[i]!.amount)
  }

  return sum
}

function scarcity(
  stock: readonly ResourceScale[],
  amounts: readonly Amount[],
  node: number,
): number {
  let sum = 0
  for (let i = 0; i < amounts.length; i++) {
    const { amount, column } = amounts[i]!
    sum += (amount / stock[column]!.usual) * utilizationAfterAdding(stock[column]!, node, amount)
  }

  return sum
}

function holes(stock: readonly ResourceScale[], amounts: readonly Amount[], node: number): number {
  let sum = 0
  for (let i = 0; i < amounts.length; i++) {
    sum += fragmentationCost(stock[amounts[i]!.column]!, node, amounts[i]!.amount)
  }

  return sum
}

/** Free shares of the resources that the VM does not need and few nodes have. */
function rare(stock: readonly ResourceScale[], amounts: readonly Amount[], node: number): number {
  let sum = 0
  for (let column = 0; column < stock.length; column++) {
    const { capacity, rarity } = stock[column]!
    if (rarity === 0 || !(capacity[node]! > 0)) continue
    if (amounts.some((one) => one.column === column)) continue

    sum += rarity * Math.max(0, 1 - utilizationAfterAdding(stock[column]!, node, 0))
  }

  return sum
}

/**
 * Free shares of the node's pools, weighted by the rarity of their type, times the VM's demand.
 * Filling a node with VMs that do not need its pools strands them, because most volumes want their
 * VM on the same node. Pools lose value as they fill.
 */
function blockedPools(
  fleet: Fleet,
  { rarity }: PoolScale,
  stock: readonly ResourceScale[],
  amounts: readonly Amount[],
  node: number,
): number {
  const { poolCapacity, poolPromised, poolRows, poolStarts } = fleet
  let blocked = 0
  for (let at = poolStarts[node]!; at < poolStarts[node + 1]!; at++) {
    const pool = poolRows[at]!
    if (rarity[pool] === 0 || !(poolCapacity[pool]! > 0)) continue

    blocked += rarity[pool]! * Math.max(0, 1 - poolPromised[pool]! / poolCapacity[pool]!)
  }

  if (blocked === 0) return 0

  let share = 0
  for (let i = 0; i < amounts.length; i++) {
    share += amounts[i]!.amount / stock[amounts[i]!.column]!.usual
  }

  return share * blocked
}

/** What a replica takes, as a share of a usual pool, at the price of the pool. */
function space(
  { poolCapacity, poolPromised }: Fleet,
  { usual }: PoolScale,
  sizeBytes: number,
  pool: number,
): number {
  const full = (poolPromised[pool]! + sizeBytes) / poolCapacity[pool]!
  return (sizeBytes / usual) * Math.sqrt(full)
}

/** The most that memory counts for, however little space is left beside it. */
const MOST_BOUND = 4

/**
 * A replica's size times its node's free memory per byte of free space: if space runs out first,
 * the remaining memory is unusable for VMs with volumes. Memory is measured in typical nodes, space
 * in typical pools.
 */
function bind(
  fleet: Fleet,
  { usual }: PoolScale,
  memory: ResourceScale,
  sizeBytes: number,
  pool: number,
): number {
  if (!(sizeBytes > 0)) return 0

  const { poolCapacity, poolPromised, poolRows, poolStarts } = fleet
  const node = fleet.poolNode[pool]!
  let left = 0
  for (let at = poolStarts[node]!; at < poolStarts[node + 1]!; at++) {
    left += poolCapacity[poolRows[at]!]! - poolPromised[poolRows[at]!]!
  }

  const share = sizeBytes / usual
  const idle = Math.max(0, freeCapacity(memory, node)) / memory.usual
  return share * Math.min(MOST_BOUND, idle / Math.max(share, left / usual))
}

/** How much more a standby has to keep. */
function addedReserve(
  { columns }: Fleet,
  column: number,
  failoverNode: number,
  domain: number,
  amount: number,
): number {
  const reserve = columns[column]!.reserve
  if (!reserve) return 0
  return Math.max(0, reserve.inbound(failoverNode, domain) + amount - reserve.byNode[failoverNode]!)
}

/**
 * What speaks for a node, as the search sees it. Parts are the higher the better: their sum is
 * minus the cost of the node, but for a constant that is the same for all nodes.
 */
export function vmScoreParts(
  fleet: Fleet,
  { amounts, preference }: VmRequest,
  node: number,
  weights?: ChooseWeights,
): ScorePart[] {
  const stock = getResourceScales(fleet)
  return scoreParts(weights, {
    headroom: -headroom(stock, amounts, node),
    scarcity: -scarcity(stock, amounts, node),
    holes: -holes(stock, amounts, node),
    rare: -rare(stock, amounts, node),
    pools: -blockedPools(fleet, getPoolScale(fleet), stock, amounts, node),
    preference: preference?.[node] ?? 0,
  })
}

/** What speaks for a pool, as for a node. */
export function volumeScoreParts(
  fleet: Fleet,
  { preference, sizeBytes }: VolumeRequest,
  pool: number,
  weights?: ChooseWeights,
): ScorePart[] {
  const pools = getPoolScale(fleet)
  return scoreParts(weights, {
    space: -space(fleet, pools, sizeBytes, pool),
    bind: -bind(fleet, pools, getResourceScales(fleet)[MEMORY]!, sizeBytes, pool),
    preference: preference?.[fleet.poolNode[pool]!] ?? 0,
  })
}

function scoreParts(
  weights: ChooseWeights | undefined,
  values: Partial<Record<CostTerm, number>>,
): ScorePart[] {
  const complete = completeWeights(weights)
  const parts = Object.entries(values).map(([name, value]) => ({
    name,
    value: value === 0 ? 0 : value,
    weight: complete[name as CostTerm],
  }))

  // A part that is switched off says nothing.
  return parts.filter(({ weight }) => weight !== 0)
}
