/** Validates and normalizes a network's routed ranges, BGP settings and routed prefix. */

import { canonicalIpAddress, overlaps, parseCidrRange, parseIpAddress } from '@keelson/shared/ip'
import {
  type BgpSettings,
  checkScopedName,
  type NetworkSpec,
  parseSelector,
} from '@keelson/shared/model'
import { checkUnique, refuseField, withFieldPath } from '../../common/rules.ts'
import { admitRange, checkDisjoint } from './admit-range.ts'
import { PREFIX_ADDRESSES } from './routed-ranges.ts'
import { countAddresses, ipv6SubnetOf } from './subnets.ts'

/** AS_TRANS and the last numbers of 16 and 32 bits, which no session may use. */
const RESERVED_ASNS: readonly number[] = [0, 23_456, 65_535, 2 ** 32 - 1]

/** Takes a spec with admitted subnets. Fields that are not set stay absent, as in older records. */
export function admitRouting(spec: NetworkSpec): NetworkSpec {
  const { bgp, ipv6From, routedRanges = [], slaac, ...others } = spec

  if (spec.kind === 'Geneve') {
    if (routedRanges.length > 0 || bgp) {
      refuseField(bgp ? 'spec.bgp' : 'spec.routed_ranges', 'applies only to external networks')
    }

    checkIpv6Subnet(spec)

    // An empty source stays until `withStoredPrefix` has released the prefix.
    return { ...others, ...(ipv6From !== undefined && { ipv6From }), ...(slaac && { slaac }) }
  }

  if (ipv6From || slaac) {
    refuseField(slaac ? 'spec.slaac' : 'spec.ipv6_from', 'applies only to overlay networks')
  }

  if (routedRanges.length === 0) {
    if (bgp) refuseField('spec.bgp', 'the network has no routed range to announce')
    return others
  }

  return { ...others, routedRanges: admitRoutedRanges(spec), ...(bgp && { bgp: admitBgp(bgp) }) }
}

function checkIpv6Subnet(spec: NetworkSpec): void {
  const { ipv6From, slaac } = spec
  if (!ipv6From && !slaac) return
  if (ipv6From) withFieldPath('spec.ipv6_from', () => checkScopedName('network', ipv6From))

  const path = ipv6From ? 'spec.ipv6_from' : 'spec.slaac'
  const subnet = ipv6SubnetOf(spec)
  if (!subnet) {
    if (!ipv6From) refuseField(path, 'the network has no IPv6 subnet')
    return
  }

  if (!subnet.cidr.endsWith('/64')) refuseField(path, `needs a /64, not ${subnet.cidr}`)
  if (subnet.gateway === '') refuseField(path, `needs a gateway in ${subnet.cidr}`)
}

function admitRoutedRanges({ routedRanges = [], subnets }: NetworkSpec): readonly string[] {
  const admitted = routedRanges.map((text, index) => {
    const path = `spec.routed_ranges[${index}]`
    const { cidr, range } = admitRange(text, path)
    if (range.family === 6 && countAddresses([range]) < PREFIX_ADDRESSES) {
      refuseField(path, `${cidr} is smaller than the /64 that one network gets`)
    }

    // Routers need an address and a next hop of the same family on the link.
    const link = subnets.find((one) => parseCidrRange(one.cidr)!.family === range.family)
    if (!link?.gateway) {
      return refuseField(path, `${cidr} needs an IPv${range.family} subnet with a gateway`)
    }

    if (overlaps(parseCidrRange(link.cidr)!, range)) {
      refuseField(path, `${cidr} overlaps the network's own subnet ${link.cidr}`)
    }

    return { cidr, range }
  })

  checkDisjoint(admitted, 'spec.routed_ranges')
  return admitted.map(({ cidr }) => cidr)
}

function admitBgp(bgp: BgpSettings): BgpSettings {
  checkAsn(bgp.asn, 'spec.bgp.asn')
  withFieldPath('spec.bgp.node_selector', () => parseSelector(bgp.nodeSelector))
  if (bgp.bfd && bgp.multihop) refuseField('spec.bgp.bfd', 'needs directly connected peers')
  if (bgp.peers.length === 0) refuseField('spec.bgp.peers', 'needs at least one peer')

  const peers = bgp.peers.map(({ address, asn }, index) => {
    const path = `spec.bgp.peers[${index}]`
    checkAsn(asn, `${path}.asn`)
    return { address: admitPeerAddress(address, `${path}.address`), asn }
  })

  checkUnique(
    'spec.bgp.peers',
    peers.map(({ address }) => address),
  )

  return { ...bgp, peers }
}

function admitPeerAddress(text: string, path: string): string {
  const family = text.includes('%') ? undefined : parseIpAddress(text)?.family
  if (!family) refuseField(path, `"${text}" is not an IP address`)

  const address = canonicalIpAddress(text)
  admitRange(`${address}/${family === 4 ? 32 : 128}`, path)
  return address
}

function checkAsn(asn: number, path: string): void {
  if (RESERVED_ASNS.includes(asn)) {
    refuseField(path, `${asn} is not a usable AS number; private ones are 64512 to 65534`)
  }
}
