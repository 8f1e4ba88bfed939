/** Networks, and who is plugged into the chosen one. */
import type { Address } from '../address.ts'
import { ListedPage } from './listed/index.ts'
import { NETWORKS } from './network/index.ts'
import type { Page } from './page.ts'

export const networks: Page = {
  name: 'networks',
  title: 'Networks',
  key: 'w',
  view: Networks,
  needs: 'ListNetworks',
  icon: 'M5.5 2h5v4h-5zM1.5 10.5h4v3.5h-4zM10.5 10.5h4v3.5h-4zM8 6v2.5M3.5 10.5v-2h9v2',
}

function Networks(address: Address) {
  return <ListedPage of={NETWORKS} {...address} />
}
