/** The tenants page: the tenant tree with quotas and usage. */
import type { HashRoute } from '../route.ts'
import { ResourceListPage } from './resource-list/index.ts'
import { TENANTS } from './tenant/index.ts'

export function Tenants(address: HashRoute) {
  return <ResourceListPage of={TENANTS} {...address} />
}
