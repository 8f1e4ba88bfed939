/**
 * Builds all rows of a node's OVN northbound database. Each node has its own database, with the
 * same tunnel keys as all others, so packets are attributed correctly.
 */

import { decodeStringMap, type OvsTables, UID_KEY } from '../../ovsdb/index.ts'
import { chassisOf } from '../chassis.ts'
import type { DesiredNetworking, Network, Port, Router } from '../desired-state.ts'
import type { Row } from '../row-diff.ts'
import { bandwidthRows } from './bandwidth.ts'
import { dhcpRows, dhcpRowTags } from './dhcp.ts'
import { dnsPortTag, dnsRows, dnsRowTag } from './dns.ts'
import { egressRows } from './egress.ts'
import { isolationRows } from './isolation.ts'
import { balancerRowTags } from './load-balancers.ts'
import { metadataRows } from './metadata.ts'
import { localnetPortRow, marksOf } from './ports.ts'
import { publicIpv6Rows } from './public-ipv6.ts'
import { routerRows, switchRouterPortRows } from './routers.ts'
import { groupsByNetwork, securityGroupRows } from './security-groups.ts'
import { sshRelayRow } from './ssh-relay.ts'

/** Name of the database. */
export const NORTHBOUND = 'OVN_Northbound'
/** What has to be known of it. */
export const NORTHBOUND_COLUMNS = {
  NB_Global: ['nb_cfg', 'hv_cfg'],
  Logical_Switch: [
    'name',
    'ports',
    'other_config',
    'load_balancer',
    'dns_records',
    'qos_rules',
    'external_ids',
  ],
  Logical_Switch_Port: [
    'name',
    'type',
    'addresses',
    'port_security',
    'options',
    'tag',
    'dhcpv4_options',
    'dhcpv6_options',
    'external_ids',
  ],
  Logical_Router: [
    'name',
    'ports',
    'static_routes',
    'nat',
    'policies',
    'load_balancer',
    'options',
    'external_ids',
  ],
  Logical_Router_Port: [
    'name',
    'mac',
    'networks',
    'peer',
    'ipv6_ra_configs',
    'options',
    'external_ids',
  ],
  Logical_Router_Static_Route: ['ip_prefix', 'nexthop', 'output_port', 'external_ids'],
  Logical_Router_Policy: ['priority', 'match', 'action', 'external_ids'],
  Load_Balancer: [
    'name',
    'protocol',
    'vips',
    'health_check',
    'ip_port_mappings',
    'options',
    'external_ids',
  ],
  Load_Balancer_Health_Check: ['vip', 'options', 'external_ids'],
  DNS: ['records', 'external_ids'],
  NAT: ['type', 'external_ip', 'logical_ip', 'external_ids'],
  DHCP_Options: ['cidr', 'options', 'external_ids'],
  Port_Group: ['name', 'ports', 'acls', 'external_ids'],
  Address_Set: ['name', 'addresses', 'external_ids'],
  QoS: ['direction', 'priority', 'match', 'bandwidth', 'external_ids'],
  ACL: ['direction', 'priority', 'match', 'action', 'options', 'external_ids'],
} as const

/** The rows of one network or router, which can be written without those of the others. */
export interface NorthboundPart {
  /** The UID of the item. */
  readonly uid: string
  readonly rows: readonly Row[]
  /** UIDs of the networks whose other rows are deleted with it. */
  readonly clears: readonly string[]
}

/**
 * All desired northbound rows on `node`. A network missing from the desired state is left unchanged
 * until another gets its tunnel key, since each would then receive the other's packets.
 */
