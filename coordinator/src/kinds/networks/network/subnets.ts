/** IP address arithmetic: parses subnets and ranges, and finds assignable addresses. */
import { isIP } from 'node:net'
import type { NetworkSpec, Subnet } from '@keelson/shared/model'
import ipaddr from 'ipaddr.js'

/** Addresses from `first` to `last`, both included. */
export interface IpRange {
  readonly family: 4 | 6
  readonly first: bigint
  readonly last: bigint
}

const BITS = { 4: 32n, 6: 128n } as const

/** One address as a range, or undefined for what is none. */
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

/** "10.1.0.0/24" as a range; undefined for what is no network, or an address within one. */
export function parseCidrRange(cidr: string): IpRange | undefined {
  const [, text = '', length = ''] = /^([^/]+)\/(\d{1,3})$/.exec(cidr) ?? []
  const base = parseIpAddress(text)
  if (!base || BigInt(length) > BITS[base.family]) return undefined

  const size = 1n << (BITS[base.family] - BigInt(length))
  return base.first % size === 0n ? { ...base, last: base.first + size - 1n } : undefined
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

/** Whether ranges have an address in common. */
export function overlaps(a: IpRange, b: IpRange): boolean {
  return a.family === b.family && a.first <= b.last && b.first <= a.last
}

/** Whether `outer` has all addresses of `inner`. */
export function contains(outer: IpRange, inner: IpRange): boolean {
  return outer.family === inner.family && outer.first <= inner.first && inner.last <= outer.last
}

/** The IPv6 subnet of a network. */
export function ipv6SubnetOf({ subnets }: Pick<NetworkSpec, 'subnets'>): Subnet | undefined {
  return subnets.find(({ cidr }) => cidr.includes(':'))
}

/** The address that SLAAC derives from a /64 and a MAC address (modified EUI-64). */
export function slaacAddress(cidr: string, macAddress: string): string {
  const digits = macAddress.replaceAll(':', '')
  const identifier = BigInt(`0x${digits.slice(0, 6)}fffe${digits.slice(6)}`) ^ (1n << 57n)
  return formatIpAddress(6, parseCidrRange(cidr)!.first + identifier)
}

/**
 * A subnet's addresses in order, without the network, broadcast, gateway and excluded addresses.
 */
export function assignableRanges({ cidr, excludedRanges, gateway }: Subnet): readonly IpRange[] {
  const { family, first, last } = parseCidrRange(cidr)!
  const taken = [...excludedRanges, ...(gateway === '' ? [] : [gateway])].map(
    (one) => parseIpRange(one)!,
  )

  const ends = family === 4 ? last - 1n : last
  const free: IpRange[] = []
  let next = first + 1n
  for (const one of taken.toSorted((a, b) => (a.first < b.first ? -1 : 1))) {
    if (one.first > next) free.push({ family, first: next, last: min(one.first - 1n, ends) })
    if (one.last >= next) next = one.last + 1n
  }

  if (next <= ends) free.push({ family, first: next, last: ends })
  return free.filter((range) => range.first <= range.last)
}

/** How many addresses ranges have. */
export function countAddresses(ranges: readonly IpRange[]): bigint {
  return ranges.reduce((sum, { first, last }) => sum + last - first + 1n, 0n)
}

/**
 * The first address after `previous` that is not taken, from the beginning again after the last:
 * one that was given back rests as long as it can. Undefined if all are taken.
 */
export function nextAddress(
  subnet: Subnet,
  taken: ReadonlySet<string>,
  previous: string | undefined,
): string | undefined {
  const ranges = assignableRanges(subnet)
  const after = previous === undefined ? 0n : parseIpAddress(previous)!.first + 1n
  const later = ranges.flatMap((range) =>
    range.last < after ? [] : [{ ...range, first: max(range.first, after) }],
  )

  for (const { family, first, last } of [...later, ...ranges]) {
    for (let value = first; value <= last; value++) {
      const text = formatIpAddress(family, value)
      if (!taken.has(text)) return text
    }
  }

  return undefined
}

const min = (a: bigint, b: bigint) => (a < b ? a : b)
const max = (a: bigint, b: bigint) => (a > b ? a : b)
