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

/** A node's capacity in a column, minus its VMs and its failover reservation. */
export function remainingCapacity({ columns }: Fleet, node: number, column: number): number {
  const { capacity, reserve, used } = columns[column]!
  return capacity[node]! - used[node]! - (reserve ? reserve.byNode[node]! : 0)
}

/** Index of the first amount that a node does not have; -1 if it has all. */
export function firstShortage(fleet: Fleet, amounts: readonly Amount[], node: number): number {
  for (let i = 0; i < amounts.length; i++) {
    if (remainingCapacity(fleet, node, amounts[i]!.column) < amounts[i]!.amount) return i
  }

  return -1
}

/**
 * The capacity left in a column of `failoverNode` after its own VMs and its existing failover load
 * from `domain`.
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
    if (!reserve) continue
    if (remainingForFailover(fleet, failoverNode, domain, column) < amount) return false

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

function localityObstacle(fleet: Fleet, request: VmRequest, node: number): CapacityObstacle | null {
  if (request.locality !== 'Required') return null

  const { attached } = request
  const localCount = attached.filter((replicaNodes) => replicaNodes.includes(node)).length
  if (localCount < attached.length) {
    return { rule: 'locality', needs: attached.length, has: localCount }
  }

  for (const volume of request.volumes) {
    const obstacles = fleet.poolsOf(node).map((pool) => volumeObstacle(fleet, volume, pool))
    if (obstacles.includes(null)) continue

    const has = Math.max(0, ...obstacles.map((obstacle) => obstacle!.has))
    return { rule: 'space', needs: volume.sizeBytes, has, volume: volume.name }
  }

  return null
}

function failoverObstacle(fleet: Fleet, request: VmRequest, node: number): CapacityObstacle | null {
  if (request.failoverMode === 'None') return null

  const domain = fleet.lossDomains[node]!
  const { amounts } = request
  const largestRemaining = amounts.map(() => 0)
  for (let row = 0; row < fleet.nodeCount; row++) {
    if (request.nodes?.[row] === 0 || fleet.lossDomains[row] === domain) continue
    if (canReserveFailover(fleet, amounts, row, domain)) return null

    for (let i = 0; i < amounts.length; i++) {
      largestRemaining[i] = Math.max(
        largestRemaining[i]!,
        remainingForFailover(fleet, row, domain, amounts[i]!.column),
      )
    }
  }

  // If each resource is available on some node, but no node has them all, report memory.
  const shortIndex = amounts.findIndex(({ amount }, index) => largestRemaining[index]! < amount)
  const { amount: needs = 0, column = MEMORY } = amounts[Math.max(0, shortIndex)] ?? {}
  const has = largestRemaining[Math.max(0, shortIndex)] ?? 0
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
