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

/** Costs are integers in steps of 1 / STEPS, so that sums do not depend on their order. */
const STEPS = 2 ** 24

function toSteps(cost: number): number {
  return Math.round(cost * STEPS)
}

/** Converts a cost from internal steps to its reported value. */
export function costFromSteps(steps: number): number {
  return steps / STEPS
}

/** The costs of a fleet in steps, never negative; Infinity where a rule forbids the placement. */
export interface Costs {
  vm(request: VmRequest, node: number): number
  replica(request: VolumeRequest, pool: number): number
  /**
   * Cost of reserving capacity on `failoverNode` for a VM in `domain`; -1 is a domain with no
   * failover load.
   */
  failoverCost(amounts: readonly Amount[], failoverNode: number, domain: number): number
  /** Cost of one volume without a replica on the VM's node. */
  readonly locality: number
  /** Cost of each replica beyond the preferred maximum in a failure domain. */
  readonly spread: number
}

/**
 * Creates the cost functions for running a VM on a node, storing a replica in a pool, and reserving
 * failover capacity. Each is a weighted sum of the terms that `DEFAULT_WEIGHTS` describes, rounded
 * to fixed-point steps. Lower is better, and Infinity means forbidden or out of capacity.
 */
export function createCosts(fleet: Fleet, weightOverrides?: ChooseWeights): Costs {
  const weights = completeWeights(weightOverrides)
  const {
    bind: strandedMemoryWeight,
    holes: fragmentationWeight,
    pools: strandedPoolWeight,
    reserve: reserveGrowthWeight,
    standby: reservedToUsedCostRatio,
  } = weights

  const scales = getResourceScales(fleet)
  const poolScale = getPoolScale(fleet)
  const { poolCapacity, poolNode, poolProvisioned } = fleet
  const preferenceCost = createPreferenceCost(weights.preference)

  return {
    vm(request, node) {
      const { amounts, nodes: allowedNodes, preference } = request
      if (allowedNodes?.[node] === 0 || firstShortage(fleet, amounts, node) >= 0) return Infinity

      const cost =
        weights.headroom * headroomCost(scales, amounts, node) +
        weights.scarcity * scarcityCost(scales, amounts, node) +
        fragmentationWeight * totalFragmentationCost(scales, amounts, node) +
        weights.rare * rareResourceCost(scales, amounts, node) +
        strandedPoolWeight * strandedPoolCost(fleet, poolScale, scales, amounts, node)

      return toSteps(cost + preferenceCost(preference, node))
    },
    replica({ pools: allowedPools, preference, sizeBytes }, pool) {
      if (allowedPools?.[pool] === 0) return Infinity
      if (poolProvisioned[pool]! + sizeBytes > poolCapacity[pool]!) return Infinity

      const cost =
        weights.space * spaceCost(fleet, poolScale, sizeBytes, pool) +
        strandedMemoryWeight *
          strandedMemoryCost(fleet, poolScale, scales[MEMORY]!, sizeBytes, pool)

      return toSteps(cost + preferenceCost(preference, poolNode[pool]!))
    },
    failoverCost(amounts, failoverNode, domain) {
      if (!canReserveFailover(fleet, amounts, failoverNode, domain)) return Infinity

      let cost = 0
      for (const { amount, column } of amounts) {
        // Failure domains share a node's reserve, so only the growth of the reserve has a cost.
        const added = addedReserve(fleet, column, failoverNode, domain, amount)
        if (added === 0) continue

        const scale = scales[column]!
        const utilization = utilizationAfterAdding(scale, failoverNode, added)
        const addedShare = added / scale.typical

        // Besides its size, a reserve costs what it would if a VM used it, scaled by a ratio: it
        // also makes the resource scarcer, and fragments the node's free capacity.
        const fragmentation = fragmentationCost(scale, failoverNode, added)
        cost +=
          reserveGrowthWeight * addedShare +
          reservedToUsedCostRatio * weights.scarcity * addedShare * utilization +
          reservedToUsedCostRatio * fragmentationWeight * fragmentation
      }

      return toSteps(cost)
    },
    locality: toSteps(weights.locality),
    spread: toSteps(weights.spread),
  }
}

/**
 * Returns a function that converts a node's preference score (higher is better) to a cost: `weight`
 * times the gap to the most preferred node. The cost is thus never negative, which the search
 * relies on to prune branches.
 */
