/** Detects placement rules that constrain workloads placed later. */
import type { PlacementRules } from '@keelson/shared/model'

/**
 * Whether the rules constrain workloads that are placed later. Those must respect a required
 * anti-affinity, and must state the same rule if they join one of the placement groups.
 */
export function constrainsOthers({ affinities, groups }: PlacementRules): boolean {
  const hasRequiredAntiAffinity = affinities.some(
    ({ relation, strength }) => relation === 'Apart' && strength === 'Required',
  )

  return hasRequiredAntiAffinity || groups.length > 0
}
