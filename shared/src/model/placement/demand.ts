/** Defaults for the placement rules of VMs and volumes, which `placement_demand.proto` defines. */
import type { PlacementRules } from '../../gen/model/index.ts'

/** Rules that bind to nothing. */
export const NO_RULES: PlacementRules = {
  nodeSelector: '',
  nodes: [],
  excludedNodes: [],
  tolerations: [],
  affinities: [],
  groups: [],
  pinned: false,
}
