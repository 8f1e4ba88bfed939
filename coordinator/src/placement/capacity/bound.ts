/**
 * Proven upper bounds on how many copies of a request can be placed.
 *
 * Each bound solves a relaxation of the problem exactly, so their minimum is also an upper bound:
 *
 * - nodes: a VM runs on one node and uses all its resource columns there;
 * - space: a volume has r replicas on r nodes, so K copies put at most K on one node, and at most K
 *   times the allowed number in one domain: r K <= sum of min(replica slots, K);
 * - bytes: the replicas of all volumes cannot exceed the total space;
 * - pairs: only the replicas on the VM's node and its failover node count, or no volume at all;
 *   `batch/prices.ts` explains the price bound for the resulting pairs.
 */

import { createLagrangianPrices, isPairRequest, toPairProblem } from '../batch/index.ts'
import type { DomainRule, Fleet, VmRequest, VolumeRequest } from '../fleet/index.ts'
import { createSeededRandom } from '../seeded-random.ts'

export interface BoundOptions {
  /** 1 for nodes that VMs may run on; failover capacity may also be reserved on others. */
  readonly within?: Uint8Array | undefined
  /**
   * Fraction of the usual effort (default: 1). Less effort may loosen the bound, which stays valid.
   */
  readonly effort?: number
}

/** Limits on tightening the pair bound: price evaluations, and evaluations × cells. */
const MAX_REFINEMENTS = 100
const MAX_CELLS = 2e6
/** Maximum nodes × groups for which the pair bound is computed. */
const LARGEST_PROBLEM = 2.5e5

/**
 * An upper bound on how many copies of a VM fit; Infinity if it uses no resources. Each partial
 * bound ignores some constraints, so all are valid and the smallest is returned.
 */
export function upperBound(
  fleet: Fleet,
  request: VmRequest,
  { effort = 1, within }: BoundOptions = {},
): number {
  let bound = Math.min(nodeBound(fleet, request, within), byteBound(fleet, request.volumes))
  for (const volume of request.volumes) bound = Math.min(bound, spaceBound(fleet, volume))

  // Also account for the second node that each VM needs, for failover or for a replica.
  for (const pairRequest of relaxedToPairs(fleet, request)) {
    if (bound === 0) return 0

    bound = Math.min(bound, pairBound(fleet, pairRequest, within, effort))
  }

  return bound
}

/**
 * An upper bound on the copies of a VM: the sum of how many fit in the free resources of each
 * eligible node, ignoring new volumes and new failover reservations. A 0 in `allowedNodes` or
 * `within` excludes a node.
 */
function nodeBound(
  fleet: Fleet,
  { amounts, attached, nodes: allowedNodes, locality }: VmRequest,
  within: Uint8Array | undefined,
): number {
  let sum = 0
  for (let node = 0; node < fleet.nodeCount; node++) {
    if (allowedNodes?.[node] === 0 || within?.[node] === 0) continue

    const lacksRequiredReplica =
      locality === 'Required' && attached.some((replicaNodes) => !replicaNodes.includes(node))
    if (lacksRequiredReplica) continue

    let maxVms = Infinity
    for (const { amount, column } of amounts) {
      const { capacity, reserve, used } = fleet.columns[column]!
      const free = capacity[node]! - used[node]! - (reserve?.byNode[node] ?? 0)
      if (amount > 0) maxVms = Math.min(maxVms, Math.max(0, Math.floor(free / amount)))
      // An overcommitted resource excludes the node even if the VM requests zero of it.
      else if (free < amount) maxVms = 0
    }

    sum += maxVms
  }

  return sum
}

/**
 * An upper bound on how many volumes like this one fit, given how many replicas each node has space
 * for (its slots) and the mandatory rules that spread replicas over failure domains.
 */
export function spaceBound(fleet: Fleet, volume: VolumeRequest): number {
  const { replicas, spread } = volume
  const slots = replicaSlotsByNode(fleet, volume)
  const maxPerNode = 1
  let bound = maxCopies(slots, replicas, maxPerNode)

  // Spread rules relate replicas to each other, so they do not constrain a single replica.
  const spreadRules = replicas > 1 ? spread : []
  for (const { domains, maximumPerDomain, mode } of spreadRules) {
    if (mode === 'PreferDifferent') continue

    const nodesByDomain = Map.groupBy([...slots.keys()], (node) => domains[node]!)
    nodesByDomain.delete(-1) // Nodes without the rule's label cannot be used.
    const nodeSlotsByDomain = [...nodesByDomain.values()].map((nodes) =>
      nodes.map((node) => slots[node]!),
    )

    // Under 'Same', each domain holds whole volumes. Otherwise each volume spans several domains.
    const ruleBound =
      mode === 'Same'
        ? sumOf(nodeSlotsByDomain.map((nodeSlots) => maxCopies(nodeSlots, replicas, maxPerNode)))
        : maxCopies(nodeSlotsByDomain.map(sumOf), replicas, maximumPerDomain)

    bound = Math.min(bound, ruleBound)
  }

  return bound
}

/** Stands for unlimited replica slots. It is finite so that `maxCopies` can bisect it. */
const UNLIMITED_SLOTS = 2 ** 40

/** The number of replicas that each node can hold. */
function replicaSlotsByNode(
  fleet: Fleet,
  { pools: allowedPools, sizeBytes }: VolumeRequest,
): number[] {
  const slots = new Array<number>(fleet.nodeCount).fill(0)
  for (let pool = 0; pool < fleet.poolCount; pool++) {
    const free = fleet.poolCapacity[pool]! - fleet.poolProvisioned[pool]!
    if (allowedPools?.[pool] === 0 || free < 0) continue

    slots[fleet.poolNode[pool]!]! += sizeBytes > 0 ? Math.floor(free / sizeBytes) : UNLIMITED_SLOTS
  }

  return slots
}

