/** The networking section of the console. */
import { lazy, type Page } from '../../components/index.ts'

/** In the order of the navigation. */
export const NETWORK_PAGES: readonly Page[] = [
  {
    name: 'networks',
    subjects: ['network'],
    title: 'Networks',
    key: 'w',
    view: lazy(async () => (await import('./networks.tsx')).Networks),
    needs: 'ListNetworks',
    icon: 'M5.5 2h5v4h-5zM1.5 10.5h4v3.5h-4zM10.5 10.5h4v3.5h-4zM8 6v2.5M3.5 10.5v-2h9v2',
  },
  {
    name: 'routers',
    subjects: ['router'],
    title: 'Routers',
    parent: 'networks',
    view: lazy(async () => (await import('./routers.tsx')).Routers),
    needs: 'ListRouters',
  },
  {
    name: 'floating-ips',
    subjects: ['floating-ip'],
    title: 'Floating IPs',
    parent: 'networks',
    view: lazy(async () => (await import('./floating-ips.tsx')).FloatingIps),
    needs: 'ListRouters',
  },
  {
    name: 'load-balancers',
    subjects: ['load-balancer'],
    title: 'Load balancers',
    parent: 'networks',
    view: lazy(async () => (await import('./load-balancers.tsx')).LoadBalancers),
    needs: 'ListLoadBalancers',
  },
  {
    name: 'security-groups',
    subjects: ['security-group'],
    title: 'Security groups',
    parent: 'networks',
    view: lazy(async () => (await import('./security-groups.tsx')).SecurityGroups),
    needs: 'ListSecurityGroups',
  },
  {
    name: 'bridges',
    subjects: ['bridge'],
    title: 'Bridges',
    parent: 'networks',
    view: lazy(async () => (await import('./bridges.tsx')).Bridges),
    needs: 'ListBridges',
  },
  {
    name: 'topology',
    title: 'Topology',
    parent: 'networks',
    view: lazy(async () => (await import('./topology/index.ts')).Topology),
    needs: 'TracePackets',
  },
  {
    name: 'transit-encryption',
    title: 'Encryption in transit',
    parent: 'networks',
    view: lazy(async () => (await import('./encryption.tsx')).Encryption),
    needs: 'GetTransitEncryption',
  },
]
