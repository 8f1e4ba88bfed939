/** The immutable cluster model on which what-if simulations run. */
import type { Flavor, Guarantee, PlacementPolicy, PlacementReport } from '@keelson/shared/model'
import type { Fleet, PlacementChoice, VmRequest, VolumeRequest } from '../fleet/index.ts'
import type { PlacedRules } from '../guarantee/index.ts'

/** One thing of a flavor, ready to be placed. */
export type CompiledFlavor = {
  /** Whether its own rules let it be anywhere at all. */
  readonly possible: boolean
  /** What the rules and the numbers say of a fleet with rows as the world's. */
  report(fleet: Fleet, choice: PlacementChoice | null): PlacementReport
} & (
  | { readonly type: 'Machine'; readonly request: VmRequest }
  | { readonly type: 'Volume'; readonly request: VolumeRequest; readonly seed: number }
)

/** What changes the cluster in more than numbers. */
export type ClusterModelChange =
  | {
      readonly type: 'AddNodes'
      /** Names that no node has. */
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
  /** One thing of a flavor under this name; raises what is wrong with it. */
  compile(flavor: Flavor, name: string): CompiledFlavor
  /** The world after a change; raises INVALID_ARGUMENT and NOT_FOUND for what is not known. */
  change(change: ClusterModelChange): ClusterModel
}
