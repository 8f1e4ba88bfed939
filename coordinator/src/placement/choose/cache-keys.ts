/** Cache keys that are equal for requests with the same placement costs. */
import type { VmRequest, VolumeRequest } from '../fleet/index.ts'

/**
 * Builds the cache keys. Arrays are compared by identity, so callers must not modify masks, domains
 * or preferences after passing them in.
 */
export interface ShapeKeys {
  vm(request: VmRequest): string
  /** Omits the spread rules and replica count, which do not affect the cost of one replica. */
  volume(request: VolumeRequest): string
  spread(request: VolumeRequest): string
  /** Combines the keys of the VM, its volumes and their spread rules. */
  whole(request: VmRequest): string
}

/**
 * Creates the functions that build cost cache keys. Requests get the same key if they have the same
 * shape: equal sizes, and the very same arrays of allowed nodes, pools, domains and preferences.
 */
export function createShapeKeys(): ShapeKeys {
  const ids = new WeakMap<object, number>()
  let lastId = 0

  /** A stable number for an array's identity, not its contents; 0 for undefined. */
  function idOf(array: object | undefined): number {
    if (array === undefined) return 0

    let id = ids.get(array)
    if (id === undefined) {
      id = ++lastId
      ids.set(array, id)
    }

    return id
  }

  /** The cache key for a VM's own costs, without its volumes. */
  function vm({ amounts, nodes, preference, failoverMode }: VmRequest): string {
    let key = `${failoverMode},${idOf(nodes)},${idOf(preference)}`
    for (const { amount, column } of amounts) key += `,${column}:${amount}`
    return key
  }

  function volume({ pools, preference, sizeBytes }: VolumeRequest): string {
    return `${sizeBytes},${idOf(pools)},${idOf(preference)}`
  }

  /** The cache key for a volume's replica count and failure domain rules. */
  function spread({ replicas, spread: rules }: VolumeRequest): string {
    let key = `${replicas}`
    for (const { domains, maximumPerDomain, mode } of rules) {
      key += `,${mode}${maximumPerDomain}@${idOf(domains)}`
    }

    return key
  }

  /** The cache key for a VM together with its new volumes. */
  function whole(request: VmRequest): string {
    let key = vm(request)
    for (const volumeRequest of request.volumes) {
      key += `;${volume(volumeRequest)}x${spread(volumeRequest)}`
    }

    return key
  }

  return { vm, volume, spread, whole }
}
