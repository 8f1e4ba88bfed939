/** Detects placement rules that constrain workloads placed later. */
import type { PlacementRules } from '@keelson/shared/model'

/** Whether rules bind what comes later: it may have to keep apart, or to state the same rule. */
export function constrainsOthers({ affinities, groups }: PlacementRules): boolean {
  const repels = affinities.some(
    ({ relation, strength }) => relation === 'Apart' && strength === 'Required',
  )

  return repels || groups.length > 0
}
