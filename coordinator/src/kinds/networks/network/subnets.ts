/** Finds the assignable addresses of a network's subnets. */
import {
  formatIpAddress,
  type IpRange,
  parseCidrRange,
  parseIpAddress,
  parseIpRange,
  subtractRanges,
} from '@keelson/shared/ip'
import type { NetworkSpec, Subnet } from '@keelson/shared/model'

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

  const hosts = { family, first: first + 1n, last: family === 4 ? last - 1n : last }
  return subtractRanges(hosts, taken)
}

/** The subnet without the addresses of the network's BGP peers, which are upstream routers. */
export function withoutPeers(subnet: Subnet, { bgp }: Pick<NetworkSpec, 'bgp'>): Subnet {
  const peers = bgp?.peers.map(({ address }) => address) ?? []
  return { ...subnet, excludedRanges: [...subnet.excludedRanges, ...peers] }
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

/**
 * The last address that is not taken. A large subnet is searched from the end of its first block of
 * 65,536, which keeps an IPv6 address short. Undefined if all are taken.
 */
export function lastFreeAddress(subnet: Subnet, taken: ReadonlySet<string>): string | undefined {
  const ranges = assignableRanges(subnet)
  const blockEnd = (ranges[0]?.first ?? 0n) | 0xffffn
  for (const { family, first, last } of ranges.toReversed()) {
    for (let value = last < blockEnd ? last : blockEnd; value >= first; value--) {
      const text = formatIpAddress(family, value)
      if (!taken.has(text)) return text
    }
  }

  return nextAddress(subnet, taken, undefined)
}

const max = (a: bigint, b: bigint) => (a > b ? a : b)
