/** Volumes, and what the chosen one consists of. */
import type { Address } from '../address.ts'
import { ListedPage } from './listed/index.ts'
import type { Page } from './page.ts'
import { VOLUMES } from './volume/index.ts'

export const volumes: Page = {
  name: 'volumes',
  title: 'Volumes',
  key: 'v',
  view: Volumes,
  needs: 'ListVolumes',
  icon: 'M3 4.2C3 1.8 13 1.8 13 4.2v7.6c0 2.4-10 2.4-10 0zM3 4.2c0 2.4 10 2.4 10 0M3 8c0 2.4 10 2.4 10 0',
}

function Volumes(address: Address) {
  return <ListedPage of={VOLUMES} {...address} />
}
