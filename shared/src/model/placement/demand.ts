/** What decides where a volume or a machine can live: the words of `placement_demand.proto`. */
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
