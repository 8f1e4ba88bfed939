/** The console's pages. All but the overview are loaded on first use. */
import { lazy } from './lazy.tsx'
import { Overview } from './overview.tsx'
import type { Page } from './page.ts'

export type { Page }

/** In the order of the navigation. */
export const PAGES: readonly Page[] = [
  {
    name: 'overview',
    title: 'Overview',
    key: 'o',
    view: Overview,
    needs: 'SummarizeNodes',
    icon: 'M2 8.5 8 3l6 5.5M4 7.5V13h8V7.5',
  },
  {
    name: 'racks',
    title: 'Racks',
    key: 'r',
    view: lazy(async () => (await import('./racks.tsx')).Racks),
    needs: 'SummarizeNodes',
    icon: 'M3 2h10v12H3zM3 6h10M3 10h10M5.5 4h0M5.5 8h0M5.5 12h0',
  },
  {
    name: 'fabric',
    title: 'Fabric',
    key: 'f',
    view: lazy(async () => (await import('./fabric.tsx')).FabricPage),
    needs: 'GetNodeHardware',
    icon: 'M2 2.5h12v3H2zM2 10.5h3.5v3H2zM10.5 10.5H14v3h-3.5zM4 5.5v5M12 5.5v5',
  },
  {
    name: 'hosts',
    title: 'Nodes',
    key: 'h',
    view: lazy(async () => (await import('./host.tsx')).Host),
    needs: 'GetNode',
    within: 'racks',
    icon: '',
  },
  {
    name: 'machines',
    title: 'VMs',
    key: 'm',
    view: lazy(async () => (await import('./machines.tsx')).Machines),
    needs: 'ListVirtualMachines',
    icon: 'M2 3h12v8H2zM6 14h4M8 11v3',
  },
  {
    name: 'volumes',
    title: 'Volumes',
    key: 'v',
    view: lazy(async () => (await import('./volumes.tsx')).Volumes),
    needs: 'ListVolumes',
    icon: 'M3 4.2C3 1.8 13 1.8 13 4.2v7.6c0 2.4-10 2.4-10 0zM3 4.2c0 2.4 10 2.4 10 0M3 8c0 2.4 10 2.4 10 0',
  },
  {
    name: 'networks',
    title: 'Networks',
    key: 'w',
    view: lazy(async () => (await import('./networks.tsx')).Networks),
    needs: 'ListNetworks',
    icon: 'M5.5 2h5v4h-5zM1.5 10.5h4v3.5h-4zM10.5 10.5h4v3.5h-4zM8 6v2.5M3.5 10.5v-2h9v2',
  },
  {
    name: 'apps',
    title: 'Apps',
    key: 'a',
    view: lazy(async () => (await import('./apps.tsx')).Apps),
    needs: 'ListApps',
    icon: 'M2.5 2.5h4.5v4.5H2.5zM9 2.5h4.5v4.5H9zM2.5 9h4.5v4.5H2.5zM11.25 9v4.5M9 11.25h4.5',
  },
  {
    name: 'tenants',
    title: 'Tenants',
    key: 'n',
    view: lazy(async () => (await import('./tenants.tsx')).Tenants),
    needs: 'ListTenants',
    icon: 'M8 2v4M8 6H3v3M8 6h5v3M1.5 9h3v4h-3zM11.5 9h3v4h-3zM6.5 9h3v4h-3zM8 6v3',
  },
  {
    name: 'placement',
    title: 'Placement',
    key: 'e',
    view: lazy(async () => (await import('./placement.tsx')).Placement),
    needs: 'ExplainVolume',
    icon: 'M2 3h12l-4.5 5.2V13l-3-1.6V8.2z',
  },
  {
    name: 'capacity',
    title: 'Capacity',
    key: 'c',
    view: lazy(async () => (await import('./capacity.tsx')).Capacity),
    needs: 'GetCapacity',
    icon: 'M2 14h12M4 14V9M8 14V3M12 14V6',
  },
  {
    name: 'plans',
    title: 'Plans',
    key: 'p',
    view: lazy(async () => (await import('./plans.tsx')).Plans),
    needs: 'PlanRebalance',
    icon: 'M2 5h9M8 2l3 3-3 3M14 11H5M8 8l-3 3 3 3',
  },
  {
    name: 'kubernetes',
    title: 'Kubernetes',
    key: 'k',
    view: lazy(async () => (await import('./kubernetes.tsx')).Kubernetes),
    needs: 'ListBundleComponents',
    icon: 'M8 1.8 13.6 5v6L8 14.2 2.4 11V5zM8 5.6v4.8M5.9 6.8l4.2 2.4M10.1 6.8 5.9 9.2',
  },
]
