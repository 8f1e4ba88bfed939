/**
 * Allocates from the routed ranges of an external network: IPv4 addresses for floating IPs and load
 * balancers, and IPv6 prefixes for overlay networks.
 */
import { KeelsonError } from '@keelson/shared/errors'
import {
  contains,
  formatIpAddress,
  type IpRange,
  parseCidrRange,
  parseIpAddress,
} from '@keelson/shared/ip'
import type { NetworkSpec, SubnetUsage } from '@keelson/shared/model'
import { createGrouping, type Draft, type StateView } from '../../../state/index.ts'
import type { NetworkRecord } from './records.ts'
import { countAddresses, ipv6SubnetOf } from './subnets.ts'

/** The size of a /64. */
export const PREFIX_ADDRESSES: bigint = 2n ** 64n

/** How many addresses one allocation takes, by IP family. */
const STEPS = { 4: 1n, 6: PREFIX_ADDRESSES } as const

const bySource = createGrouping<NetworkRecord>(({ spec }) => spec.ipv6From ?? '')

/** The overlay networks that have a prefix from an external network, also while being deleted. */
export function networksWithPrefixFrom(
  state: StateView,
  external: string,
): readonly NetworkRecord[] {
  return bySource(state.table('network'), external)
}

/** The /64 that an overlay network has from a routed range. */
export function routedPrefixOf(spec: NetworkSpec): string | undefined {
  return spec.ipv6From === undefined ? undefined : ipv6SubnetOf(spec)?.cidr
}

/** The routed ranges of one IP family, in ascending order. */
export function routedRangesOf(spec: NetworkSpec, family: 4 | 6): readonly IpRange[] {
  return (spec.routedRanges ?? [])
    .map((cidr) => parseCidrRange(cidr)!)
    .filter((range) => range.family === family)
    .sort((a, b) => (a.first < b.first ? -1 : 1))
}

/** Whether an address or a CIDR lies within one routed range. */
export function isInRoutedRange(spec: NetworkSpec, text: string): boolean {
  if (!spec.routedRanges) return false

  const inner = parseIpAddress(text) ?? parseCidrRange(text)!
  return spec.routedRanges.some((cidr) => contains(parseCidrRange(cidr)!, inner))
}

/**
 * Takes the next free IPv4 address, or the first address of the next free /64. A released one is
 * reused last, because others may still have it in DNS and firewalls. RESOURCE_EXHAUSTED if none is
 * left.
 */
export function takeFromRoutedRanges(
  draft: Draft,
  external: string,
  family: 4 | 6,
  isTaken: (address: string) => boolean,
): string {
  const network = draft.get('network', external)!
  const cursor = `routed-${family}`
  const previous = parseIpAddress(network.last.addresses[cursor] ?? '')
  const after = previous ? previous.first + STEPS[family] : 0n

  const ranges = routedRangesOf(network.spec, family)
  const later = ranges.map((range) => ({
    ...range,
    first: range.first > after ? range.first : after,
  }))

  for (const { first, last } of [...later, ...ranges]) {
    for (let value = first; value <= last; value += STEPS[family]) {
      const address = formatIpAddress(family, value)
      if (isTaken(address)) continue

      const addresses = { ...network.last.addresses, [cursor]: address }
      draft.put('network', external, { ...network, last: { ...network.last, addresses } })
      return address
    }
  }

  throw new KeelsonError(
    'RESOURCE_EXHAUSTED',
    `network "${external}" has no ${family === 4 ? 'address' : '/64'} left in its routed ranges`,
    { details: ['release one, or have an administrator add a routed range'] },
  )
}

/** How many addresses or prefixes of each routed range are taken. */
export function routedRangeUsage(
  state: StateView,
  { meta, spec }: Pick<NetworkRecord, 'meta' | 'spec'>,
): readonly SubnetUsage[] {
  if (!spec.routedRanges) return []

  const taken = [
    ...Array.from(state.plugged.of(meta.name).addresses, (one) => parseIpAddress(one)!),
    ...networksWithPrefixFrom(state, meta.name).map(
      (one) => parseCidrRange(routedPrefixOf(one.spec)!)!,
    ),
  ]

  return spec.routedRanges.map((cidr) => {
    const range = parseCidrRange(cidr)!
    const total = countAddresses([range]) / STEPS[range.family]
    return {
      cidr,
      totalAddresses: Math.min(Number(total), Number.MAX_SAFE_INTEGER),
      usedAddresses: taken.filter((one) => contains(range, one)).length,
    }
  })
}
