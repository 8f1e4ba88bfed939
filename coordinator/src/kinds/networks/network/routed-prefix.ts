/** Gives an overlay network its IPv6 subnet from the routed ranges of an external network. */
import { KeelsonError } from '@keelson/shared/errors'
import type { NetworkSpec } from '@keelson/shared/model'
import type { Draft } from '../../../state/index.ts'
import { refuseStillDeleting, requireFound } from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { admitNetworkSpec } from './admit.ts'
import { mayUseNetwork } from './records.ts'
import {
  isInRoutedRange,
  networksWithPrefixFrom,
  routedPrefixOf,
  routedRangesOf,
  takeFromRoutedRanges,
} from './routed-ranges.ts'
import { ipv6SubnetOf } from './subnets.ts'

/**
 * Completes a spec that names only one half of the stored prefix. A manifest has the source and
 * not the allocated subnet, and an older client returns the subnet without its source. An empty
 * source releases the prefix.
 */
export function withStoredPrefix(spec: NetworkSpec, stored: NetworkSpec | undefined): NetworkSpec {
  if (spec.ipv6From === '') return withoutPrefix(spec, stored && routedPrefixOf(stored))
  if (stored?.ipv6From === undefined) return spec

  const prefix = ipv6SubnetOf(stored)!
  const asked = ipv6SubnetOf(spec)
  if (spec.ipv6From === undefined && asked?.cidr === prefix.cidr) {
    return admitNetworkSpec({ ...spec, ipv6From: stored.ipv6From })
  }

  if (spec.ipv6From === stored.ipv6From && !asked) {
    return { ...spec, subnets: [...spec.subnets, prefix] }
  }

  return spec
}

function withoutPrefix(spec: NetworkSpec, prefix: string | undefined): NetworkSpec {
  const { ipv6From: _, slaac, ...others } = spec
  const subnets = spec.subnets.filter(({ cidr }) => cidr !== prefix)
  return { ...others, subnets, ...(slaac && ipv6SubnetOf({ subnets }) && { slaac }) }
}

/**
 * Claims the /64 that the spec names, or adds a free one. Raises NOT_FOUND for an external network
 * that the owner may not use, FAILED_PRECONDITION for a prefix outside its routed ranges or in use,
 * and RESOURCE_EXHAUSTED if none is left.
 */
export function claimPrefix(
  draft: Draft,
  owner: { readonly name: string; readonly tenant: string },
  spec: NetworkSpec,
): NetworkSpec {
  const source = spec.ipv6From
  if (source === undefined) return spec

  const external = usableSource(draft, owner.tenant, source)
  const others = networksWithPrefixFrom(draft.state, source).filter(
    ({ meta }) => meta.name !== owner.name,
  )

  const holders = new Map(others.map((one) => [routedPrefixOf(one.spec), one.meta.name]))

  const asked = routedPrefixOf(spec)
  if (asked === undefined) {
    const first = takeFromRoutedRanges(draft, source, 6, (one) => holders.has(`${one}/64`))
    return withSubnet(spec, first)
  }

  if (!isInRoutedRange(external, asked)) {
    refusePrecondition(
      `${asked} of network "${owner.name}" is not in a routed range of network "${source}"`,
      'omit the IPv6 subnet to get a free prefix',
    )
  }

  if (holders.has(asked)) {
    refusePrecondition(
      `${asked} of network "${owner.name}" overlaps the prefix of network "${holders.get(asked)}"`,
      'omit the IPv6 subnet to get a free prefix',
    )
  }

  return spec
}

function usableSource(draft: Draft, tenant: string, name: string): NetworkSpec {
  const found = draft.get('network', name)
  const usable = found && mayUseNetwork(tenant, found) ? found : undefined
  const { meta, spec } = requireFound(usable, 'network', name)
  if (meta.deletionRequestedAt !== undefined) refuseStillDeleting('network', name)

  if (routedRangesOf(spec, 6).length === 0) {
    throw new KeelsonError('FAILED_PRECONDITION', `network "${name}" has no routed IPv6 range`, {
      details: ['an administrator can add one to an external network with --routed-range'],
    })
  }

  return spec
}

/** `first` is the first address of a /64, so its canonical text ends in "::". */
function withSubnet(spec: NetworkSpec, first: string): NetworkSpec {
  const dhcp = { leaseSeconds: 0, dnsServers: [], searchDomains: [], ntpServers: [], routes: [] }
  const subnet = { cidr: `${first}/64`, gateway: `${first}1`, excludedRanges: [], dhcp }
  return admitNetworkSpec({ ...spec, subnets: [...spec.subnets, subnet] })
}
