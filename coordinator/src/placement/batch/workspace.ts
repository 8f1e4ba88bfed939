/**
 * A scratch copy of the scheduler's capacity model (the fleet), on which the batch search tries and
 * undoes placements.
 */
import { applyChoice, type Chooser, type ChooseWeights, createChooser } from '../choose/index.ts'
import type { Fleet, PlacementChoice, VmRequest } from '../fleet/index.ts'

/** Requests that are placed on a fleet of their own, and taken off it again. */
export interface BatchWorkspace {
  /** The fleet with everything placed so far. */
  readonly fleet: Fleet
  readonly requests: readonly VmRequest[]
  /** Where each request is, null if nowhere. */
  readonly choices: readonly (PlacementChoice | null)[]
  /** Requests that have a place. */
  readonly count: number
  /** Adds a request without a place; its index. */
  add(request: VmRequest): number
  /**
   * Places an unplaced request. `taste` biases this choice for or against nodes, on top of the
   * request's preferences.
   */
  place(index: number, taste?: Float64Array): boolean
  /** Puts a request where it is known to fit. */
  put(index: number, choice: PlacementChoice): void
  take(index: number): void
}

/** How a workspace chooses placements. */
export interface BatchWorkspaceOptions {
  readonly weights?: ChooseWeights | undefined
  /** 1 for nodes that VMs may run on; failover capacity may also be reserved on others. */
  readonly within?: Uint8Array | undefined
}

/** Keeps VMs off a node as long as any other is available. */
const REPELLENT = 1e6

/** Creates a workspace on a clone of the fleet. */
export function createBatchWorkspace(
  original: Fleet,
  wanted: readonly VmRequest[],
  { weights, within }: BatchWorkspaceOptions = {},
): BatchWorkspace {
  const fleet = original.clone()
  const chooser: Chooser = createChooser(fleet, weights)
  const requests: VmRequest[] = []
  const choices: (PlacementChoice | null)[] = []
  const preferences = new Map<Float64Array | undefined, Float64Array>()
  let count = 0

  /** These names cannot collide with the fleet's: none of those has this form. */
  function renamed(request: VmRequest, index: number): VmRequest {
    const name = `/${index}`
    const volumes = request.volumes.map((volume, row) => ({ ...volume, name: `${name}/${row}` }))
    return { ...request, name, volumes, preference: preferenceOf(request) }
  }

  function preferenceOf({ preference }: VmRequest): Float64Array | undefined {
    if (!within) return preference

    let known = preferences.get(preference)
    known ??= Float64Array.from(
      within,
      (allowed, node) => (preference?.[node] ?? 0) - (allowed ? 0 : REPELLENT),
    )
    preferences.set(preference, known)
    return known
  }

  function put(index: number, choice: PlacementChoice): void {
    applyChoice(fleet, requests[index]!, choice)
    choices[index] = choice
    count++
  }

  function add(request: VmRequest): number {
    const index = requests.length
    requests.push(renamed(request, index))
    choices.push(null)
    return index
  }

  for (const request of wanted) add(request)
  return {
    fleet,
    requests,
    choices,
    get count() {
      return count
    },
    add,
    put,
    place(index, taste) {
      const choice = chooser.choose(tasted(requests[index]!, taste))
      if (!choice || within?.[choice.node] === 0) return false

      put(index, choice)
      return true
    },
    take(index) {
      const { name, volumes } = requests[index]!
      fleet.removeVm(name)
      for (const volume of volumes) fleet.removeVolume(volume.name)
      choices[index] = null
      count--
    },
  }
}

function tasted(request: VmRequest, taste: Float64Array | undefined): VmRequest {
  if (!taste) return request

  const add = (preference: Float64Array | undefined) =>
    preference ? taste.map((value, node) => value + preference[node]!) : taste

  const volumes = request.volumes.map((volume) => ({
    ...volume,
    preference: add(volume.preference),
  }))

  return { ...request, volumes, preference: add(request.preference) }
}
