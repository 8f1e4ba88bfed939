/** The tenants page: the tenant tree with quotas and usage. */
import type { HashRoute } from '../address.ts'
import { ResourceListPage } from './listed/index.ts'
import { TENANTS } from './tenant/index.ts'

export function Tenants(address: HashRoute) {
  return <ResourceListPage of={TENANTS} {...address} />
}
