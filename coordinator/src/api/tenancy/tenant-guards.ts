/** Restricts requests about tenants to the caller's subtree. */

import type { CreateTenantRequest, ListTenantUsageRequest } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { isWithin } from '@keelson/shared/model'
import { requireFound } from '../../kinds/index.ts'
import type { RequestGuard } from './scope.ts'

/** The name of a new tenant must place it below the caller's. */
export const guardNewTenant: RequestGuard<CreateTenantRequest> = (request, { tenant }) => {
  const { name } = request
  if (name !== tenant && isWithin(name, tenant)) return request
  throw new KeelsonError(
    'PERMISSION_DENIED',
    `a token of tenant "${tenant}" can only create descendants, and "${name}" is not one`,
    { details: [`use a name such as "${tenant}-test"`] },
  )
}

/** Allows only descendants, because a tenant may not change its own limits. */
export const guardDescendantTenant: RequestGuard<{ readonly name: string }> = (
  request,
  { tenant },
) => {
  const { name } = request
  requireFound(isWithin(name, tenant) || undefined, 'tenant', name)
  if (name !== tenant) return request
  throw new KeelsonError(
    'PERMISSION_DENIED',
    `a token of tenant "${tenant}" can change its descendants, but not the tenant itself`,
    { details: ['use a token of the parent tenant'] },
  )
}

/** Allows the usage of the caller's tenant or a descendant. */
export const guardUsageQuery: RequestGuard<ListTenantUsageRequest> = (request, reach) => {
  const tenant = request.tenant || reach.tenant
  requireFound(isWithin(tenant, reach.tenant) || undefined, 'tenant', tenant)

  // Earlier days are the bills of a deleted tenant that had the same name.
  const createdAt = reach.whole.table('tenant').get(reach.tenant)?.meta.createdAt ?? 0
  const firstDay = new Date(createdAt).toISOString().slice(0, 10)
  const isEarlier = request.fromDay === '' || Date.parse(request.fromDay) < Date.parse(firstDay)
  return { ...request, tenant, fromDay: isEarlier ? firstDay : request.fromDay }
}
