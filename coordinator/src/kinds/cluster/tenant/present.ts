/** Adds usage totals to a tenant for API responses. They are computed when read, never stored. */
import {
  type Condition,
  type IsolationLevel,
  type Tenant,
  type TenantResources,
  type TenantStatus,
  type TenantSuspension,
  tenantAncestry,
} from '@keelson/shared/model'
import {
  type Amounts,
  addAmounts,
  amountsOf,
  amountsToResources,
  deletingTenantOf,
  type StateView,
  suspensionOf,
  totalOwnUsage,
  unusedNamespaceGrant,
} from '../../../state/index.ts'
import { formatQuotaAmount, limitedQuotaKeys, nearestQuota, quotaKeyLabel } from './quota.ts'
import { shownAmounts } from './quota-names.ts'

/** All zero: no usage, or no limit. */
export const NO_AMOUNTS: TenantResources = { classStorageBytes: {}, devices: {}, extended: {} }

/** A tenant's status as it is stored, with placeholders for the derived fields. */
export function withoutUsageTotals(): TenantStatus {
  return {
    phase: 'Active',
    conditions: [],
    ancestors: [],
    isolationLevel: 'Network',
    childCount: 0,
    used: NO_AMOUNTS,
    usedInTree: NO_AMOUNTS,
    reservedForChildren: NO_AMOUNTS,
    available: NO_AMOUNTS,
  }
}

/** The tenant with its usage totals and the other derived status fields. */
export function withUsageTotals(tenant: Tenant, state: StateView): Tenant {
  const { name } = tenant.meta
  const children = state.tenancy.childrenOf(name)
  const childQuotas = new Map<string, number>()
  for (const child of children) addAmounts(childQuotas, state.tenancy.standing(child).quota, 1)

  const used = totalOwnUsage(state.tenancy.standing(name))
  const usedInTree = new Map(used)
  addDescendantUsage(state, name, usedInTree)

  const suspension = effectiveSuspension(tenant, state)
  const isDeleting =
    tenant.meta.deletionRequestedAt !== undefined ||
    deletingTenantOf(state, tenant.spec.parent) !== undefined

  const status: TenantStatus = {
    ...tenant.status,
    ...(suspension && { suspension }),
    phase: isDeleting ? 'Deleting' : 'Active',
    conditions: conditionsOf(tenant, state),
    // From the root down to the parent.
    ancestors: tenantAncestry(name).slice(1).reverse(),
    used: amountsToResources(shownAmounts(used)),
    usedInTree: amountsToResources(shownAmounts(usedInTree)),
    reservedForChildren: amountsToResources(shownAmounts(childQuotas)),
    available: amountsToResources(shownAmounts(availableTo(state, name))),
    isolationLevel: effectiveIsolation(state, name),
    childCount: children.size,
  }

  return { ...tenant, status }
}

/**
 * The tenant's own suspension, or else the suspension that it inherits from an ancestor. If an
 * ancestor's suspension stops VMs, the result does too.
 */
function effectiveSuspension(
  { spec, status }: Tenant,
  state: StateView,
): TenantSuspension | undefined {
  // Only the ancestors are read from the state: in a dry run, the tenant's own record is not
  // stored.
  const inherited = suspensionOf(state, spec.parent)
  const nearest = status.suspension ?? inherited
  return nearest && inherited?.stopVms ? { ...nearest, stopVms: true } : nearest
}

/** Adds the usage of all the tenant's descendants to `sum`, in place. */
function addDescendantUsage(state: StateView, name: string, sum: Map<string, number>): void {
  for (const child of state.tenancy.childrenOf(name)) {
    addAmounts(sum, totalOwnUsage(state.tenancy.standing(child)), 1)
    addDescendantUsage(state, child, sum)
  }
}

/** The amount that a tenant can still use of each resource that a quota limits. */
function availableTo(state: StateView, name: string): Amounts {
  const available = new Map<string, number>()
  for (const key of limitedQuotaKeys(state, name)) {
    const { left = 0 } = nearestQuota(state, name, key) ?? {}

    // Quota that is set aside for the tenant's own Kubernetes namespace is not part of `left`, but
    // the tenant can still use the part of it that is unused.
    available.set(key, Math.max(0, left + unusedNamespaceGrant(state.tenancy.standing(name), key)))
  }

  return available
}

/** The tenant's isolation level, or else the level of the nearest ancestor that sets one. */
export function effectiveIsolation(state: StateView, name: string): IsolationLevel {
  for (const tenant of tenantAncestry(name)) {
    const level = state.table('tenant').get(tenant)?.spec.isolationLevel
    if (level !== undefined) return level
  }

  return 'Network'
}

/**
 * A tenant's status conditions: Ready, which is always true, and WithinQuota, which lists the
 * resources whose usage exceeds the tenant's quota.
 */
function conditionsOf({ meta, spec }: Tenant, state: StateView): readonly Condition[] {
  const excesses = [...amountsOf(spec.quota)].flatMap(([key, quota]) => {
    const usage = state.tenancy.load(meta.name, key)
    const surplus = usage - quota
    return surplus > 0 ? `${formatQuotaAmount(key, surplus)} of ${quotaKeyLabel(key)}` : []
  })

  const lastTransitionAt = meta.createdAt
  const isWithinQuota = excesses.length === 0
  return [
    { type: 'Ready', status: 'True', reason: 'InUse', message: '', lastTransitionAt },
    {
      type: 'WithinQuota',
      status: isWithinQuota ? 'True' : 'False',
      reason: isWithinQuota ? 'Fits' : 'QuotaLowered',
      message: isWithinQuota
        ? ''
        : `over quota by ${excesses.join(', ')}: new resources are blocked`,
      lastTransitionAt,
    },
  ]
}
