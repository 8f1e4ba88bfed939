/**
 * Builds the OVN routing policies that keep guests from sending with addresses that are not theirs,
 * to the outside or to the networks of a peer.
 */
import type { NatGatewaySpec } from '@keelson/shared/node-items'
import type { Router } from '../desired-state.ts'
import type { Row } from '../row-diff.ts'
import { stripPrefixLength } from './ports.ts'

/** The IPv6 addresses that every interface has. */
export const LINK_LOCAL = 'fe80::/10'

/** Priorities of policies. */
const DROP_FIRST = 300
const ALLOW = 200
const DROP = 100

/** The subnets of a router's networks. */
export function subnetsOf({ interfaces }: Pick<Router, 'interfaces'>): readonly string[] {
  return interfaces.flatMap(({ network }) => network.spec.subnets.map(({ cidr }) => cidr))
}

/** The destinations of a router's static routes. */
export function rangesBehindGuests({ spec }: Pick<Router, 'spec'>): readonly string[] {
  return (spec.routes ?? []).map(({ destination }) => destination)
}

/** The IPv6 sources that do not count as outside for the guests of a router. */
export function internalIpv6Ranges(router: Router): readonly string[] {
  const all = [...[router, ...router.peers].flatMap(subnetsOf), ...rangesBehindGuests(router)]
  return [LINK_LOCAL, ...all.filter(isIpv6)]
}

/** The policies of a gateway router, whose external port is named `outside`. */
export function gatewayPolicies(
  router: Router,
  exit: NatGatewaySpec,
  outside: string,
): readonly Row[] {
  const { allowedRanges } = exit
  if (!allowedRanges) return []

  // The gateway itself answers pings, reports errors and rejects connections from these.
  const own = [
    ...exit.addresses.map(stripPrefixLength),
    ...exit.floating.map((one) => one.outside),
    ...(router.spec.balancers ?? [])
      .filter(({ network }) => network === '')
      .map(({ address }) => address),
  ]

  const internal = internalIpv6Ranges(router)
  const hidden = internal.filter((range) => !allowedRanges.includes(range))
  const [leaving, arriving] = [`outport == "${outside}"`, `inport == "${outside}"`]

  return [
    policyRow(`${outside}/own`, ALLOW, `${leaving} && ${isIn('src', [...allowedRanges, ...own])}`),
    policyRow(`${outside}/foreign`, DROP, `${leaving} && ip`),
    // Guests accept connections from internal sources without a security group.
    policyRow(`${outside}/forged`, DROP_FIRST, `${arriving} && ${isIn('src', internal)}`),
    policyRow(`${outside}/private`, DROP_FIRST, `${arriving} && ${isIn('dst', hidden)}`),
  ]
}

/** A peer has agreed to a router's networks, but not to the ranges behind its guests. */
export function peeringPolicies(router: Router): readonly Row[] {
  const sources = rangesBehindGuests(router)
  const destinations = router.peers.flatMap(subnetsOf)
  if (sources.length === 0 || destinations.length === 0) return []

  const match = `${isIn('src', sources)} && ${isIn('dst', destinations)}`
  return [policyRow(`${router.uid}/unpeered`, DROP, match)]
}

function policyRow(uid: string, priority: number, match: string): Row {
  const action = priority === ALLOW ? 'allow' : 'drop'
  return { table: 'Logical_Router_Policy', uid, columns: { priority, match, action } }
}

/** Matches packets whose source or destination is in one of the ranges; there must be some. */
export function isIn(end: 'src' | 'dst', ranges: readonly string[]): string {
  const byVersion = Map.groupBy(ranges, (range) => (isIpv6(range) ? 6 : 4))
  const matches = [...byVersion].map(
    ([version, own]) => `ip${version}.${end} == {${own.join(', ')}}`,
  )

  return `(${matches.join(' || ')})`
}

function isIpv6(range: string): boolean {
  return range.includes(':')
}
