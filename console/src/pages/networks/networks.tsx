/** The networks page: the list, and the details of the selected network. */
import type { Address } from '../../address.ts'
import { ListedPage } from '../listed/index.ts'
import { NETWORKS } from '../network/index.ts'

export function Networks(address: Address) {
  return <ListedPage of={NETWORKS} {...address} />
}
