/** Databases and other managed apps, which live in Kubernetes. */
import type { HashRoute } from '../route.ts'
import { APPS } from './app/index.ts'
import { ResourceListPage } from './resource-list/index.ts'

export function Apps(address: HashRoute) {
  return <ResourceListPage of={APPS} {...address} />
}
