/** The page that lists databases and other managed apps, which are stored in Kubernetes. */
import type { HashRoute } from '../route.ts'
import { APPS } from './app/index.ts'
import { ResourceListPage } from './resource-list/index.ts'

export function Apps(address: HashRoute) {
  return <ResourceListPage of={APPS} {...address} />
}
