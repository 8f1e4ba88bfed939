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
  /** What is needed, in the unit of the column, in bytes, or as a count of volumes. */
  readonly needs: number
  /** What there is. */
  readonly has: number
  /** Volume it is about, for "space". */
  readonly volume?: string
  /** For "standby", the column of which no other node can reserve enough; absent for memory. */
  readonly column?: string
}

/** A node's capacity in a column, minus its VMs and its failover reservation. */
export function remainingCapacity({ columns }: Fleet, node: number, column: number): number {
  const { capacity, standby, used } = columns[column]!
  return capacity[node]! - used[node]! - (standby ? standby.reserve[node]! : 0)
}

/** Index of the first amount that a node does not have; -1 if it has all. */
export function firstShortage(fleet: Fleet, amounts: readonly Amount[], node: number): number {
  for (let i = 0; i < amounts.length; i++) {
    if (remainingCapacity(fleet, node, amounts[i]!.column) < amounts[i]!.amount) return i
  }

  return -1
}

/**
 * What `standby` has left of a column if it also has to be ready for the VMs that the loss of
 * `domain` brings, not counting the one in question.
 */
export function remainingAsStandby(
  { columns }: Fleet,
  standby: number,
  domain: number,
  column: number,
): number {
  const { capacity, standby: book, used } = columns[column]!
  return capacity[standby]! - used[standby]! - (book ? book.inbound(standby, domain) : 0)
}

/** Whether a node can reserve capacity for a VM that stands in `domain`. */
export function canStandBy(
  fleet: Fleet,
  amounts: readonly Amount[],
  standby: number,
  domain: number,
): boolean {
  if (fleet.lossDomains[standby] === domain) return false

  for (const { amount, column } of amounts) {
    const { capacity, standby: book, used } = fleet.columns[column]!
    if (!book) continue
    if (remainingAsStandby(fleet, standby, domain, column) < amount) return false
    if (used[standby]! + book.reserve[standby]! > capacity[standby]!) return false
  }

  return true
}

/** The first number that keeps a VM from a node; null if nothing does. */
export function vmObstacle(
  fleet: Fleet,
  request: VmRequest,
  node: number,
): CapacityObstacle | null {
  const short = firstShortage(fleet, request.amounts, node)
  if (short >= 0) {
    const { amount, column } = request.amounts[short]!
    const { name } = fleet.columns[column]!
    return { rule: name, needs: amount, has: remainingCapacity(fleet, node, column) }
  }

  return localityObstacle(fleet, request, node) ?? standbyObstacle(fleet, request, node)
}

function localityObstacle(fleet: Fleet, request: VmRequest, node: number): CapacityObstacle | null {
  if (request.locality !== 'Required') return null

  const { attached } = request
  const near = attached.filter((rows) => rows.includes(node)).length
  if (near < attached.length) return { rule: 'locality', needs: attached.length, has: near }

  for (const volume of request.volumes) {
    const obstacles = fleet.poolsOf(node).map((pool) => volumeObstacle(fleet, volume, pool))
    if (obstacles.includes(null)) continue

    const has = Math.max(0, ...obstacles.map((obstacle) => obstacle!.has))
    return { rule: 'space', needs: volume.sizeBytes, has, volume: volume.name }
  }

  return null
}

function standbyObstacle(fleet: Fleet, request: VmRequest, node: number): CapacityObstacle | null {
  if (request.standby === 'None') return null

  const domain = fleet.lossDomains[node]!
  const { amounts } = request
  const most = amounts.map(() => 0)
  for (let row = 0; row < fleet.nodeCount; row++) {
    if (request.nodes?.[row] === 0 || fleet.lossDomains[row] === domain) continue
    if (canStandBy(fleet, amounts, row, domain)) return null

    for (let i = 0; i < amounts.length; i++) {
      most[i] = Math.max(most[i]!, remainingAsStandby(fleet, row, domain, amounts[i]!.column))
    }
  }

  // Where each is there, but nowhere all of it, memory stands for the rest.
  const short = amounts.findIndex(({ amount }, index) => most[index]! < amount)
  const { amount: needs = 0, column = MEMORY } = amounts[Math.max(0, short)] ?? {}
  const has = most[Math.max(0, short)] ?? 0
  const other = column === MEMORY ? {} : { column: fleet.columns[column]!.name }
  return { rule: 'standby', needs, has, ...other }
}

/** What keeps a replica from a pool; null if nothing does. */
export function volumeObstacle(
  { poolCapacity, poolPromised }: Fleet,
  request: VolumeRequest,
  pool: number,
): CapacityObstacle | null {
  if (request.pools?.[pool] === 0) return { rule: 'space', needs: request.sizeBytes, has: 0 }

  const has = Math.max(0, poolCapacity[pool]! - poolPromised[pool]!)
  return request.sizeBytes <= has ? null : { rule: 'space', needs: request.sizeBytes, has }
}
