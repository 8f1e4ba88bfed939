/** Databases and other managed apps, which live in Kubernetes. */
import type { Address } from '../address.ts'
import { APPS } from './app/index.ts'
import { ListedPage } from './listed/index.ts'
import type { Page } from './page.ts'

export const apps: Page = {
  name: 'apps',
  title: 'Apps',
  key: 'a',
  view: Apps,
  needs: 'ListApps',
  icon: 'M2.5 2.5h4.5v4.5H2.5zM9 2.5h4.5v4.5H9zM2.5 9h4.5v4.5H2.5zM11.25 9v4.5M9 11.25h4.5',
}

function Apps(address: Address) {
  return <ListedPage of={APPS} {...address} />
}
