/** The list of VMs, or the page of one. */

import { lazy } from '../components/index.ts'
import type { HashRoute } from '../route.ts'
import { ResourceListPage } from './resource-list/index.ts'
import { loadVmPage, VMS } from './vm/index.ts'

const VmPage = lazy(loadVmPage)

export function Vms(address: HashRoute) {
  const [, name] = address.path
  return name ? <VmPage name={name} /> : <ResourceListPage of={VMS} {...address} />
}
