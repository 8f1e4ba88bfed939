/** Requests about apps, held to the namespaces of a tenant and of those below it. */
import type { GetAppRequest } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { isWithin, namespaceOfTenant, tenantOfNamespace } from '@keelson/shared/model'
import { found } from '../../kinds/index.ts'
import type { Hold, Reach } from './reach.ts'

type Named = Pick<GetAppRequest, 'name' | 'namespace'>

/** Unless told it is the tenant's own. */
function placed<Request extends Named>(request: Request, { tenant }: Reach): Request {
  return { ...request, namespace: request.namespace || namespaceOfTenant(tenant) }
}

const isOwn = (namespace: string, tenant: string) => isWithin(tenantOfNamespace(namespace), tenant)

/** An app that exists. */
export const ownApp: Hold<Named> = (request, reach) => {
  const own = placed(request, reach)
  found(isOwn(own.namespace, reach.tenant) || undefined, 'app', request.name)
  return own
}

/** An app to order or to change. */
export const newApp: Hold<Named> = (request, reach) => {
  const own = placed(request, reach)
  if (isOwn(own.namespace, reach.tenant)) return own
  throw new KeelsonError(
    'PERMISSION_DENIED',
    `namespace: a token of tenant "${reach.tenant}" can manage apps only for that tenant and its descendants`,
  )
}
