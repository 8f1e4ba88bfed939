/** What a loss does, what is short, and whether a guarantee holds. */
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