export function northboundParts(
  tables: OvsTables,
  { absent, groups, networks, routers }: DesiredNetworking,
  node: string,
): readonly NorthboundPart[] {
  const switches = Map.groupBy(tables.get('Logical_Switch')?.values() ?? [], (row) =>
    Number(decodeStringMap(row.other_config).get('requested-tnl-key')),
  )

  const networksWithKey = (key: number | undefined): readonly string[] =>
    (switches.get(key ?? 0) ?? []).flatMap(
      (row) => decodeStringMap(row.external_ids).get(UID_KEY) ?? [],
    )

  const groupsOf = groupsByNetwork(networks, groups)

  // Switches link to the load balancers of routers, so routers come first.
  return [
    ...absent.map((uid) => ({ uid, rows: [], clears: [uid] })),
    ...routers.map((router) => ({
      uid: router.uid,
      rows: routerRows(router, node),
      clears: [router.spec.key, router.spec.exit?.joinKey].flatMap(networksWithKey),
    })),
    ...networks.map((network) => ({
      uid: network.uid,
      rows: [
        ...networkRows(network, routers),
        ...securityGroupRows(network, groupsOf.get(network.uid) ?? []),
      ],
      clears: [network.uid, ...networksWithKey(network.spec.key)],
    })),
  ]
}

function networkRows(network: Network, routers: readonly Router[]): readonly Row[] {
  const { spec, uid } = network
  const { isolatePorts, key, physical } = spec

  // On a wire the others are found as anybody is there.
  const ports = network.ports.filter(
    (port) => port.isOurs || (physical === undefined && port.spec.tunnelAddress !== ''),
  )

  const router = routerOf(uid, routers)
  const inside = [
    ...ports.map((port) => portRow(network, port, router)),
    ...switchRouterPortRows(uid, routers),
    ...metadataRows(network),
    sshRelayRow(network),
    ...(physical ? [{ ...localnetPortRow(`${uid}/wire`, physical), network: uid }] : []),
  ]

  const other_config = {
    'requested-tnl-key': String(key),
    ...(physical === undefined && { 'interconn-ts': uid }),
  }

  const names = dnsRows(network)
  const limits = bandwidthRows(network)
  const near = router ? [router, ...router.peers] : []
  const links = {
    ports: [...marksOf(inside), ...(names.length > 0 ? [dnsPortTag(uid)] : [])],
    load_balancer: near.flatMap((one) => balancerRowTags(one)),
    qos_rules: marksOf(limits),
    dns_records: nearNames(network, near),
  }

  return [
    {
      table: 'Logical_Switch',
      uid,
      network: uid,
      columns: { name: uid, other_config },
      links,
    },
    ...inside,
    ...names,
    ...limits,
    ...dhcpRows(network),
    ...(isolatePorts ? isolationRows(network) : []),
    ...publicIpv6Rows(network, router),
    ...egressRows(network, router),
  ]
}

function routerOf(uid: string, routers: readonly Router[]): Router | undefined {
  return routers.find(({ interfaces }) => interfaces.some(({ network }) => network.uid === uid))
}

/** Guests find by name whom they can reach. */
function nearNames(network: Network, near: readonly Omit<Router, 'peers'>[]): readonly string[] {
  const all = near.flatMap(({ interfaces }) => interfaces.map((one) => one.network))
  return [network, ...all].flatMap(({ spec, uid }) =>
    spec.domain === undefined ? [] : dnsRowTag(uid),
  )
}

function portRow(network: Network, { isOurs, spec, uid }: Port, router: Router | undefined): Row {
  const { addresses, key, macAddress, node } = spec
  const { allowSpoofing, isolatePorts } = network.spec
  const own = [macAddress, ...addresses].join(' ')

  // Port security limits destinations as well as sources.
  const forwarded = (router?.spec.routes ?? [])
    .filter(({ nextHop }) => addresses.includes(nextHop))
    .map(({ destination }) => destination)

  // Who is kept from the others is known by its MAC address.
  const security = allowSpoofing
    ? isolatePorts
      ? [macAddress]
      : []
    : [[own, ...forwarded].join(' ')]

  const isAnybody = security.length === 0
  return {
    table: 'Logical_Switch_Port',
    uid,
    network: network.uid,
    columns: {
      name: uid,
      type: isOurs ? '' : 'remote',
      addresses: isAnybody ? [own, 'unknown'] : [own],
      port_security: isOurs ? security : [],
      options: {
        'requested-tnl-key': String(key),
        ...(!isOurs && { 'requested-chassis': chassisOf(node) }),
      },
    },
    links: {
      dhcpv4_options: isOurs ? dhcpRowTags(network, addresses, 4, spec.privateDomain) : [],
      dhcpv6_options: isOurs ? dhcpRowTags(network, addresses, 6) : [],
    },
  }
}
