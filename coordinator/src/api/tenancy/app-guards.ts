/** Restricts app requests to the namespaces of a tenant and its descendants. */
import type { GetAppRequest } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { isWithin, namespaceOfTenant, tenantOfNamespace } from '@keelson/shared/model'
import { requireFound } from '../../kinds/index.ts'
import type { RequestGuard, TenantScope } from './scope.ts'

type Named = Pick<GetAppRequest, 'name' | 'namespace'>

/** Defaults to the tenant's own. */
function placed<Request extends Named>(request: Request, { tenant }: TenantScope): Request {
  return { ...request, namespace: request.namespace || namespaceOfTenant(tenant) }
}

const isOwn = (namespace: string, tenant: string) => isWithin(tenantOfNamespace(namespace), tenant)

/** For requests about an existing app. */
export const guardExistingApp: RequestGuard<Named> = (request, reach) => {
  const own = placed(request, reach)
  requireFound(isOwn(own.namespace, reach.tenant) || undefined, 'app', request.name)
  return own
}

/** For requests that create or update an app. */
export const guardAppWrite: RequestGuard<Named> = (request, reach) => {
  const own = placed(request, reach)
  if (isOwn(own.namespace, reach.tenant)) return own
  throw new KeelsonError(
    'PERMISSION_DENIED',
    `namespace: a token of tenant "${reach.tenant}" can manage apps only for that tenant and its descendants`,
  )
}

/** A tenant's admin gets kubeconfigs for that tenant and its descendants. */
export const guardKubeconfig: RequestGuard<{ readonly tenant: string }> = (request, reach) => {
  requireFound(isWithin(request.tenant, reach.tenant) || undefined, 'tenant', request.tenant)
  return request
}
