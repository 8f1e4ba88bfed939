/** The tenants page: the tenant tree with quotas and usage. */
import type { Address } from '../address.ts'
import { ListedPage } from './listed/index.ts'
import { TENANTS } from './tenant/index.ts'

export function Tenants(address: Address) {
  return <ListedPage of={TENANTS} {...address} />
}
