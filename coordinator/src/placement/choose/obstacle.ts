/** Capacity checks that rule out a node or pool. The search and the explanations share them. */
import {
  type Amount,
  type Fleet,
  MEMORY,
  type VmRequest,
  type VolumeRequest,
} from '../fleet/index.ts'

/** An insufficient resource. */
export interface CapacityObstacle {
  /** Name of the column, "space", "locality" or "standby". */
  readonly rule: string
  /** The required amount: in the unit of the column, in bytes, or as a count of volumes. */
  readonly needs: number
  /** The available amount, in the same unit. */
  readonly has: number
  /** For "space", the name of the volume that does not fit. */
  readonly volume?: string
  /** For "standby", the column of which no other node can reserve enough; absent for memory. */
  readonly column?: string
}

/** How much of a resource (`column`) a node has left after its VMs and its failover reserve. */
export function remainingCapacity({ columns }: Fleet, node: number, column: number): number {
  const { capacity, reserve, used } = columns[column]!
  return capacity[node]! - used[node]! - (reserve ? reserve.byNode[node]! : 0)
}

/** The index in `amounts` of the first resource of which the node has too little; -1 if none. */
export function firstShortage(fleet: Fleet, amounts: readonly Amount[], node: number): number {
  for (let i = 0; i < amounts.length; i++) {
    if (remainingCapacity(fleet, node, amounts[i]!.column) < amounts[i]!.amount) return i
  }

  return -1
}

/**
 * How much of a resource (`column`) `failoverNode` would have left if `domain` failed: its capacity
 * minus its own VMs and the VMs that it is already due to take over from that domain.
 */
export function remainingForFailover(
  { columns }: Fleet,
  failoverNode: number,
  domain: number,
  column: number,
): number {
  const { capacity, reserve, used } = columns[column]!
  return (
    capacity[failoverNode]! -
    used[failoverNode]! -
    (reserve ? reserve.inbound(failoverNode, domain) : 0)
  )
}

/** Whether a node can reserve failover capacity for a VM that runs in `domain`. */
export function canReserveFailover(
  fleet: Fleet,
  amounts: readonly Amount[],
  failoverNode: number,
  domain: number,
): boolean {
  // A node in the VM's own failure domain would be lost together with the VM.
  if (fleet.lossDomains[failoverNode] === domain) return false

  for (const { amount, column } of amounts) {
    const { capacity, reserve, used } = fleet.columns[column]!

    // A resource has a reserve only if the fleet enforces failover.
    if (!reserve) continue
    if (remainingForFailover(fleet, failoverNode, domain, column) < amount) return false

    // The VM fits if its own domain fails, but the node may already lack room for another domain.
    const overcommitted =
      used[failoverNode]! + reserve.byNode[failoverNode]! > capacity[failoverNode]!
    if (overcommitted) return false
  }

  return true
}

/** The first capacity, locality or failover check that a VM fails on a node; null if it fits. */
export function vmObstacle(
  fleet: Fleet,
  request: VmRequest,
  node: number,
): CapacityObstacle | null {
  const shortIndex = firstShortage(fleet, request.amounts, node)
  if (shortIndex >= 0) {
    const { amount, column } = request.amounts[shortIndex]!
    const { name } = fleet.columns[column]!
    return { rule: name, needs: amount, has: remainingCapacity(fleet, node, column) }
  }

  return localityObstacle(fleet, request, node) ?? failoverObstacle(fleet, request, node)
}

/**
 * For a VM that requires local replicas, tells why a node cannot provide them: an existing volume
 * has no replica there, or a new volume fits in none of the node's pools. Null if neither applies.
 */
function localityObstacle(fleet: Fleet, request: VmRequest, node: number): CapacityObstacle | null {
  if (request.locality !== 'Required') return null

  const { attached } = request
  const localCount = attached.filter((replicaNodes) => replicaNodes.includes(node)).length
  if (localCount < attached.length) {
    return { rule: 'locality', needs: attached.length, has: localCount }
  }

  for (const volume of request.volumes) {
    const obstacles = fleet.poolsOf(node).map((pool) => volumeObstacle(fleet, volume, pool))
    const fitsInSomePool = obstacles.includes(null)
    if (fitsInSomePool) continue

    const largestFreeBytes = Math.max(0, ...obstacles.map((obstacle) => obstacle!.has))
    return { rule: 'space', needs: volume.sizeBytes, has: largestFreeBytes, volume: volume.name }
  }

  return null
}

/**
 * Checks that some node in another failure domain could reserve failover capacity for a VM on
 * `node`. Returns null if so, or if the VM needs no failover. Otherwise returns the resource that
 * is short, with the largest amount of it that any candidate has left.
 */
function failoverObstacle(fleet: Fleet, request: VmRequest, node: number): CapacityObstacle | null {
  if (request.failoverMode === 'None') return null

  const domain = fleet.lossDomains[node]!
  const { amounts } = request
  const largestRemaining = amounts.map(() => 0)
  for (let candidate = 0; candidate < fleet.nodeCount; candidate++) {
    const isForbidden = request.nodes?.[candidate] === 0
    if (isForbidden) continue

    const wouldFailWithVm = fleet.lossDomains[candidate] === domain
    if (wouldFailWithVm) continue
    if (canReserveFailover(fleet, amounts, candidate, domain)) return null

    for (let i = 0; i < amounts.length; i++) {
      largestRemaining[i] = Math.max(
        largestRemaining[i]!,
        remainingForFailover(fleet, candidate, domain, amounts[i]!.column),
      )
    }
  }

  return failoverShortage(fleet, amounts, largestRemaining)
}

/**
 * Reports which resource keeps a VM from getting a failover node, as a failure of the check named
 * 'standby'. `amounts` has the VM's demand for each resource, and `largestRemaining` the most of
 * that resource that any candidate node has left.
 */
function failoverShortage(
  fleet: Fleet,
  amounts: readonly Amount[],
  largestRemaining: readonly number[],
): CapacityObstacle {
  // If each resource is available on some node, but no node has them all, report memory.
  const shortIndex = amounts.findIndex(({ amount }, index) => largestRemaining[index]! < amount)
  const reportedIndex = Math.max(0, shortIndex) // Memory is the first of a VM's amounts.

  // The defaults apply only to a request without any amounts.
  const { amount: needs = 0, column = MEMORY } = amounts[reportedIndex] ?? {}
  const has = largestRemaining[reportedIndex] ?? 0

  // A result without a resource name (`column`) refers to memory.
  const columnDetail = column === MEMORY ? {} : { column: fleet.columns[column]!.name }
  return { rule: 'standby', needs, has, ...columnDetail }
}

/**
 * The space shortage that rules out a pool, or null. A disallowed pool counts as having no space.
 */
export function volumeObstacle(
  { poolCapacity, poolProvisioned }: Fleet,
  request: VolumeRequest,
  pool: number,
): CapacityObstacle | null {
  if (request.pools?.[pool] === 0) return { rule: 'space', needs: request.sizeBytes, has: 0 }

  const has = Math.max(0, poolCapacity[pool]! - poolProvisioned[pool]!)
  return request.sizeBytes <= has ? null : { rule: 'space', needs: request.sizeBytes, has }
}
