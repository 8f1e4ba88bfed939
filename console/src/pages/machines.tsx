/** Machines, and where the chosen one runs. */
import type { Address } from '../address.ts'
import { ListedPage } from './listed/index.ts'
import { MACHINES } from './machine/index.ts'

export function Machines(address: Address) {
  return <ListedPage of={MACHINES} {...address} />
}