function createPreferenceCost(
  weight: number,
): (preference: Float64Array | undefined, node: number) => number {
  const highestPreferenceCache = new WeakMap<Float64Array, number>()

  return (preference, node) => {
    if (!preference) return 0

    let highestPreference = highestPreferenceCache.get(preference)
    if (highestPreference === undefined) {
      highestPreference = preference.reduce((highest, value) => Math.max(highest, value), -Infinity)
      highestPreferenceCache.set(preference, highestPreference)
    }

    return weight * (highestPreference - preference[node]!)
  }
}

/** The node's utilization after adding the VM, summed over the resources that the VM needs. */
function headroomCost(
  scales: readonly ResourceScale[],
  amounts: readonly Amount[],
  node: number,
): number {
  let sum = 0
  for (let i = 0; i < amounts.length; i++) {
    sum += utilizationAfterAdding(scales[amounts[i]!.column]!, node, amounts[i]!.amount)
  }

  return sum
}

/**
 * The cost of using resources that are running short on a node. For each resource, the VM's demand
 * (as a share of a typical node) is multiplied by the node's utilization after placement.
 */
function scarcityCost(
  scales: readonly ResourceScale[],
  amounts: readonly Amount[],
  node: number,
): number {
  let sum = 0
  for (let i = 0; i < amounts.length; i++) {
    const { amount, column } = amounts[i]!
    const scale = scales[column]!
    sum += (amount / scale.typical) * utilizationAfterAdding(scale, node, amount)
  }

  return sum
}

/** How much a VM would fragment a node's capacity for large VMs, summed over its resources. */
function totalFragmentationCost(
  scales: readonly ResourceScale[],
  amounts: readonly Amount[],
  node: number,
): number {
  let sum = 0
  for (let i = 0; i < amounts.length; i++) {
    sum += fragmentationCost(scales[amounts[i]!.column]!, node, amounts[i]!.amount)
  }

  return sum
}

/**
 * The cost of putting a VM on a node with rare resources, such as GPUs, that the VM does not need:
 * it could crowd out VMs that do. Sums the free share of each such resource, weighted by the
 * fraction of nodes that lack it.
 */
function rareResourceCost(
  scales: readonly ResourceScale[],
  amounts: readonly Amount[],
  node: number,
): number {
  let sum = 0
  for (let column = 0; column < scales.length; column++) {
    const scale = scales[column]!
    if (scale.rarity === 0) continue

    const nodeHasResource = scale.capacity[node]! > 0
    if (!nodeHasResource) continue

    const vmNeedsResource = amounts.some((demand) => demand.column === column)
    if (vmNeedsResource) continue

    const currentUtilization = utilizationAfterAdding(scale, node, 0)
    sum += scale.rarity * Math.max(0, 1 - currentUtilization)
  }

  return sum
}

/**
 * The cost of using up compute on a node that has free space in a rare type of pool. Most volumes
 * need their VM on the same node, so that space is stranded once the node can run no more VMs. The
 * cost is the VM's size relative to a typical node, times the free share of the node's pools
 * weighted by their rarity.
 */
function strandedPoolCost(
  fleet: Fleet,
  { rarity }: PoolScale,
  scales: readonly ResourceScale[],
  amounts: readonly Amount[],
  node: number,
): number {
  const { poolCapacity, poolProvisioned, poolRows, poolStarts } = fleet
  let rareFreeShare = 0
  for (let offset = poolStarts[node]!; offset < poolStarts[node + 1]!; offset++) {
    const pool = poolRows[offset]!
    if (rarity[pool] === 0) continue

    const hasCapacity = poolCapacity[pool]! > 0
    if (!hasCapacity) continue

    const freeShare = Math.max(0, 1 - poolProvisioned[pool]! / poolCapacity[pool]!)
    rareFreeShare += rarity[pool]! * freeShare
  }

  // Only a shortcut: the product below would be 0.
  if (rareFreeShare === 0) return 0

  let vmShare = 0
  for (let i = 0; i < amounts.length; i++) {
    vmShare += amounts[i]!.amount / scales[amounts[i]!.column]!.typical
  }

  return vmShare * rareFreeShare
}

/** A replica's share of a typical pool, at a price that rises with the pool's utilization. */
function spaceCost(
  { poolCapacity, poolProvisioned }: Fleet,
  { typical: typicalBytes }: PoolScale,
  sizeBytes: number,
  pool: number,
): number {
  const utilization = (poolProvisioned[pool]! + sizeBytes) / poolCapacity[pool]!
  return (sizeBytes / typicalBytes) * Math.sqrt(utilization)
}

