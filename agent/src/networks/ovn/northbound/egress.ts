/**
 * Builds the OVN northbound rows for connections that leave a network: they are tracked at each
 * port, and tenants' guests are kept from the servers' own network.
 */
import type { NetworkSpec } from '@keelson/shared/node-items'
import type { Network, Port, Router } from '../desired-state.ts'
import type { Row } from '../row-diff.ts'
import { NAME_SERVER } from './dns.ts'
import { METADATA_ADDRESS, metadataMacAddress } from './metadata.ts'
import { marksOf, ovnName } from './ports.ts'
import { isIn, LINK_LOCAL, rangesBehindGuests } from './source-filters.ts'

type Acl = Row['columns']

/** Below all other rules of its stage. */
const TRACKED = 1
const ALLOWED = 1_002
const BLOCKED = 1_001

/**
 * A stage of its own, after the one with the security groups. A packet has to pass both, so neither
 * can open what the other closes.
 */
const SECOND_STAGE = { 'apply-after-lb': 'true' }

/** The rows of one network. `router` is the one that it is connected to. */
export function egressRows(network: Network, router: Router | undefined): readonly Row[] {
  const { allowSpoofing, physical, tenantEgress } = network.spec
  const hasGateway = router?.spec.exit !== undefined
  const local = network.ports.filter(({ isOurs }) => isOurs)

  // A port's own conntrack limit then stops a guest before it fills the zones of its gateway.
  // Tracking would break the asymmetric paths that a network with spoofing is for.
  const tracked = hasGateway && !allowSpoofing ? local : []
  const confined = hasGateway || physical ? local.filter(({ spec }) => spec.isConfined) : []

  return [
    ...groupRows(network, 'tracked', tracked, () => [
      { priority: TRACKED, action: 'allow-related', match: 'ip' },
    ]),
    ...(tenantEgress
      ? groupRows(network, 'confined', confined, () => lanAcls(network, router, tenantEgress))
      : []),
  ]
}

function groupRows(
  { uid: network }: Network,
  purpose: string,
  ports: readonly Port[],
  aclsOf: () => readonly Acl[],
): readonly Row[] {
  if (ports.length === 0) return []

  const name = ovnName(purpose, network)
  const acls = aclsOf().map(
    (acl, index): Row => ({
      table: 'ACL',
      uid: `${name}/${index}`,
      network,
      columns: { ...acl, direction: 'from-lport', match: `inport == @${name} && (${acl.match})` },
    }),
  )

  const links = { ports: ports.map(({ uid }) => uid), acls: marksOf(acls) }
  return [{ table: 'Port_Group', uid: name, network, columns: { name }, links }, ...acls]
}

/** Replies pass without a rule, so clients on the LAN still reach floating IPs. */
function lanAcls(
  network: Network,
  router: Router | undefined,
  { allowed, blocked }: NonNullable<NetworkSpec['tenantEgress']>,
): readonly Acl[] {
  const byPort = Map.groupBy(allowed, ({ port }) => port)
  const exceptions = [...byPort].map(([port, some]) => {
    const to = isIn(
      'dst',
      some.map(({ cidr }) => cidr),
    )

    return port === 0 ? to : `${to} && (tcp.dst == ${port} || udp.dst == ${port})`
  })

  const inside = router ? routedInside(router) : network.ports.flatMap(({ spec }) => spec.addresses)
  const services = [
    `ip4.dst == ${NAME_SERVER} && udp.dst == 53`,
    `ip4.dst == ${METADATA_ADDRESS} && eth.dst == ${metadataMacAddress(network.spec.key)}`,
  ]

  // On an overlay only what goes to the router can leave. Inside, guests may use any range.
  const door = router?.interfaces.find((one) => one.network.uid === network.uid)
  const leaving = door
    ? `eth.dst == ${door.spec.macAddress} && ${isIn('dst', blocked)}`
    : isIn('dst', [...blocked, LINK_LOCAL])

  const passing = [
    ...exceptions,
    ...(inside.length > 0 ? [isIn('dst', inside)] : []),
    ...services,
    // On a wire these have destinations that are blocked.
    ...(door ? [] : ['nd || nd_rs', 'ip4 && udp.src == 68 && udp.dst == 67']),
  ]

  return [
    ...passing.map((match) => ({ priority: ALLOWED, action: 'allow-related', match })),
    { priority: BLOCKED, action: 'drop', match: leaving },
  ].map((acl) => ({ ...acl, options: SECOND_STAGE }))
}

/** The ranges that a router never sends to its gateway. A subnet without a gateway has no route. */
function routedInside(router: Router): readonly string[] {
  const subnets = [router, ...router.peers]
    .flatMap(({ interfaces }) => interfaces.flatMap(({ network }) => network.spec.subnets))
    .filter(({ gateway }) => gateway !== '')

  return [...subnets.map(({ cidr }) => cidr), ...rangesBehindGuests(router)]
}
