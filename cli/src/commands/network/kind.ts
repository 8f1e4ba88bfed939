/** Defines the table columns and detail view of networks. */
import {
  type BgpSpeaker,
  type BridgeMapping,
  type Network,
  type NetworkNode,
  networkKindToJSON,
  networkPhaseToJSON,
  type Subnet,
  type SubnetUsage,
} from '@keelson/shared/api'
import { type Column, count, duration, enumLabel, toneOf, yesNo } from '../../output/index.ts'
import {
  describeConditions,
  identityFields,
  type Kind,
  lifeFields,
  metaColumns,
} from '../../resource/index.ts'

/** A network's phase as a word. */
export function networkPhase({ status }: Network): string {
  return enumLabel(networkPhaseToJSON(status?.phase ?? 0), 'NETWORK_PHASE_')
}

/** Messages from the nodes on which the network is not ready. */
export function networkErrorMessages({ status }: Network): string {
  return status?.conditions.find(({ type }) => type === 'Ready')?.message ?? ''
}

/** How networks are shown. */
export const networkKind: Kind<Network> = {
  singular: 'network',
  plural: 'networks',
  id: ({ meta }) => meta?.name ?? '',
  columns: (nowMs) => [
    { title: 'NAME', cell: ({ meta }) => meta?.name ?? '' },
    { title: 'PHASE', cell: networkPhase, tone: toneOf },
    { title: 'KIND', cell: kindWord },
    { title: 'SEGMENT', cell: segment },
    { title: 'SUBNETS', cell: ({ spec }) => spec?.subnets.map(({ cidr }) => cidr).join(',') ?? '' },
    { title: 'TAKEN', cell: ({ status }) => status?.subnets.map(taken).join(',') ?? '' },
    { title: 'NODES', cell: ({ status }) => count(status?.nodes.length), right: true },
    { title: 'PORTS', cell: ({ status }) => count(status?.portCount), right: true },
    { title: 'MTU', cell: ({ status }) => count(status?.mtuBytes), right: true, wide: true },
    { title: 'TENANT', cell: ({ meta }) => meta?.tenant ?? '', wide: true },
    { title: 'MESSAGE', cell: networkErrorMessages, wide: true },
    ...metaColumns<Network>(nowMs),
  ],
  describe(network, to, nowMs) {
    const { meta, spec, status } = network
    const phase = networkPhase(network)
    to.fields([
      ...identityFields(meta),
      ['Phase', phase, toneOf(phase)],
      ['Kind', kindWord(network)],
      ['Segment', segment(network)],
      ['Bridges', spec?.bridgeMappings.map(bridgeText).join(', ') ?? ''],
      ['MTU', `${status?.mtuBytes ?? 0} bytes`],
      ['Ports', `${status?.portCount ?? 0}, see keelson network port list ${meta?.name}`],
      ['Eligible nodes', String(status?.reachableNodeCount ?? 0)],
      ['Names', spec?.domain ? `VM names resolve in ${spec.domain}` : ''],
      [
        'Tenant names',
        spec?.domain && spec.sharedWithChildren ? nameVisibility(spec.shareNames) : '',
      ],
      ['Metadata', spec?.metadata ? 'served at 169.254.169.254' : ''],
      [
        'Shared',
        spec?.sharedWithChildren
          ? `with descendant tenants${spec.routersOnly ? ', only for routers' : ''}`
          : '',
      ],
      ['Isolated', spec?.isolatePorts ? 'VMs reach only the gateway' : ''],
      ['Spoofing', spec?.allowSpoofing ? 'VMs may send from any address' : ''],
      ['IPv6 prefix', spec?.ipv6From ? `routed through ${spec.ipv6From}` : ''],
      ['SLAAC', spec?.slaac ? 'VMs derive their IPv6 addresses from their MAC addresses' : ''],
      ['BGP', bgpText(network)],
      ...lifeFields(meta, nowMs),
    ])

    const subnets = (spec?.subnets ?? []).map((subnet, index) => ({
      subnet,
      usage: status?.subnets[index],
    }))

    to.section('Subnets:', (inner) => inner.table(subnetColumns, subnets))

    const { bgpSpeakers = [], routedRanges = [] } = status ?? {}
    if (routedRanges.length > 0) {
      to.section('Routed ranges:', (inner) => inner.table(rangeColumns, routedRanges))
    }

    if (bgpSpeakers.length > 0) {
      to.section('BGP speakers:', (inner) => inner.table(speakerColumns, bgpSpeakers))
    }

    to.section('Nodes:', (inner) => inner.table(nodeColumns, status?.nodes ?? []))
    describeConditions(to, status?.conditions ?? [], nowMs)
  },
}

