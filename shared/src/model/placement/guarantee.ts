/** The kinds of impact that a failure can have on a workload, by severity. */
import type { ImpactKind } from '../../gen/model/index.ts'

/** Every kind, from the most harmless to the worst. */
export const IMPACT_KINDS: readonly ImpactKind[] = [
  'Restarts',
  'RedundancyReduced',
  'RedundancyLost',
  'Stops',
  'Unavailable',
  'DataLost',
]
