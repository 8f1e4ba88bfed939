/** Shared builders for OVN northbound rows: switch ports, router ports and routes. */
import { isIP } from 'node:net'
import type { Row } from '../row-diff.ts'

/** Endpoints whose MAC address is derived from a number, and is the same on every node. */
const ROLES = {
  dhcp: '00',
  inner: '01',
  outer: '02',
  peer: '03',
  names: '04',
  metadata: '05',
  ssh: '06',
} as const

/** A MAC address that no guest has; `key` is the number of the network. */
export function derivedMac(role: keyof typeof ROLES, key: number): string {
  return `0a:${ROLES[role]}:00${key.toString(16).padStart(6, '0').replaceAll(/../g, ':$&')}`
}

/** The port of a switch that leads to a port of a router. */
export function switchRouterPortRow(uid: string, routerPort: string, key?: number): Row {
  const number = key === undefined ? {} : { 'requested-tnl-key': String(key) }
  const options = { 'router-port': routerPort, ...number }
  const columns = { name: uid, type: 'router', addresses: ['router'], options }
  return { table: 'Logical_Switch_Port', uid, columns }
}

/** The switch port that leads to a physical network. */
export function localnetPortRow(
  uid: string,
  wire: { readonly bridge: string; readonly vlanId: number },
): Row {
  const { bridge, vlanId } = wire
  const columns = {
    name: uid,
    type: 'localnet',
    addresses: ['unknown'],
    tag: vlanId === 0 ? [] : [vlanId],
    options: { network_name: bridge },
  }

  return { table: 'Logical_Switch_Port', uid, columns }
}

/** A port of a router; addresses have the length of their prefixes. */
export function routerPortRow(
  uid: string,
  mac: string,
  networks: readonly string[],
  more: { readonly [K in 'ipv6_ra_configs' | 'options']?: Readonly<Record<string, string>> } = {},
): Row {
  const columns = { name: uid, mac, networks, ipv6_ra_configs: {}, options: {}, ...more }
  return { table: 'Logical_Router_Port', uid, columns }
}

/** Routes to a network by those of the hops that speak its version of IP. */
export function routeRows(
  router: string,
  destination: string,
  hops: readonly string[],
): readonly Row[] {
  return hops
    .filter((hop) => isIP(hop) === isIP(stripPrefixLength(destination)))
    .map((nexthop) => ({
      table: 'Logical_Router_Static_Route',
      uid: `${router}/${destination}/${nexthop}`,
      columns: { ip_prefix: destination, nexthop },
    }))
}

/** "10.1.0.1" of "10.1.0.1/24". */
export function stripPrefixLength(cidr: string): string {
  return cidr.replace(/\/.*/, '')
}

/** A name for a port group or address set, which may contain only letters, digits and "_". */
export function ovnName(...parts: readonly string[]): string {
  return parts.join('_').replaceAll(/\W/g, '_')
}

/** Marks of rows, to link to them. */
export function marksOf(rows: readonly Row[]): readonly string[] {
  return rows.map(({ uid }) => uid)
}
