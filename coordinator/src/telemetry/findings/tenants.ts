/** Reports tenants that have nearly used up a quota or exceed it, and others with a mistake. */

import {
  describeImplicitTenant,
  formatQuotaAmount,
  implicitTenants,
  quotaKeyLabel,
} from '../../kinds/index.ts'
import { type StateView, totalOwnUsage } from '../../state/index.ts'
import type { FindingGroup } from './finding-group.ts'

/** Part of a quota from which on its tenant should ask for more. */
const NEARLY = 0.9

interface Usage {
  readonly key: string
  readonly used: number
  readonly quota: number
}

export function tenantFindings(state: StateView): readonly FindingGroup[] {
  return [...quotaFindings(state), implicitTenantFinding(state), missingClassFinding(state)]
}

/** A class that is created under such a name would be open to the tenant at once. */
function missingClassFinding(state: StateView): FindingGroup {
  return {
    reason: 'AllowedClassMissing',
    urgency: 'Soon',
    one: 'Tenant {} is allowed a storage class that does not exist',
    many: '{} tenants are allowed storage classes that do not exist',
    command: 'keelson tenant show {}',
    commandOfMany: 'keelson tenant list',
    cases: [...state.table('tenant').values()].flatMap(({ meta, spec }) => {
      const missing = spec.allowedStorageClasses.filter((name) => !state.classes.has(name))
      return missing.length > 0
        ? { subject: `tenant/${meta.name}`, message: missing.join(', ') }
        : []
    }),
  }
}

function implicitTenantFinding(state: StateView): FindingGroup {
  return {
    reason: 'ImplicitTenant',
    urgency: 'Soon',
    one: 'Nobody created tenant {}: confirm it if it is meant, or delete it',
    many: 'Nobody created {} tenants: confirm those that are meant, and delete the others',
    command: 'keelson tenant confirm {}',
    cases: implicitTenants(state).map((name) => ({
      subject: `tenant/${name}`,
      message: describeImplicitTenant(state, name),
    })),
  }
}

/** Tenants that have nearly used a quota, or more. */
function quotaFindings(state: StateView): readonly FindingGroup[] {
  const cases = state
    .table('tenant')
    .sortedIds()
    .flatMap((tenant) => {
      const usages = highUsages(state, tenant)
      if (usages.length === 0) return []
      return { subject: `tenant/${tenant}`, message: usages.map(describeUsage).join(', '), usages }
    })

  const all = cases.flatMap(({ usages }) => usages)

  return [
    {
      reason: 'QuotaNearlyUsed',
      urgency: 'Soon',
      one: `Tenant {} ${verdictOn(all)} its quota`,
      many: `{} tenants are ${all.some(isExceeded) ? 'near or over' : 'near or at'} their quotas`,
      command: 'keelson tenant show {}',
      commandOfMany: 'keelson tenant list',
      cases,
    },
  ]
}

function highUsages({ tenancy }: StateView, tenant: string): readonly Usage[] {
  const standing = tenancy.standing(tenant)
  const own = totalOwnUsage(standing)

  return [...standing.quota].flatMap(([key, quota]) => {
    const used = (own.get(key) ?? 0) + (standing.children.get(key) ?? 0)
    return used > 0 && used >= quota * NEARLY ? { key, used, quota } : []
  })
}

function isExceeded({ quota, used }: Usage): boolean {
  return used > quota
}

function verdictOn(usages: readonly Usage[]): string {
  if (usages.some(isExceeded)) return 'is over'
  return usages.some(({ quota, used }) => used === quota) ? 'has used up' : 'has nearly used'
}

function describeUsage({ key, quota, used }: Usage): string {
  return `${quotaKeyLabel(key)}: ${formatQuotaAmount(key, used)} of ${formatQuotaAmount(key, quota)}`
}