function kindWord({ spec }: Network): string {
  return enumLabel(networkKindToJSON(spec?.kind ?? 0), 'NETWORK_KIND_')
}

/** "7" in tunnels, "public/100" on a VLAN, "public" without a tag. */
function segment({ spec, status }: Network): string {
  if (!spec?.physicalNetwork) return String(status?.vni || '')
  return [spec.physicalNetwork, ...(status?.vlanId ? [status.vlanId] : [])].join('/')
}

/** More addresses than anybody counts. */
const ENDLESS = BigInt(Number.MAX_SAFE_INTEGER)

function taken({ totalAddresses, usedAddresses }: SubnetUsage): string {
  return totalAddresses >= ENDLESS ? `${usedAddresses}` : `${usedAddresses}/${totalAddresses}`
}

function bridgeText({ bridge, nodeSelector }: BridgeMapping): string {
  return nodeSelector === '' ? bridge : `${bridge} where ${nodeSelector}`
}

interface SubnetRow {
  readonly subnet: Subnet
  readonly usage: SubnetUsage | undefined
}

const subnetColumns: readonly Column<SubnetRow>[] = [
  { title: 'SUBNET', cell: ({ subnet }) => subnet.cidr },
  { title: 'GATEWAY', cell: ({ subnet }) => subnet.gateway || 'none' },
  { title: 'TAKEN', cell: ({ usage }) => (usage ? taken(usage) : '') },
  { title: 'EXCLUDED', cell: ({ subnet }) => subnet.excludedRanges.join(',') },
  { title: 'DHCP', cell: ({ subnet }) => yesNo(subnet.dhcp !== undefined) },
  { title: 'LEASE', cell: ({ subnet }) => lease(subnet) },
  { title: 'DNS', cell: ({ subnet }) => subnet.dhcp?.dnsServers.join(',') ?? '' },
  { title: 'DOMAINS', cell: ({ subnet }) => subnet.dhcp?.searchDomains.join(',') ?? '' },
  { title: 'NTP', cell: ({ subnet }) => subnet.dhcp?.ntpServers.join(',') ?? '', wide: true },
  { title: 'ROUTES', cell: routes },
]

function lease({ dhcp }: Subnet): string {
  return dhcp ? duration(dhcp.leaseSeconds * 1_000) : ''
}

function routes({ subnet: { dhcp } }: SubnetRow): string {
  return dhcp?.routes.map(({ destination, nextHop }) => `${destination}=${nextHop}`).join(',') ?? ''
}

const nodeColumns: readonly Column<NetworkNode>[] = [
  { title: 'NODE', cell: ({ node }) => node },
  { title: 'BRIDGE', cell: ({ bridge }) => bridge },
  { title: 'READY', cell: ({ ready }) => yesNo(ready) },
  { title: 'MESSAGE', cell: ({ message }) => message },
]

const rangeColumns: readonly Column<SubnetUsage>[] = [
  { title: 'RANGE', cell: ({ cidr }) => cidr },
  { title: 'TAKEN', cell: taken },
  { title: 'UNIT', cell: ({ cidr }) => (cidr.includes(':') ? '/64 prefixes' : 'addresses') },
]

const speakerColumns: readonly Column<BgpSpeaker>[] = [
  { title: 'NODE', cell: ({ node }) => node },
  { title: 'ADDRESS', cell: ({ addresses }) => addresses.join(',') },
  { title: 'ANNOUNCING', cell: ({ announcing }) => yesNo(announcing) },
  { title: 'MESSAGE', cell: ({ message }) => message },
]

/** "AS 64512 to 192.0.2.1 (AS 64500), BFD, password". */
function bgpText({ spec, status }: Network): string {
  if (!spec?.bgp) return ''

  const { asn, bfd, multihop, nodeSelector, peers } = spec.bgp
  const parts = [
    `AS ${asn} to ${peers.map((peer) => `${peer.address} (AS ${peer.asn})`).join(' and ')}`,
    nodeSelector && `from nodes with ${nodeSelector}`,
    multihop && 'multihop',
    bfd && 'BFD',
    status?.hasBgpPassword && 'password',
  ]

  return parts.filter(Boolean).join(', ')
}

function nameVisibility(isShared = false): string {
  return isShared
    ? 'visible to all tenants on the network'
    : 'in a private search domain per tenant'
}
