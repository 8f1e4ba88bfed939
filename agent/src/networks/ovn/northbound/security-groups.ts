/** Translates security groups into the port groups and ACLs of OVN's northbound database. */

import { isIPv4 } from 'node:net'
import type { GroupRuleSpec } from '@keelson/shared/node-items'
import type { DesiredSecurityGroup, Network } from '../desired-state.ts'
import type { Row } from '../row-diff.ts'
import { marksOf, ovnName, stripPrefixLength } from './ports.ts'
import { sshRelayPort } from './ssh-relay.ts'

/** Priorities of what is let through, and of the rest. */
const ALLOWED = 1002
const REFUSED = 1001

/** Directions as OVN calls them, and what is about the port itself and about the other end. */
const SIDES = {
  Ingress: { direction: 'to-lport', own: 'outport', peer: 'src' },
  Egress: { direction: 'from-lport', own: 'inport', peer: 'dst' },
} as const

type Side = keyof typeof SIDES

/** Without this a guest has no address, so it passes whatever the rules say. */
const DHCP: Readonly<Record<Side, string>> = {
  Ingress: '(udp.src == 67 && udp.dst == 68) || (udp.src == 547 && udp.dst == 546)',
  Egress: '(udp.src == 68 && udp.dst == 67) || (udp.src == 546 && udp.dst == 547)',
}

/** The groups by the UID of the network, each with only its ports in that network. */
export function groupsByNetwork(
  networks: readonly Network[],
  groups: readonly DesiredSecurityGroup[],
): ReadonlyMap<string, readonly DesiredSecurityGroup[]> {
  const networkOf = new Map(
    networks.flatMap(({ ports, uid }) => ports.map((port) => [port.uid, uid])),
  )

  const parts = groups.flatMap((group) =>
    [...Map.groupBy(group.ports, (port) => networkOf.get(port)!)].map(([network, ports]) => ({
      ...group,
      network,
      ports,
    })),
  )

  return Map.groupBy(parts, ({ network }) => network)
}

/**
 * A network's security groups, and the default-deny rules that they imply. The rows belong to the
 * network, so they stay as long as its ports do, also if it drops out of the desired state.
 */
export function securityGroupRows(
  network: Network,
  groups: readonly DesiredSecurityGroup[],
): readonly Row[] {
  // Without egress rules, all outbound traffic is allowed.
  const limiting = groups.filter(({ rules }) =>
    rules.some(({ direction }) => direction === 'Egress'),
  )

  return [
    ...groups.flatMap((group) => rowsOfGroup(network, group)),
    ...closedRows(network, 'Ingress', groups),
    ...closedRows(network, 'Egress', limiting),
  ].map((row) => ({ ...row, network: network.uid }))
}

function rowsOfGroup(
  network: Network,
  { ports, rules, uid }: DesiredSecurityGroup,
): readonly Row[] {
  const name = ovnName('group', uid, network.uid)
  const parts = rules.flatMap((rule, index) => partsOf(rule, `${name}_${index}`))
  const acls = parts.map(({ rule, ...part }) =>
    aclRow(part.name, rule.direction, name, matchOf(rule, part), ALLOWED),
  )

  const sets = parts.flatMap(({ name: set, peers }) => (peers ? [setRow(set, peers)] : []))
  return [portGroupRow(name, ports, acls), ...acls, ...sets]
}

/** A rule for one version of IP. */
interface RulePart {
  readonly name: string
  readonly version: 4 | 6
  /** Absent for anybody. */
  readonly peers: readonly string[] | undefined
}

function partsOf(rule: GroupRuleSpec, name: string) {
  return ([4, 6] as const).flatMap((version) => {
    const peers = rule.peers?.filter((peer) => isIPv4(stripPrefixLength(peer)) === (version === 4))
    return peers?.length === 0 ? [] : [{ name: `${name}_${version}`, rule, version, peers }]
  })
}

function matchOf(rule: GroupRuleSpec, { name, peers, version }: RulePart): string {
  const { direction, fromPort, protocol, toPort } = rule
  const kind = protocol.toLowerCase()
  const isPorts = (protocol === 'Tcp' || protocol === 'Udp') && toPort > 0
  return [
    `ip${version}`,
    ...(peers ? [`ip${version}.${SIDES[direction].peer} == $${name}`] : []),
    ...(protocol === 'Any' ? [] : [protocol === 'Icmp' ? `icmp${version}` : kind]),
    ...(isPorts ? [`${fromPort} <= ${kind}.dst <= ${toPort}`] : []),
  ].join(' && ')
}

/** Drops what no rule of any group lets through. */
function closedRows(
  network: Network,
  side: Side,
  groups: readonly DesiredSecurityGroup[],
): readonly Row[] {
  const ports = [...new Set(groups.flatMap((group) => group.ports))]
  if (ports.length === 0) return []

  // The coordinator has authorized these connections. Unlike an address, a port cannot be forged.
  const relayed = `inport == "${sshRelayPort(network.uid, network.spec.key).name}" && tcp.dst == 22`
  const name = ovnName('closed', side, network.uid)
  const acls = [
    aclRow(`${name}/dhcp`, side, name, DHCP[side], ALLOWED),
    ...(side === 'Ingress' ? [aclRow(`${name}/ssh`, side, name, relayed, ALLOWED)] : []),
    aclRow(`${name}/rest`, side, name, 'ip', REFUSED),
  ]

  return [portGroupRow(name, ports, acls), ...acls]
}

function portGroupRow(name: string, ports: readonly string[], acls: readonly Row[]): Row {
  const links = { ports, acls: marksOf(acls) }
  return { table: 'Port_Group', uid: name, columns: { name }, links }
}

function aclRow(uid: string, side: Side, group: string, what: string, priority: number): Row {
  const { direction, own } = SIDES[side]
  const match = `${own} == @${group} && (${what})`
  const action = priority === ALLOWED ? 'allow-related' : 'drop'
  return { table: 'ACL', uid, columns: { direction, priority, match, action } }
}

function setRow(name: string, peers: readonly string[]): Row {
  // Marks are those of rows of all tables.
  return { table: 'Address_Set', uid: `${name}/peers`, columns: { name, addresses: peers } }
}
