/** The list of VMs, or the page of one. */
import type { HashRoute } from '../address.ts'
import { lazy } from '../parts/index.ts'
import { ResourceListPage } from './listed/index.ts'
import { loadVmPage, VMS } from './machine/index.ts'

const VmPage = lazy(loadVmPage)

export function Vms(address: HashRoute) {
  const [, name] = address.path
  return name ? <VmPage name={name} /> : <ResourceListPage of={VMS} {...address} />
}
