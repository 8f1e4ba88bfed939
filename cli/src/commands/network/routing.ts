/** The flags for a network's routed ranges, BGP settings and routed IPv6 prefix. */
import { isIP } from 'node:net'
import { type BgpPeer, BgpSettings, type NetworkSpec } from '@keelson/shared/api'
import { BGP_PASSWORD } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import { readText } from '../../files/index.ts'
import {
  type Arguments,
  changedList,
  type Invocation,
  optionalToggle,
  orNone,
  repeated,
  text,
  texts,
  wholeNumber,
} from '../../verb/index.ts'

const LAST_ASN = 2 ** 32 - 2

/** Flags of both `create` and `update`. */
export const routingFlags = {
  ipv6From: text('network|none', 'take a routed IPv6 /64 from this external network'),
  slaac: optionalToggle('assign IPv6 addresses by DHCPv6, as new networks do; --slaac uses SLAAC'),
  routedRange: texts(
    'cidr|none',
    'range that the upstream router forwards to an external network; may be repeated',
  ),
  bgpAsn: wholeNumber('number', 'AS number with which nodes announce the routed ranges', [
    1,
    LAST_ASN,
  ]),
  bgpPeer: repeated(
    'address=asn|none',
    'upstream BGP router, or "none" to turn BGP off; may be repeated',
    orNone(parsePeer),
  ),
  bgpNodes: text(
    'selector',
    "labels of the BGP speakers (default: nodes with the network's bridge)",
  ),
  bgpPasswordFile: text('file|none', 'file with the TCP MD5 password of the BGP sessions', {
    complete: 'file',
  }),
  bfd: optionalToggle('run BGP without BFD, as new networks do; --bfd enables it'),
  bgpMultihop: optionalToggle(
    'require directly connected BGP peers, as new networks do; --bgp-multihop allows others',
  ),
}

/** What `routingFlags` give. */
export type RoutingValues = Invocation<Arguments, typeof routingFlags>['flags']

/** The spec with the flags applied. Raises INVALID_ARGUMENT for incomplete BGP settings. */
export function withRouting(spec: NetworkSpec, flags: RoutingValues): NetworkSpec {
  return {
    ...spec,
    routedRanges: changedList(flags.routedRange, spec.routedRanges),
    bgp: changedBgp(spec.bgp, flags),
    ipv6From: flags.ipv6From === 'none' ? '' : (flags.ipv6From ?? spec.ipv6From),
    slaac: flags.slaac ?? spec.slaac,
  }
}

function changedBgp(
  before: BgpSettings | undefined,
  flags: RoutingValues,
): BgpSettings | undefined {
  const { bfd, bgpAsn, bgpMultihop, bgpNodes } = flags
  const peers = changedList(flags.bgpPeer, before?.peers)
  if (peers.length === 0) {
    if (bgpAsn || bgpNodes || bfd || bgpMultihop) {
      throw usageError('BGP needs --bgp-peer, such as --bgp-peer 192.0.2.1=64500')
    }

    return undefined
  }

  const asn = bgpAsn ?? before?.asn
  if (asn === undefined) throw usageError('BGP needs --bgp-asn, such as --bgp-asn 64512')

  return BgpSettings.fromPartial({
    asn,
    peers,
    nodeSelector: bgpNodes ?? before?.nodeSelector ?? '',
    bfd: bfd ?? before?.bfd ?? false,
    multihop: bgpMultihop ?? before?.multihop ?? false,
  })
}

function parsePeer(value: string): BgpPeer {
  const [, address = '', asn] = /^(.+)=(\d{1,10})$/.exec(value) ?? []
  if (isIP(address) === 0 || Number(asn) > LAST_ASN) {
    throw usageError(`"${value}" must have the form 192.0.2.1=64500`)
  }

  return { address, asn: Number(asn) }
}

/** The new password; empty to clear it, and undefined to keep it. */
export async function readBgpPassword({
  bgpPasswordFile: file,
}: RoutingValues): Promise<string | undefined> {
  if (file === undefined) return undefined
  if (file === 'none') return ''

  const password = (await readText(file)).replace(/\r?\n$/, '')
  if (BGP_PASSWORD.test(password)) return password
  throw usageError(
    `${file} must have 1 to 80 printable ASCII characters, without double quotes and backslashes`,
  )
}
