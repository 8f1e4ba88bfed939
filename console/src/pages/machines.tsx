/** Machines, and where the chosen one runs. */
import type { Address } from '../address.ts'
import { ListedPage } from './listed/index.ts'
import { MACHINES } from './machine/index.ts'
import type { Page } from './page.ts'

export const machines: Page = {
  name: 'machines',
  title: 'VMs',
  key: 'm',
  view: Machines,
  needs: 'ListVirtualMachines',
  icon: 'M2 3h12v8H2zM6 14h4M8 11v3',
}

function Machines(address: Address) {
  return <ListedPage of={MACHINES} {...address} />
}
