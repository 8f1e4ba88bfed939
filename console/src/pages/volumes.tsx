/** The volumes page: the list, and the details of the selected volume. */
import type { Address } from '../address.ts'
import { ListedPage } from './listed/index.ts'
import { VOLUMES } from './volume/index.ts'

export function Volumes(address: Address) {
  return <ListedPage of={VOLUMES} {...address} />
}
