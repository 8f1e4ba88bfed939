/** The networks page: the list, and the details of the selected network. */
import type { HashRoute } from '../../address.ts'
import { ResourceListPage } from '../listed/index.ts'
import { NETWORKS } from '../network/index.ts'

export function Networks(address: HashRoute) {
  return <ResourceListPage of={NETWORKS} {...address} />
}