/** Caps the ratio of free memory to free space, which is huge on a node with almost no space. */
const MAX_MEMORY_TO_SPACE_RATIO = 4

/**
 * The cost of taking storage on a node that has much free memory but little free space. If the
 * space runs out first, the memory is stranded: no VM with a local volume can use it. The cost is
 * the replica's size times the node's ratio of free memory to free space, each relative to a
 * typical node or pool.
 */
function strandedMemoryCost(
  fleet: Fleet,
  { typical: typicalBytes }: PoolScale,
  memory: ResourceScale,
  sizeBytes: number,
  pool: number,
): number {
  // An empty replica strands nothing, and would divide by zero on a node without free space.
  if (!(sizeBytes > 0)) return 0

  const { poolCapacity, poolProvisioned, poolRows, poolStarts } = fleet
  const node = fleet.poolNode[pool]!

  let freeBytes = 0
  for (let offset = poolStarts[node]!; offset < poolStarts[node + 1]!; offset++) {
    const nodePool = poolRows[offset]!
    freeBytes += poolCapacity[nodePool]! - poolProvisioned[nodePool]!
  }

  const replicaShare = sizeBytes / typicalBytes
  const freeMemoryShare = Math.max(0, freeCapacity(memory, node)) / memory.typical

  // Full or overfull pools can bring `freeBytes` to 0 or below, so count at least the replica.
  const freeSpaceShare = Math.max(replicaShare, freeBytes / typicalBytes)
  return replicaShare * Math.min(MAX_MEMORY_TO_SPACE_RATIO, freeMemoryShare / freeSpaceShare)
}

/**
 * How much more of a resource (`column`) a failover node must reserve to take over another `amount`
 * from `domain`. A node reserves for the worst single domain, so this is 0 as long as the load from
 * `domain` stays within the current reserve.
 */
function addedReserve(
  { columns }: Fleet,
  column: number,
  failoverNode: number,
  domain: number,
  amount: number,
): number {
  const reserve = columns[column]!.reserve
  if (!reserve) return 0

  const loadFromDomain = reserve.inbound(failoverNode, domain) + amount
  const currentReserve = reserve.byNode[failoverNode]!
  return Math.max(0, loadFromDomain - currentReserve)
}

/**
 * The components of a node's score for a VM, for reports. Costs are negated, so higher is better.
 * The weighted sum ranks the nodes in the same order as the scheduler's cost does: the two differ
 * only in sign and by a constant.
 */
export function vmScoreParts(
  fleet: Fleet,
  { amounts, preference }: VmRequest,
  node: number,
  weights?: ChooseWeights,
): ScorePart[] {
  const scales = getResourceScales(fleet)
  return scoreParts(weights, {
    headroom: -headroomCost(scales, amounts, node),
    scarcity: -scarcityCost(scales, amounts, node),
    holes: -totalFragmentationCost(scales, amounts, node),
    rare: -rareResourceCost(scales, amounts, node),
    pools: -strandedPoolCost(fleet, getPoolScale(fleet), scales, amounts, node),
    preference: preference?.[node] ?? 0,
  })
}

/**
 * The components of a pool's score for one replica, for reports. Costs are negated, so higher is
 * better. `bind` is the node memory that the replica would leave without storage.
 */
export function volumeScoreParts(
  fleet: Fleet,
  { preference, sizeBytes }: VolumeRequest,
  pool: number,
  weights?: ChooseWeights,
): ScorePart[] {
  const poolScale = getPoolScale(fleet)
  return scoreParts(weights, {
    space: -spaceCost(fleet, poolScale, sizeBytes, pool),
    bind: -strandedMemoryCost(fleet, poolScale, getResourceScales(fleet)[MEMORY]!, sizeBytes, pool),
    preference: preference?.[fleet.poolNode[pool]!] ?? 0,
  })
}

/** Pairs each score component with its weight, for reports. */
function scoreParts(
  weights: ChooseWeights | undefined,
  values: Partial<Record<CostTerm, number>>,
): ScorePart[] {
  const allWeights = completeWeights(weights)
  const parts = Object.entries(values).map(([name, value]) => ({
    name,
    // Turns the -0 of a negated zero cost into 0.
    value: value === 0 ? 0 : value,
    weight: allWeights[name as CostTerm],
  }))

  // A weight of 0 disables a component.
  return parts.filter(({ weight }) => weight !== 0)
}
