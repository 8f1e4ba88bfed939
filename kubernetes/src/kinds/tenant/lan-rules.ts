/** Expresses the setting `network.tenant-lan-access` as rules of network policies. */
import {
  cidrsOf,
  contains,
  type Destination,
  type IpRange,
  parseSubnetOf,
  subtractRanges,
} from '@keelson/shared/ip'
import type { TenantEgress } from '@keelson/shared/model'

/** A port of a NetworkPolicy, by number or name. Without one, it is every port of the protocol. */
export interface PolicyPort {
  readonly protocol: string
  readonly port?: number | string
}

/** The destinations of an egress rule that are given by address. No ports means all traffic. */
export interface AddressRule {
  readonly cidrs: readonly string[]
  readonly ports: readonly PolicyPort[]
}

/** Every address. */
export const EVERYWHERE = ['0.0.0.0/0', '::/0']

const PROTOCOLS = ['TCP', 'UDP']
const LAST_PORT = 65_535

/**
 * NetworkPolicy rules that allow as much of `wanted` as the setting does. Policies only add up and
 * cannot deny, so every egress rule with addresses has to pass through here.
 */
export function confinedRules(wanted: AddressRule, { allowed, blocked }: TenantEgress): object[] {
  const closed = blocked.flatMap(rangeOf)
  const ranges = wanted.cidrs.flatMap(rangeOf)

  // Two subnets either nest or have nothing in common.
  const outside = ranges
    .filter((range) => !closed.some((one) => contains(one, range)))
    .map((range) => {
      const except = closed.filter((one) => contains(range, one)).flatMap(cidrsOf)
      return { cidr: cidrsOf(range)[0]!, ...(except.length > 0 && { except }) }
    })

  const exceptions = [...Map.groupBy(allowed, ({ port }) => port)].flatMap(([port, some]) => {
    const ports = port === 0 ? wanted.ports : narrowedTo(port, wanted.ports)
    if (port !== 0 && ports.length === 0) return []

    const common = some
      .flatMap(({ cidr }) => rangeOf(cidr))
      .flatMap((one) => ranges.flatMap((range) => intersection(one, range)))

    return ruleFor(
      common.flatMap(cidrsOf).map((cidr) => ({ cidr })),
      ports,
    )
  })

  return [...ruleFor(outside, wanted.ports), ...exceptions]
}

/** A rule without peers would allow all of them. */
function ruleFor(blocks: readonly object[], ports: readonly PolicyPort[]): object[] {
  if (blocks.length === 0) return []
  return [{ to: blocks.map((ipBlock) => ({ ipBlock })), ...(ports.length > 0 && { ports }) }]
}

function narrowedTo(port: number, wanted: readonly PolicyPort[]): readonly PolicyPort[] {
  const isWanted = (protocol: string) =>
    wanted.length === 0 ||
    wanted.some((one) => one.protocol === protocol && (one.port ?? port) === port)

  return PROTOCOLS.filter(isWanted).map((protocol) => ({ protocol, port }))
}

/** Cilium's deny rules, which win over all others and do not apply to pods or nodes. */
export function ciliumDenials({ allowed, blocked }: TenantEgress): readonly object[] {
  const rangesOf = (some: readonly Destination[]) => some.flatMap(({ cidr }) => rangeOf(cidr))
  const blockedWithin = (range: IpRange, excluded: readonly IpRange[]) =>
    blocked
      .flatMap(rangeOf)
      .flatMap((one) => intersection(one, range))
      .flatMap((one) => subtractRanges(one, excluded))
      .flatMap(cidrsOf)

  const entirely = EVERYWHERE.flatMap(rangeOf).flatMap((all) =>
    blockedWithin(all, rangesOf(allowed)),
  )

  // An entry with a port leaves the other ports to deny, unless another entry allows them.
  const limited = new Set(allowed.filter(({ port }) => port !== 0).map(({ cidr }) => cidr))
  const partly = [...limited].flatMap(rangeOf).map((range) => {
    const covers = ({ cidr, port }: Destination) =>
      port !== 0 && rangeOf(cidr).some((one) => contains(one, range))

    return {
      toCIDR: blockedWithin(range, rangesOf(allowed.filter((one) => !covers(one)))),
      toPorts: [{ ports: portsBesides(allowed.filter(covers).map(({ port }) => port)) }],
    }
  })

  return [{ toCIDR: entirely }, ...partly].filter(({ toCIDR }) => toCIDR.length > 0)
}

function portsBesides(open: readonly number[]): readonly object[] {
  const bounds = [0, ...new Set(open.toSorted((a, b) => a - b)), LAST_PORT + 1]
  return bounds
    .slice(1)
    .map((next, index) => [bounds[index]! + 1, next - 1] as const)
    .filter(([first, last]) => first <= last)
    .map(([first, last]) => ({ port: `${first}`, endPort: last, protocol: 'ANY' }))
}

/** Empty for a text that is no subnet, which then allows nothing. */
function rangeOf(cidr: string): IpRange[] {
  const range = parseSubnetOf(cidr)
  return range ? [range] : []
}

function intersection(one: IpRange, other: IpRange): IpRange[] {
  if (contains(one, other)) return [other]
  return contains(other, one) ? [one] : []
}
