/** The volumes page: the list, and the details of the selected volume. */
import type { HashRoute } from '../route.ts'
import { ResourceListPage } from './resource-list/index.ts'
import { VOLUMES } from './volume/index.ts'

export function Volumes(address: HashRoute) {
  return <ResourceListPage of={VOLUMES} {...address} />
}
