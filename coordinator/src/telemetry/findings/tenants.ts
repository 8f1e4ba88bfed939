/** Reports tenants that have nearly used up a quota. */

import { type StateView, totalOwnUsage } from '../../state/index.ts'
import type { FindingGroup } from './finding-group.ts'

/** Part of a quota from which on its tenant should ask for more. */
const NEARLY = 0.9

/** Tenants that have nearly used a quota. */
export function tenantFindings({ table, tenancy }: StateView): readonly FindingGroup[] {
  const cases = table('tenant')
    .sortedIds()
    .flatMap((tenant) => {
      const standing = tenancy.standing(tenant)
      const full = [...standing.quota].flatMap(([resource, quota]) => {
        const used =
          (totalOwnUsage(standing).get(resource) ?? 0) + (standing.children.get(resource) ?? 0)
        return quota > 0 && used >= quota * NEARLY
          ? [`${Math.floor((100 * used) / quota)} % of ${resource}`]
          : []
      })
      return full.length > 0 ? [{ subject: `tenant/${tenant}`, message: full.join(', ') }] : []
    })
  return [
    {
      reason: 'QuotaNearlyUsed',
      urgency: 'Soon',
      one: 'Tenant {} has nearly used its quota',
      many: '{} tenants have nearly used their quotas',
      command: 'keelson tenant show {}',
      commandOfMany: 'keelson tenant list',
      cases,
    },
  ]
}
