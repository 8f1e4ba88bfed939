/**
 * Builds the OVN northbound rows of a router's NAT gateway. One node has the gateway router; the
 * others reach it over a transit network that contains only the two routers.
 */
import { isIPv4 } from 'node:net'
import type { NatGatewaySpec } from '@keelson/shared/node-items'
import { chassisOf } from '../chassis.ts'
import type { Router } from '../desired-state.ts'
import type { Row } from '../row-diff.ts'
import { balancerRowTags } from './load-balancers.ts'
import {
  derivedMac,
  localnetPortRow,
  marksOf,
  routeRows,
  routerPortRow,
  stripPrefixLength,
  switchRouterPortRow,
} from './ports.ts'
import { gatewayPolicies, rangesBehindGuests, subnetsOf } from './source-filters.ts'

/** The router's and the NAT gateway's end of every transit network. Not visible elsewhere. */
const ENDS = {
  inner: { key: 1, addresses: ['169.254.254.1/30', 'fd6b:6565:6c73::1/64'] },
  outer: { key: 2, addresses: ['169.254.254.2/30', 'fd6b:6565:6c73::2/64'] },
} as const

type End = keyof typeof ENDS

const EVERYWHERE = ['0.0.0.0/0', '::/0']
/** An upstream router that is replaced without a gratuitous ARP is unreachable for this long. */
const MAC_AGE_SECONDS = 300

/** The port of the router or its gateway on their transit network. */
export function transitPortRow(
  router: string,
  { joinKey }: NatGatewaySpec,
  end: End,
  options: Readonly<Record<string, string>> = {},
): Row {
  const mac = derivedMac(end, joinKey)
  return routerPortRow(`${router}/${end}`, mac, ENDS[end].addresses, { options })
}

/** A router's routes to its gateway. */
export function gatewayRoutes(router: string): readonly Row[] {
  return EVERYWHERE.flatMap((all) => routeRows(router, all, addressesOf('outer')))
}

/** The name of the gateway's transit port, the same on all nodes. */
export function gatewayTransitPortName(router: string): string {
  return `${router}/join/outer`
}

/** The transit network on `node`. */
export function transitNetworkRows(
  router: string,
  exit: NatGatewaySpec,
  node: string,
): readonly Row[] {
  const uid = `${router}/join`
  const ports = [
    switchRouterPortRow(`${uid}/inner`, `${router}/inner`, ENDS.inner.key),
    exit.node === node
      ? switchRouterPortRow(gatewayTransitPortName(router), `${router}/outer`, ENDS.outer.key)
      : remoteExitRow(router, exit),
  ]

  const other_config = { 'requested-tnl-key': String(exit.joinKey), 'interconn-ts': uid }
  const links = { ports: marksOf(ports) }
  return [{ table: 'Logical_Switch', uid, columns: { name: uid, other_config }, links }, ...ports]
}

function remoteExitRow(router: string, { joinKey, node }: NatGatewaySpec): Row {
  const uid = gatewayTransitPortName(router)
  const addresses = [[derivedMac('outer', joinKey), ...addressesOf('outer')].join(' ')]
  const options = {
    'requested-tnl-key': String(ENDS.outer.key),
    'requested-chassis': chassisOf(node),
  }

  const columns = { name: uid, type: 'remote', addresses, options }
  return { table: 'Logical_Switch_Port', uid, columns }
}

/** The gateway router, on the gateway node. */
export function gatewayRows(owner: Router, exit: NatGatewaySpec): readonly Row[] {
  const { interfaces, spec, uid: router } = owner
  const uid = `${router}/exit`
  const [outside, street] = [`${uid}/outside`, `${uid}/street`]
  const subnets = [...subnetsOf(owner), ...rangesBehindGuests(owner)]
  const mtuBytes = Math.min(65_535, ...interfaces.map(({ network }) => network.spec.mtuBytes))
  const ports = [
    // Senders of larger packets get an ICMP error instead of timing out.
    transitPortRow(router, exit, 'outer', { gateway_mtu: String(mtuBytes) }),
    routerPortRow(outside, exit.macAddress, exit.addresses),
  ]

  const doors = [
    switchRouterPortRow(`${street}/door`, outside),
    localnetPortRow(`${street}/wire`, exit.physical),
  ]

  const routes = [
    ...EVERYWHERE.flatMap((all) => routeRows(uid, all, exit.nextHops)),
    ...subnets.flatMap((subnet) => routeRows(uid, subnet, addressesOf('inner'))),
  ]

  const nat = natRows(uid, exit, subnets)
  const policies = gatewayPolicies(owner, exit, outside)
  const options = {
    chassis: chassisOf(exit.node),
    mac_binding_age_threshold: String(MAC_AGE_SECONDS),
  }

  const links = {
    ports: marksOf(ports),
    static_routes: marksOf(routes),
    nat: marksOf(nat),
    policies: marksOf(policies),
    load_balancer: balancerRowTags({ spec }, (one) => one.network === '' || one.isPublic === true),
  }

  return [
    { table: 'Logical_Router', uid, columns: { name: uid, options }, links },
    {
      table: 'Logical_Switch',
      uid: street,
      columns: { name: street, other_config: {} },
      links: { ports: marksOf(doors) },
    },
    ...ports,
    ...doors,
    ...routes,
    ...nat,
    ...policies,
  ]
}

function natRows(uid: string, exit: NatGatewaySpec, subnets: readonly string[]): readonly Row[] {
  const row = (type: string, external_ip: string, logical_ip: string): Row => ({
    table: 'NAT',
    uid: `${uid}/${type}/${external_ip}/${logical_ip}`,
    columns: { type, external_ip, logical_ip },
  })

  const [own] = exit.addresses.map(stripPrefixLength).filter((address) => isIPv4(address))
  const hidden = subnets.filter((subnet) => isIPv4(stripPrefixLength(subnet)))
  return [
    ...(exit.snat && own ? hidden.map((subnet) => row('snat', own, subnet)) : []),
    ...exit.floating.map(({ inside, outside }) => row('dnat_and_snat', outside, inside)),
  ]
}

function addressesOf(end: End): readonly string[] {
  return ENDS[end].addresses.map(stripPrefixLength)
}
