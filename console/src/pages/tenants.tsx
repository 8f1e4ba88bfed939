/** Tenants as a tree, with what they may use and do use. */
import type { Address } from '../address.ts'
import { ListedPage } from './listed/index.ts'
import type { Page } from './page.ts'
import { TENANTS } from './tenant/index.ts'

export const tenants: Page = {
  name: 'tenants',
  title: 'Tenants',
  key: 'n',
  view: Tenants,
  needs: 'ListTenants',
  icon: 'M8 2v4M8 6H3v3M8 6h5v3M1.5 9h3v4h-3zM11.5 9h3v4h-3zM6.5 9h3v4h-3zM8 6v3',
}

function Tenants(address: Address) {
  return <ListedPage of={TENANTS} {...address} />
}
