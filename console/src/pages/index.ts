/** The pages there are: a page is a function of its address. */
import { apps } from './apps.tsx'
import { capacity } from './capacity.tsx'
import { fabric } from './fabric.tsx'
import { host } from './host.tsx'
import { kubernetes } from './kubernetes.tsx'
import { machines } from './machines.tsx'
import { networks } from './networks.tsx'
import { overview } from './overview.tsx'
import type { Page } from './page.ts'
import { placement } from './placement.tsx'
import { plans } from './plans.tsx'
import { racks } from './racks.tsx'
import { tenants } from './tenants.tsx'
import { volumes } from './volumes.tsx'

export type { Page }

/** In the order of the navigation. */
export const PAGES: readonly Page[] = [
  overview,
  racks,
  fabric,
  host,
  volumes,
  machines,
  networks,
  apps,
  tenants,
  placement,
  capacity,
  plans,
  kubernetes,
]
