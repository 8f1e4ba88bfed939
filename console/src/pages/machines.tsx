/** The list of VMs, or the page of one. */
import type { Address } from '../address.ts'
import { lazy } from '../parts/index.ts'
import { ListedPage } from './listed/index.ts'
import { loadVmPage, MACHINES } from './machine/index.ts'

const VmPage = lazy(loadVmPage)

export function Machines(address: Address) {
  const [, name] = address.path
  return name ? <VmPage name={name} /> : <ListedPage of={MACHINES} {...address} />
}
