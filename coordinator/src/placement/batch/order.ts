/** Sorts a batch of placement requests so that the hardest to place go first. */
import type { Fleet, VmRequest, VolumeRequest } from '../fleet/index.ts'

/**
 * Request indexes, sorted by the share that each request needs of the free capacity on its allowed
 * nodes and pools, largest first. Large requests and those with few allowed nodes come first.
 */
export function hardestFirst(fleet: Fleet, requests: readonly VmRequest[]): number[] {
  const shares = requests.map((request) => dominantShare(fleet, request))
  return [...requests.keys()].sort((a, b) => shares[b]! - shares[a]! || a - b)
}

/** The largest share that a request needs of any free resource on its allowed nodes and pools. */
function dominantShare(fleet: Fleet, { amounts, nodes: allowedNodes, volumes }: VmRequest): number {
  const { columns, nodeCount } = fleet
  let largest = 0
  for (const { amount, column } of amounts) {
    const { capacity, reserve, used } = columns[column]!
    let free = 0
    for (let node = 0; node < nodeCount; node++) {
      const isAllowed = allowedNodes?.[node] !== 0
      if (isAllowed) {
        free += Math.max(0, capacity[node]! - used[node]! - (reserve?.byNode[node] ?? 0))
      }
    }

    largest = Math.max(largest, amount / free)
  }

  for (const volume of volumes) largest = Math.max(largest, spaceShare(fleet, volume))
  return largest
}

/** The share that a volume's replicas need of the free space in all pools that it may use. */
function spaceShare(
  { poolCapacity, poolCount, poolProvisioned }: Fleet,
  { pools: allowedPools, replicas, sizeBytes }: VolumeRequest,
): number {
  let free = 0
  for (let pool = 0; pool < poolCount; pool++) {
    const isAllowed = allowedPools?.[pool] !== 0
    if (isAllowed) {
      free += Math.max(0, poolCapacity[pool]! - poolProvisioned[pool]!)
    }
  }

  return (replicas * sizeBytes) / free
}
