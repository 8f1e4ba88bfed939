/**
 * Builds the OVN northbound rows that close a routed IPv6 subnet to connections from outside. NAT
 * does this for IPv4, where a guest without a security group accepts everything.
 */
import type { Network, Router } from '../desired-state.ts'
import type { Row } from '../row-diff.ts'
import { marksOf, ovnName } from './ports.ts'
import { internalIpv6Ranges, LINK_LOCAL } from './source-filters.ts'

/** Both are below the rules of security groups, which alone decide for their members. */
const ALLOWED = 1_000
const REFUSED = 999

/** Guests accept replies, and connections from the networks that `router` connects. */
export function publicIpv6Rows(network: Network, router: Router | undefined): readonly Row[] {
  if (!network.spec.isPublic) return []

  const { ports, uid } = network
  const name = ovnName('public', uid)
  const acl = (part: string, direction: string, priority: number, match: string): Row => ({
    table: 'ACL',
    uid: `${uid}/public/${part}`,
    network: uid,
    columns: {
      direction,
      priority,
      match,
      action: priority === ALLOWED ? 'allow-related' : 'drop',
    },
  })

  // A node can get a network before its router, while the gateway already forwards to it.
  const internal = (router ? internalIpv6Ranges(router) : onLinkRanges(network)).join(', ')
  const acls = [
    acl('out', 'from-lport', ALLOWED, `inport == @${name} && ip6`),
    acl('internal', 'to-lport', ALLOWED, `outport == @${name} && ip6.src == {${internal}}`),
    acl('rest', 'to-lport', REFUSED, `outport == @${name} && ip6`),
  ]

  const links = {
    ports: ports.filter(({ isOurs }) => isOurs).map((port) => port.uid),
    acls: marksOf(acls),
  }

  return [
    { table: 'Port_Group', uid: `${uid}/public`, network: uid, columns: { name }, links },
    ...acls,
  ]
}

function onLinkRanges({ spec }: Network): readonly string[] {
  return [LINK_LOCAL, ...spec.subnets.map(({ cidr }) => cidr).filter((cidr) => cidr.includes(':'))]
}
