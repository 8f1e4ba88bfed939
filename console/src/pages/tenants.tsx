/** Tenants as a tree, with what they may use and do use. */
import type { Address } from '../address.ts'
import { ListedPage } from './listed/index.ts'
import { TENANTS } from './tenant/index.ts'

export function Tenants(address: Address) {
  return <ListedPage of={TENANTS} {...address} />
}
