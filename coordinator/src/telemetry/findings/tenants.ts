/** Reports tenants that have nearly used up a quota or exceed it, and others with a mistake. */

import {
  describeImplicitTenant,
  describeUsage,
  highUsages,
  implicitTenants,
  missingClasses,
  verdictOnUsages,
} from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import type { FindingGroup } from './finding-group.ts'

export function tenantFindings(state: StateView): readonly FindingGroup[] {
  return [...quotaFindings(state), implicitTenantFinding(state), missingClassFinding(state)]
}

function missingClassFinding(state: StateView): FindingGroup {
  return {
    reason: 'AllowedClassMissing',
    urgency: 'Soon',
    one: 'Tenant {} is allowed a storage class that does not exist',
    many: '{} tenants are allowed storage classes that do not exist',
    command: 'keelson tenant show {}',
    commandOfMany: 'keelson tenant list',
    cases: [...state.table('tenant').values()].flatMap((tenant) => {
      const missing = missingClasses(state, tenant)
      return missing.length > 0
        ? { subject: `tenant/${tenant.meta.name}`, message: missing.join(', ') }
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
      one: `Tenant {} ${verdictOnUsages(all)} its quota`,
      many: `{} tenants are ${all.some(({ quota, used }) => used > quota) ? 'near or over' : 'near or at'} their quotas`,
      command: 'keelson tenant show {}',
      commandOfMany: 'keelson tenant list',
      cases,
    },
  ]
}
