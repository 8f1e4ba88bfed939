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

/** An upper bound on the copies that fit; Infinity for a request that uses no resources. */
export function upperBound(
  fleet: Fleet,
  request: VmRequest,
  { effort = 1, within }: BoundOptions = {},
): number {
  let bound = Math.min(nodeBound(fleet, request, within), byteBound(fleet, request.volumes))
  for (const volume of request.volumes) bound = Math.min(bound, spaceBound(fleet, volume))

  for (const pairRequest of relaxedToPairs(fleet, request)) {
    if (bound === 0) return 0

    bound = Math.min(bound, pairBound(fleet, pairRequest, within, effort))
  }

  return bound
}

/** The number of VMs that fit when each node is considered separately. */
function nodeBound(
  fleet: Fleet,
  { amounts, attached, nodes, locality }: VmRequest,
  within: Uint8Array | undefined,
): number {
  let sum = 0
  for (let node = 0; node < fleet.nodeCount; node++) {
    if (nodes?.[node] === 0 || within?.[node] === 0) continue
    if (locality === 'Required' && attached.some((rows) => !rows.includes(node))) continue

    let maxVms = Infinity
    for (const { amount, column } of amounts) {
      const { capacity, reserve, used } = fleet.columns[column]!
      const free = capacity[node]! - used[node]! - (reserve?.byNode[node] ?? 0)
      if (amount > 0) maxVms = Math.min(maxVms, Math.max(0, Math.floor(free / amount)))
      else if (free < amount) maxVms = 0
    }

    sum += maxVms
  }

  return sum
}

/**
 * An upper bound on the copies of a volume, from the replica slots of nodes and failure domains.
 */
export function spaceBound(fleet: Fleet, volume: VolumeRequest): number {
  const { replicas, spread } = volume
  const slots = replicaSlotsByNode(fleet, volume)
  let bound = maxCopies(slots, replicas, 1)

  // Spread rules relate replicas to each other, so they do not constrain a single replica.
  for (const { domains, maximumPerDomain, mode } of replicas > 1 ? spread : []) {
    if (mode === 'PreferDifferent') continue

    const byDomain = Map.groupBy([...slots.keys()], (node) => domains[node]!)
    byDomain.delete(-1)
    const slotsByDomain = [...byDomain.values()].map((nodes) => nodes.map((node) => slots[node]!))
    bound = Math.min(
      bound,
      mode === 'Same'
        ? slotsByDomain.reduce((sum, domainSlots) => sum + maxCopies(domainSlots, replicas, 1), 0)
        : maxCopies(slotsByDomain.map(sumOf), replicas, maximumPerDomain),
    )
  }

  return bound
}

/** More than any capacity. */
const HUGE = 2 ** 40

/** The number of replicas that each node can hold. */
function replicaSlotsByNode(fleet: Fleet, { pools, sizeBytes }: VolumeRequest): number[] {
  const slots = new Array<number>(fleet.nodeCount).fill(0)
  for (let pool = 0; pool < fleet.poolCount; pool++) {
    const free = fleet.poolCapacity[pool]! - fleet.poolProvisioned[pool]!
    if (pools?.[pool] === 0 || free < 0) continue

    slots[fleet.poolNode[pool]!]! += sizeBytes > 0 ? Math.floor(free / sizeBytes) : HUGE
  }

  return slots
}

/** The largest K with replicas * K <= sum over domains of min(slots, maxPerDomain * K). */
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

  return low < HUGE ? low : Infinity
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
    if (volumes.some(({ pools }) => pools?.[pool] !== 0)) {
      free += Math.max(0, fleet.poolCapacity[pool]! - fleet.poolProvisioned[pool]!)
    }
  }

  return Math.floor(free / bytesPerCopy)
}

/**
 * Relaxations of a request that fit the pair model. Each fits at least as often as the original.
 */
function* relaxedToPairs(fleet: Fleet, request: VmRequest): Iterable<VmRequest> {
  const { locality, failoverMode, volumes } = request
  if (isPairRequest(request)) return yield request

  const relaxed: VmRequest = { ...request, attached: [], numa: undefined }
  if (failoverMode !== 'None') {
    yield { ...relaxed, volumes: [], failoverMode: 'Any', locality: 'Ignored' }
  }

  if (locality !== 'Required' || failoverMode === 'Any') return

  const replicated = volumes.filter(({ replicas }) => replicas >= 2)
  for (const volume of replicated) yield { ...relaxed, volumes: [{ ...volume, replicas: 2 }] }
  const merged = replicated.length > 1 && mergedVolume(fleet, replicated)
  if (merged) yield { ...relaxed, volumes: [merged] }
}

/** Merges volumes that share the same two nodes into one, if no node has several pools. */
function mergedVolume(fleet: Fleet, volumes: readonly VolumeRequest[]): VolumeRequest | undefined {
  const pools = new Uint8Array(fleet.poolCount)
  for (let node = 0; node < fleet.nodeCount; node++) {
    const [pool, ...others] = fleet.poolsOf(node)
    if (others.length > 0) return undefined
    if (pool !== undefined && volumes.every((volume) => volume.pools?.[pool] !== 0)) pools[pool] = 1
  }

  const sizeBytes = volumes.reduce((sum, volume) => sum + volume.sizeBytes, 0)
  const spread: DomainRule[] = volumes.flatMap((volume) => volume.spread)
  return { name: '', sizeBytes, replicas: 2, pools, spread, preference: undefined }
}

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

  const cells = problem.nodeCount * problem.groupCount
  prices.refine(Math.min(MAX_REFINEMENTS, Math.floor((effort * MAX_CELLS) / cells)), 0)
  return prices.bound < UNLIMITED ? prices.bound : Infinity
}

/** The value that stands for unlimited capacity in a pair problem. */
const UNLIMITED = 2 ** 30
