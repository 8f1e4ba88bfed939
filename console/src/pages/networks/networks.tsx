/** The networks page: the list, and the details of the selected network. */
import type { HashRoute } from '../../route.ts'
import { NETWORKS } from '../network/index.ts'
import { ResourceListPage } from '../resource-list/index.ts'

export function Networks(address: HashRoute) {
  return <ResourceListPage of={NETWORKS} {...address} />
}
