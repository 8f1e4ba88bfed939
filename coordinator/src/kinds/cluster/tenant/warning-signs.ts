/** What about a tenant needs attention, for the cluster's status and a request's effects. */
import type { Tenant } from '@keelson/shared/model'
import { type StateView, totalOwnUsage } from '../../../state/index.ts'
import { formatQuotaAmount, quotaKeyLabel } from './quota.ts'

/** Part of a quota from which on its tenant should ask for more. */
const NEARLY = 0.9

/** How much of one quota is used. */
export interface QuotaUsage {
  readonly key: string
  readonly used: number
  readonly quota: number
}

/** The quotas that the tenant has nearly used, or more. */
export function highUsages({ tenancy }: StateView, tenant: string): readonly QuotaUsage[] {
  const standing = tenancy.standing(tenant)
  const own = totalOwnUsage(standing)

  return [...standing.quota].flatMap(([key, quota]) => {
    const used = (own.get(key) ?? 0) + (standing.children.get(key) ?? 0)
    return used > 0 && used >= quota * NEARLY ? { key, used, quota } : []
  })
}

/** Completes "Tenant shop … its quota". */
export function verdictOnUsages(usages: readonly QuotaUsage[]): string {
  if (usages.some(({ quota, used }) => used > quota)) return 'is over'
  return usages.some(({ quota, used }) => used === quota) ? 'has used up' : 'has nearly used'
}

export function describeUsage({ key, quota, used }: QuotaUsage): string {
  return `${quotaKeyLabel(key)}: ${formatQuotaAmount(key, used)} of ${formatQuotaAmount(key, quota)}`
}

/** A class that is created under such a name would be open to the tenant at once. */
export function missingClasses(state: StateView, { spec }: Tenant): readonly string[] {
  return spec.allowedStorageClasses.filter((name) => !state.classes.has(name))
}
