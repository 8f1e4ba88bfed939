/** Parses and compares IP addresses, subnets and ranges. */
import { isIP } from 'node:net'
import ipaddr from 'ipaddr.js'

/** Addresses from `first` to `last`, both included. */
export interface IpRange {
  readonly family: 4 | 6
  readonly first: bigint
  readonly last: bigint
}

const BITS = { 4: 32n, 6: 128n } as const

/** One address as a range, or undefined if the text is not an IP address. */
export function parseIpAddress(text: string): IpRange | undefined {
  const family = isIP(text)
  if (family !== 4 && family !== 6) return undefined

  const value = ipaddr
    .parse(text.replace(/%.*/, ''))
    .toByteArray()
    .reduce((sum, byte) => sum * 256n + BigInt(byte), 0n)

  return { family, first: value, last: value }
}

/** The canonical text: "fd00::1", never "FD00:0::1". */
export function formatIpAddress(family: 4 | 6, value: bigint): string {
  const length = Number(BITS[family]) / 8
  const byteAt = (index: number) => Number((value >> BigInt(8 * (length - 1 - index))) & 255n)
  const bytes = Array.from({ length }, (_, index) => byteAt(index))
  return ipaddr.fromByteArray(bytes).toString()
}

/** An address in canonical form. */
export function canonicalIpAddress(address: string): string {
  const { family, first } = parseIpAddress(address)!
  return formatIpAddress(family, first)
}

/** The subnet that contains an address such as "10.1.0.7/24"; undefined for any other text. */
export function parseSubnetOf(cidr: string): IpRange | undefined {
  const [, text = '', length = ''] = /^([^/]+)\/(\d{1,3})$/.exec(cidr) ?? []
  const address = parseIpAddress(text)
  if (!address || BigInt(length) > BITS[address.family]) return undefined

  const size = 1n << (BITS[address.family] - BigInt(length))
  const first = address.first - (address.first % size)
  return { family: address.family, first, last: first + size - 1n }
}

/** "10.1.0.0/24" as a range; undefined if the text is invalid or has host bits set. */
export function parseCidrRange(cidr: string): IpRange | undefined {
  const subnet = parseSubnetOf(cidr)
  const address = parseIpAddress(cidr.replace(/\/.*/, ''))

  return subnet?.first === address?.first ? subnet : undefined
}

/** "10.1.0.1-10.1.0.9" or one address; undefined for anything else. */
export function parseIpRange(text: string): IpRange | undefined {
  const [from = '', to = from] = text.split('-').map((part) => part.trim())
  const [first, last] = [parseIpAddress(from), parseIpAddress(to)]
  if (first?.family !== last?.family || !first || !last || last.first < first.first) {
    return undefined
  }

  return { ...first, last: last.last }
}

/** The fewest subnets that make up a range. */
export function cidrsOf({ family, first, last }: IpRange): string[] {
  const cidrs: string[] = []
  for (let next = first; next <= last;) {
    let hostBits = BITS[family]
    while (next % (1n << hostBits) !== 0n || next + (1n << hostBits) - 1n > last) hostBits--

    cidrs.push(`${formatIpAddress(family, next)}/${BITS[family] - hostBits}`)
    next += 1n << hostBits
  }

  return cidrs
}

/** A subnet with one TCP and UDP port, or with port 0 for all traffic. */
export interface Destination {
  readonly cidr: string
  readonly port: number
}

/**
 * Parses a list such as "10.0.0.7:53,10.5.0.0/24,10.6.0.1-10.6.0.9,[fd00::7]:443". Undefined if an
 * entry is invalid.
 */
export function parseDestinations(list: string): Destination[] | undefined {
  const destinations: Destination[] = []
  for (const entry of list === '' ? [] : list.split(',').map((one) => one.trim())) {
    const withPort = /^\[(.+)\]:(\d+)$/.exec(entry) ?? /^([^:]+):(\d+)$/.exec(entry)
    const [addresses, port] = withPort ? [withPort[1]!, Number(withPort[2])] : [entry, 0]
    const range = /%|-.*-/.test(addresses)
      ? undefined
      : (parseCidrRange(addresses) ?? parseIpRange(addresses))
    if (!range || (withPort && (port < 1 || port > 65_535))) return undefined

    destinations.push(...cidrsOf(range).map((cidr) => ({ cidr, port })))
  }

  return destinations
}

/** Whether ranges have an address in common. */
export function overlaps(a: IpRange, b: IpRange): boolean {
  return a.family === b.family && a.first <= b.last && b.first <= a.last
}

/** Whether `outer` has all addresses of `inner`. */
export function contains(outer: IpRange, inner: IpRange): boolean {
  return outer.family === inner.family && outer.first <= inner.first && inner.last <= outer.last
}

/** The parts of `range` that are in none of the `excluded` ranges, in order. */
export function subtractRanges(range: IpRange, excluded: readonly IpRange[]): IpRange[] {
  const gaps = excluded
    .filter((other) => overlaps(other, range))
    .sort((a, b) => (a.first < b.first ? -1 : 1))

  const remaining: IpRange[] = []

  let next = range.first
  for (const gap of gaps) {
    if (gap.first > next) remaining.push({ ...range, first: next, last: gap.first - 1n })
    if (gap.last >= next) next = gap.last + 1n
  }

  if (next <= range.last) remaining.push({ ...range, first: next })
  return remaining
}
