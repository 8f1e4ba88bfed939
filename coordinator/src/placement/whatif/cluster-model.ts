/** The immutable cluster model on which what-if simulations run. */
import type { Flavor, Guarantee, PlacementPolicy, PlacementReport } from '@keelson/shared/model'
import type { Fleet, PlacementChoice, VmRequest, VolumeRequest } from '../fleet/index.ts'
import type { PlacedRules } from '../guarantee/index.ts'

/** A VM or volume of a flavor, compiled for placement. */
export type CompiledFlavor = {
  /** False if the flavor's rules contradict each other. */
  readonly possible: boolean
  /** Explains a choice, or why there is none. `fleet` must have the same rows as the model's. */
  report(fleet: Fleet, choice: PlacementChoice | null): PlacementReport
} & (
  | { readonly type: 'Machine'; readonly request: VmRequest }
  | { readonly type: 'Volume'; readonly request: VolumeRequest; readonly seed: number }
)

/** A change to nodes or policies, which requires a new model. */
export type ClusterModelChange =
  | {
      readonly type: 'AddNodes'
      /** Must differ from the names of existing nodes. */
      readonly names: readonly string[]
      readonly profile: string
      readonly labels: Readonly<Record<string, string>>
    }
  | { readonly type: 'ReturnNode'; readonly node: string }
  | { readonly type: 'SetPolicy'; readonly policy: PlacementPolicy }

/** A cluster at one point in time. A change produces a new model. */
export interface ClusterModel {
  /** The current placements; offline nodes still have their capacity. */
  readonly fleet: Fleet
  readonly rules: PlacedRules
  readonly guarantees: readonly Guarantee[]
  /** Compiles a VM or volume of the flavor with the given name. Raises if the flavor is invalid. */
  compile(flavor: Flavor, name: string): CompiledFlavor
  /** The changed model. Raises INVALID_ARGUMENT for an unknown profile, NOT_FOUND for a node. */
  change(change: ClusterModelChange): ClusterModel
}