/**
 * Finds by binary search how many volumes fit if each needs `replicas` slots, at most
 * `maxPerDomain` of them in one failure domain. K volumes can use at most K × maxPerDomain slots of
 * each domain, and need K × replicas in all. Returns Infinity if the slots are unlimited.
 */
function maxCopies(
  slotsByDomain: readonly number[],
  replicas: number,
  maxPerDomain: number,
): number {
  let low = 0
  let high = Math.floor(sumOf(slotsByDomain) / replicas)
  while (low < high) {
    const middle = Math.ceil((low + high) / 2)
    const usableSlots = slotsByDomain.reduce(
      (sum, slots) => sum + Math.min(slots, maxPerDomain * middle),
      0,
    )
    if (usableSlots >= replicas * middle) low = middle
    else high = middle - 1
  }

  return low < UNLIMITED_SLOTS ? low : Infinity
}

function sumOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0)
}

/** An upper bound from the total free bytes of the pools that any of the volumes may use. */
function byteBound(fleet: Fleet, volumes: readonly VolumeRequest[]): number {
  const bytesPerCopy = volumes.reduce(
    (sum, { replicas, sizeBytes }) => sum + replicas * sizeBytes,
    0,
  )
  if (bytesPerCopy === 0) return Infinity

  let free = 0
  for (let pool = 0; pool < fleet.poolCount; pool++) {
    if (volumes.some(({ pools: allowedPools }) => allowedPools?.[pool] !== 0)) {
      free += Math.max(0, fleet.poolCapacity[pool]! - fleet.poolProvisioned[pool]!)
    }
  }

  return Math.floor(free / bytesPerCopy)
}

/**
 * Yields simplified versions of a request in which the VM occupies exactly two nodes, as
 * `pairBound` requires. Each version only drops constraints, so an upper bound on how many such VMs
 * fit also holds for the original request.
 */
function* relaxedToPairs(fleet: Fleet, request: VmRequest): Iterable<VmRequest> {
  const { locality, failoverMode, volumes } = request
  if (isPairRequest(request)) {
    yield request
    return
  }

  const relaxed: VmRequest = { ...request, attached: [], numa: undefined }
  if (failoverMode !== 'None') {
    // Keep only the VM and its failover reservation.
    yield { ...relaxed, volumes: [], failoverMode: 'Any', locality: 'Ignored' }
  }

  // The remaining versions put the VM, and any failover reservation, on the nodes of two replicas.
  // That would add a constraint if the VM may run on, or fail over to, a node without a replica.
  const mayUseNodeWithoutReplica = locality !== 'Required' || failoverMode === 'Any'
  if (mayUseNodeWithoutReplica) return

  // Keep only two replicas, one of them on the VM's node: for each volume, and for all together.
  const replicated = volumes.filter(({ replicas }) => replicas >= 2)
  for (const volume of replicated) yield { ...relaxed, volumes: [{ ...volume, replicas: 2 }] }
  const merged = replicated.length > 1 && mergedVolume(fleet, replicated)
  if (merged) yield { ...relaxed, volumes: [merged] }
}

/**
 * Models a VM's volumes as a single two-replica volume with their total size and all their rules.
 * Returns undefined if any node has several pools: the volumes could then use different pools of
 * that node, which a single volume cannot.
 */
function mergedVolume(fleet: Fleet, volumes: readonly VolumeRequest[]): VolumeRequest | undefined {
  const allowedPools = new Uint8Array(fleet.poolCount)
  for (let node = 0; node < fleet.nodeCount; node++) {
    const [pool, ...others] = fleet.poolsOf(node)
    if (others.length > 0) return undefined

    if (pool !== undefined && volumes.every((volume) => volume.pools?.[pool] !== 0)) {
      allowedPools[pool] = 1
    }
  }

  const sizeBytes = volumes.reduce((sum, volume) => sum + volume.sizeBytes, 0)
  const spread: DomainRule[] = volumes.flatMap((volume) => volume.spread)
  return { name: '', sizeBytes, replicas: 2, pools: allowedPools, spread, preference: undefined }
}

/**
 * An upper bound on how many copies of a VM fit, if each occupies exactly two nodes: its own, and
 * one for failover or a replica. Uses Lagrangian relaxation (see `batch/prices.ts`). `within` has 1
 * for the nodes that may run the copies. Returns Infinity if the method does not apply, or if the
 * cluster is too large for `effort`.
 */
function pairBound(
  fleet: Fleet,
  request: VmRequest,
  within: Uint8Array | undefined,
  effort: number,
): number {
  const problem = toPairProblem(fleet, request, within, effort * LARGEST_PROBLEM)
  if (!problem) return Infinity

  const prices = createLagrangianPrices(problem, createSeededRandom(1).next)
  prices.findUniformPrice()

  // Tighten the bound until the budget is spent. `refine` stops early if the bound falls
  // below its target, which cannot happen with 0.
  const unreachableTarget = 0
  const cellsPerEvaluation = problem.nodeCount * problem.groupCount
  const evaluations = Math.min(
    MAX_REFINEMENTS,
    Math.floor((effort * MAX_CELLS) / cellsPerEvaluation),
  )

  prices.refine(evaluations, unreachableTarget)
  return prices.bound < UNLIMITED ? prices.bound : Infinity
}

/** The value that stands for unlimited capacity in a pair problem. */
const UNLIMITED = 2 ** 30
