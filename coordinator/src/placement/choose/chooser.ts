/**
 * Chooses the lowest-cost placement for a VM or volume, and applies it to the scheduler's capacity
 * model (the fleet).
 */
import type { Fleet, PlacementChoice, VmRequest, VolumeRequest } from '../fleet/index.ts'
import { costFromSteps, createCosts } from './cost.ts'
import { poolsFound } from './replicas.ts'
import { createSearchContext, searchCheapestChoice } from './search.ts'
import { createShapeCache } from './shape-cache.ts'
import { type ChooseWeights, standaloneVolumeWeights } from './weights.ts'

/**
 * Chooses placements in a fleet, using its current state on each call. The masks, domains and
 * preferences of requests are compared by identity: to change one, create a new array.
 */
export interface Chooser {
  /**
   * The best placement for a VM and its new volumes, or null if none satisfies the rules. NUMA fit
   * is not checked here: the mask excludes nodes without a fitting cell.
   */
  choose(request: VmRequest): PlacementChoice | null
  /** The best pools for a volume alone, or null. If possible, one is on the row `preferred`. */
  chooseVolume(request: VolumeRequest, seed: number, preferred?: number): readonly number[] | null
}

export interface ChooserOptions {
  /** Number of request shapes whose costs are cached; 0 reprices every node for every decision. */
  readonly shapes: number
}

/**
 * Creates a chooser, which finds the lowest-cost placement for a VM or for a standalone volume.
 * Per-node costs are cached for up to `cacheCapacity` request shapes (equal sizes and rules).
 */
export function createChooser(
  fleet: Fleet,
  weights?: ChooseWeights,
  { shapes: cacheCapacity }: ChooserOptions = { shapes: 64 },
): Chooser {
  const costs = createCosts(fleet, weights)
  const context = createSearchContext(fleet, costs)
  const vmCache = createShapeCache(fleet, costs, cacheCapacity)

  // Standalone volumes are priced with different weights, so they need their own cache.
  const volumeOnlyCosts = createCosts(fleet, standaloneVolumeWeights(weights))
  const volumeOnlyCache = createShapeCache(fleet, volumeOnlyCosts, cacheCapacity)

  return {
    choose(request) {
      const choice = searchCheapestChoice(context, request, vmCache.get(request))

      // The search adds up fixed-point integers ("steps"), so that sums are exact. Scale back.
      return choice && { ...choice, cost: costFromSteps(choice.cost) }
    },
    chooseVolume(request, seed, preferred = -1) {
      // The cache takes only VM requests, so make this the only volume of an empty VM.
      const replicaSearch = volumeOnlyCache.get(volumeOnlyRequest(request, seed)).volumes[0]!
      replicaSearch.begin(seed)

      if (preferred >= 0 && replicaSearch.complete([preferred], Infinity) < Infinity) {
        return poolsFound(replicaSearch)
      }

      // Search for the cheapest replica set, with no required nodes and no cost limit.
      const cost = replicaSearch.complete([], Infinity)
      return cost === Infinity ? null : poolsFound(replicaSearch)
    },
  }
}

/** Wraps a volume in a VM request that needs no other resources. */
function volumeOnlyRequest(volume: VolumeRequest, seed: number): VmRequest {
  return {
    name: volume.name,
    amounts: [],
    nodes: undefined,
    volumes: [volume],
    attached: [],
    locality: 'Ignored',
    failoverMode: 'None',
    numa: undefined,
    preference: undefined,
    seed,
  }
}

/**
 * Adds a VM and its new volumes to the fleet at the chosen nodes and pools. The VM's entry lists
 * only the new volumes, because the request does not name the existing ones. A caller that needs
 * those listed must call `putVm` again with all names.
 */
export function applyChoice(fleet: Fleet, request: VmRequest, choice: PlacementChoice): void {
  const { amounts, name, volumes } = request
  for (const [index, volume] of volumes.entries()) {
    fleet.putVolume({
      name: volume.name,
      sizeBytes: volume.sizeBytes,
      pools: choice.pools[index]!,
      pinned: false,
    })
  }

  fleet.putVm({
    name,
    node: choice.node,
    failoverNode: choice.failoverNode,
    amounts,
    volumes: volumes.map((volume) => volume.name),
    pinned: false,
  })
}
