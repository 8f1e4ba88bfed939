/**
 * A scratch copy of the scheduler's capacity model (the fleet), on which the batch search tries and
 * undoes placements.
 */
import { applyChoice, type Chooser, type ChooseWeights, createChooser } from '../choose/index.ts'
import type { Fleet, PlacementChoice, VmRequest } from '../fleet/index.ts'

/** A batch of requests and their tentative placements on a clone of the fleet. */
export interface BatchWorkspace {
  /** The fleet with everything placed so far. */
  readonly fleet: Fleet
  readonly requests: readonly VmRequest[]
  /** The placement of each request; null if it is unplaced. */
  readonly choices: readonly (PlacementChoice | null)[]
  /** The number of placed requests. */
  readonly count: number
  /** Adds an unplaced request and returns its index. */
  add(request: VmRequest): number
  /**
   * Places an unplaced request, and returns false if it does not fit. `nodeBias` is added to the
   * request's preference for each node.
   */
  place(index: number, nodeBias?: Float64Array): boolean
  /** Applies a placement without checking that it fits. */
  put(index: number, choice: PlacementChoice): void
  /** Undoes the placement of a request. */
  unplace(index: number): void
}

/** How a workspace chooses placements. */
export interface BatchWorkspaceOptions {
  readonly weights?: ChooseWeights | undefined
  /** 1 for nodes that VMs may run on; failover capacity may also be reserved on others. */
  readonly within?: Uint8Array | undefined
}

/** Keeps VMs off a node as long as any other is available. */
const EXCLUDED_NODE_PENALTY = 1e6

/**
 * Creates a scratch copy of the fleet on which a search can place and unplace VM requests, which it
 * addresses by index. All requests start unplaced. If given, `within` has 1 for the nodes that may
 * run the VMs.
 */
export function createBatchWorkspace(
  original: Fleet,
  initialRequests: readonly VmRequest[],
  { weights, within }: BatchWorkspaceOptions = {},
): BatchWorkspace {
  const fleet = original.clone()
  const chooser: Chooser = createChooser(fleet, weights)
  const requests: VmRequest[] = []
  const choices: (PlacementChoice | null)[] = []
  const penalizedByPreference = new Map<Float64Array | undefined, Float64Array>()
  let count = 0

  /**
   * Renames a request's VM and volumes after its index, so that they cannot replace other entries
   * of the fleet: no real name starts with "/". Also applies the workspace's node penalties.
   */
  function toWorkspaceRequest(request: VmRequest, index: number): VmRequest {
    const name = `/${index}`
    const volumes = request.volumes.map((volume, position) => ({
      ...volume,
      name: `${name}/${position}`,
    }))

    return { ...request, name, volumes, preference: preferenceOf(request) }
  }

  /**
   * The request's score for each node, with a large penalty on the nodes outside `within`. Unlike a
   * filter, a penalty leaves those nodes available for failover. Results are reused, because the
   * chooser caches costs by array identity.
   */
  function preferenceOf({ preference }: VmRequest): Float64Array | undefined {
    if (!within) return preference

    let penalized = penalizedByPreference.get(preference)
    penalized ??= Float64Array.from(
      within,
      (allowed, node) => (preference?.[node] ?? 0) - (allowed ? 0 : EXCLUDED_NODE_PENALTY),
    )
    penalizedByPreference.set(preference, penalized)
    return penalized
  }

  function put(index: number, choice: PlacementChoice): void {
    applyChoice(fleet, requests[index]!, choice)
    choices[index] = choice
    count++
  }

  function add(request: VmRequest): number {
    const index = requests.length
    requests.push(toWorkspaceRequest(request, index))
    choices.push(null)
    return index
  }

  for (const request of initialRequests) add(request)
  return {
    fleet,
    requests,
    choices,
    get count() {
      return count
    },
    add,
    put,
    place(index, nodeBias) {
      const choice = chooser.choose(withNodeBias(requests[index]!, nodeBias))
      if (!choice) return false

      // Nodes outside `within` are only penalized, so the chooser picks one if no other fits.
      if (within?.[choice.node] === 0) return false

      put(index, choice)
      return true
    },
    unplace(index) {
      const { name, volumes } = requests[index]!
      fleet.removeVm(name)
      for (const volume of volumes) fleet.removeVolume(volume.name)
      choices[index] = null
      count--
    },
  }
}

/** Adds a per-node bias to the node preferences of a VM and of each of its new volumes. */
function withNodeBias(request: VmRequest, nodeBias: Float64Array | undefined): VmRequest {
  if (!nodeBias) return request

  const addBias = (preference: Float64Array | undefined) =>
    preference ? nodeBias.map((value, node) => value + preference[node]!) : nodeBias

  const volumes = request.volumes.map((volume) => ({
    ...volume,
    preference: addBias(volume.preference),
  }))

  return { ...request, volumes, preference: addBias(request.preference) }
}
