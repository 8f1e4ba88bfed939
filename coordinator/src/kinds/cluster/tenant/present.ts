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

/** The status that is stored; what it lacks is derived. */
export function withoutUsageTotals(
  kept: Pick<TenantStatus, 'heldBack' | 'kubernetesGrant'> = {},
): TenantStatus {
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
    ...kept,
  }
}

/** The same with its sums. */
export function withUsageTotals(tenant: Tenant, state: StateView): Tenant {
  const { name } = tenant.meta
  const children = state.tenancy.childrenOf(name)
  const reserved = new Map<string, number>()
  for (const child of children) addAmounts(reserved, state.tenancy.standing(child).quota, 1)
  const used = totalOwnUsage(state.tenancy.standing(name))
  const tree = new Map(used)
  addBelow(state, name, tree)

  const suspension = effectiveSuspension(tenant, state)
  const isDeleting =
    tenant.meta.deletionRequestedAt !== undefined ||
    deletingTenantOf(state, tenant.spec.parent) !== undefined

  const status: TenantStatus = {
    ...tenant.status,
    ...(suspension && { suspension }),
    phase: isDeleting ? 'Deleting' : 'Active',
    conditions: conditionsOf(tenant, state),
    ancestors: tenantAncestry(name).slice(1).reverse(),
    used: amountsToResources(shownAmounts(used)),
    usedInTree: amountsToResources(shownAmounts(tree)),
    reservedForChildren: amountsToResources(shownAmounts(reserved)),
    available: amountsToResources(shownAmounts(availableTo(state, name))),
    isolationLevel: effectiveIsolation(state, name),
    childCount: children.size,
  }

  return { ...tenant, status }
}

/** The record of a dry run differs from the stored one, so only its ancestors are looked up. */
function effectiveSuspension(
  { spec, status }: Tenant,
  state: StateView,
): TenantSuspension | undefined {
  const inherited = suspensionOf(state, spec.parent)
  const nearest = status.suspension ?? inherited
  return nearest && inherited?.stopVms ? { ...nearest, stopVms: true } : nearest
}

function addBelow(state: StateView, name: string, sum: Map<string, number>): void {
  for (const child of state.tenancy.childrenOf(name)) {
    addAmounts(sum, totalOwnUsage(state.tenancy.standing(child)), 1)
    addBelow(state, child, sum)
  }
}

/** What is left under the quotas that bound a tenant, for each sort that has one. */
function availableTo(state: StateView, name: string): Amounts {
  const available = new Map<string, number>()
  for (const key of limitedQuotaKeys(state, name)) {
    const { left = 0 } = nearestQuota(state, name, key) ?? {}
    // What its own namespace was granted and does not use is still its own.
    available.set(key, Math.max(0, left + unusedNamespaceGrant(state.tenancy.standing(name), key)))
  }

  return available
}

/** The level in force: its own, or the nearest ancestor's that has one. */
export function effectiveIsolation(state: StateView, name: string): IsolationLevel {
  for (const at of tenantAncestry(name)) {
    const own = state.table('tenant').get(at)?.spec.isolationLevel
    if (own !== undefined) return own
  }

  return 'Network'
}

function conditionsOf({ meta, spec }: Tenant, state: StateView): readonly Condition[] {
  const over = [...amountsOf(spec.quota)].flatMap(([key, quota]) => {
    const surplus = state.tenancy.load(meta.name, key) - quota
    return surplus > 0 ? `${formatQuotaAmount(key, surplus)} of ${quotaKeyLabel(key)}` : []
  })

  const lastTransitionAt = meta.createdAt
  const isWithin = over.length === 0
  return [
    { type: 'Ready', status: 'True', reason: 'InUse', message: '', lastTransitionAt },
    {
      type: 'WithinQuota',
      status: isWithin ? 'True' : 'False',
      reason: isWithin ? 'Fits' : 'QuotaLowered',
      message: isWithin ? '' : `over quota by ${over.join(', ')}: new resources are blocked`,
      lastTransitionAt,
    },
  ]
}
