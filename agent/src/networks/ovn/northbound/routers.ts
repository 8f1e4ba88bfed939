/** Builds the OVN northbound rows of distributed routers: each node routes for its own guests. */

import type { NetworkSpec } from '@keelson/shared/node-items'
import type { Router, RouterInterface } from '../desired-state.ts'
import type { Row } from '../row-diff.ts'
import { gatewayRoutes, gatewayRows, transitNetworkRows, transitPortRow } from './gateways.ts'
import { balancedAddresses, balancerRows } from './load-balancers.ts'
import { peerRows } from './peering.ts'
import { marksOf, routeRows, routerPortRow, switchRouterPortRow } from './ports.ts'
import { peeringPolicies } from './source-filters.ts'

/** The longest that a running guest waits to learn of a new IPv6 router. */
const ADVERTISEMENT_SECONDS = 15

/** All rows that a router needs on `node`, except its network ports. */
export function routerRows(router: Router, node: string): readonly Row[] {
  const { interfaces, spec, uid } = router
  const { exit, key } = spec
  const links = peerRows(router)
  const ports = [
    ...interfaces.map((each) => interfaceRow(router, each)),
    ...(exit ? [transitPortRow(uid, exit, 'inner')] : []),
    ...links.ports,
  ]

  const throughGuests = (spec.routes ?? []).flatMap(({ destination, nextHop }) =>
    routeRows(uid, destination, [nextHop]),
  )

  const routes = [...(exit ? gatewayRoutes(uid) : []), ...links.routes, ...throughGuests]
  const policies = peeringPolicies(router)
  const columns = { name: uid, options: { 'requested-tnl-key': String(key) } }
  return [
    {
      table: 'Logical_Router',
      uid,
      columns,
      links: { ports: marksOf(ports), static_routes: marksOf(routes), policies: marksOf(policies) },
    },
    ...ports,
    ...routes,
    ...policies,
    ...balancerRows(router),
    ...(exit ? transitNetworkRows(uid, exit, node) : []),
    ...(exit?.node === node ? gatewayRows(router, exit) : []),
  ]
}

/** Ports of routers in the switch of the network `uid`. */
export function switchRouterPortRows(uid: string, routers: readonly Router[]): readonly Row[] {
  return routers.flatMap((router) =>
    router.interfaces
      .filter(({ network }) => network.uid === uid)
      .map(({ spec }) => {
        const name = nameOf(router.uid, uid)
        return { ...switchRouterPortRow(`${name}/door`, name, spec.key), network: uid }
      }),
  )
}

function interfaceRow(router: Router, { network, spec }: RouterInterface): Row {
  const { macAddress } = spec
  const addresses = [...spec.addresses, ...balancedAddresses(router, network.uid)]

  // Guests learn their IPv6 default route only from these advertisements.
  const ipv6_ra_configs = {
    address_mode: addressMode(network.spec),
    mtu: String(network.spec.mtuBytes),
    // Guests solicit only when their link comes up, and drop the route after 18 hours.
    send_periodic: 'true',
    max_interval: String(ADVERTISEMENT_SECONDS),
  }

  const hasVersionSix = addresses.some((address) => address.includes(':'))
  const name = nameOf(router.uid, network.uid)
  return routerPortRow(name, macAddress, addresses, hasVersionSix ? { ipv6_ra_configs } : {})
}

function addressMode({ slaac, subnets }: NetworkSpec): string {
  if (!slaac) return 'dhcpv6_stateful'

  const hasDhcp = subnets.some(({ cidr, dhcp }) => dhcp && cidr.includes(':'))
  return hasDhcp ? 'dhcpv6_stateless' : 'slaac'
}

function nameOf(router: string, network: string): string {
  return `${router}/${network}`
}
