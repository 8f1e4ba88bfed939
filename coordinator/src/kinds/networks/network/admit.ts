/** Validates and normalizes the spec of a network. */

import { isIP } from 'node:net'
import {
  canonicalIpAddress,
  formatIpAddress,
  overlaps,
  parseCidrRange,
  parseIpAddress,
  parseIpRange,
} from '@keelson/shared/ip'
import type { DhcpOptions, NetworkSpec, Subnet } from '@keelson/shared/model'
import { checkName, parseSelector } from '@keelson/shared/model'
import { refuseField, withFieldPath } from '../../common/rules.ts'
import { admitRange } from './admit-range.ts'
import { admitRouting } from './admit-routing.ts'
import { INTEGRATION_BRIDGE } from './records.ts'
import { assignableRanges, countAddresses } from './subnets.ts'

const LEASE_SECONDS = 3_600
const PACKET_BYTES = { least: 1_280, most: 9_216 } as const
const DOMAIN = /^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$/i
/** Names that agents accept for the bridge of an external network. */
export const BRIDGE_NAME = /^(?!\.{1,2}$)[\w.-]{1,15}$/
/** The range that agents accept. */
const LEASE_RANGE = { least: 60, most: 2 ** 31 } as const

/** The spec in canonical form; INVALID_ARGUMENT with the path of the field. */
export function admitNetworkSpec(spec: NetworkSpec): NetworkSpec {
  const { bridgeMappings, kind, mtuBytes, physicalNetwork, subnets, vlanId, vni } = spec
  const isTunnel = kind === 'Geneve'
  if (kind === 'Vxlan') {
    refuseField(
      'spec.kind',
      'VXLAN is limited to 4,095 networks and not supported; omit the field to use Geneve',
    )
  }

  if (isTunnel !== (physicalNetwork === '')) {
    refuseField(
      'spec.physical_network',
      isTunnel
        ? 'must be empty for an overlay network'
        : `${kind} requires a physical network name, such as "public"`,
    )
  }

  if (!isTunnel) {
    withFieldPath('spec.physical_network', () => checkName('physical network', physicalNetwork))
  }

  if (vlanId > 4_094 || (vlanId > 0 && kind !== 'Vlan')) {
    refuseField(
      'spec.vlan_id',
      kind === 'Vlan' ? `${vlanId} is not between 1 and 4094` : 'applies only to VLAN networks',
    )
  }

  if (vni >= 2 ** 24 || (vni > 0 && !isTunnel)) {
    refuseField(
      'spec.vni',
      isTunnel ? `${vni} is not between 1 and 16777215` : 'applies only to overlay networks',
    )
  }

  if (mtuBytes !== 0 && (mtuBytes < PACKET_BYTES.least || mtuBytes > PACKET_BYTES.most)) {
    refuseField(
      'spec.mtu_bytes',
      `${mtuBytes} is not between ${PACKET_BYTES.least} and ${PACKET_BYTES.most}`,
    )
  }

  for (const [index, { bridge, nodeSelector }] of bridgeMappings.entries()) {
    const path = `spec.bridge_mappings[${index}]`
    withFieldPath(`${path}.node_selector`, () => parseSelector(nodeSelector))

    if (bridge === INTEGRATION_BRIDGE) {
      refuseField(`${path}.bridge`, `${bridge} is reserved for overlay networks`)
    }

    if (!BRIDGE_NAME.test(bridge)) {
      refuseField(`${path}.bridge`, `"${bridge}" is not a valid bridge name`)
    }
  }

  const admitted = subnets.map((subnet, index) => admitSubnet(subnet, `spec.subnets[${index}]`))
  const families = admitted.map(({ cidr }) => parseCidrRange(cidr)!.family)
  if (new Set(families).size !== families.length) {
    refuseField('spec.subnets', 'at most one IPv4 and one IPv6 subnet are allowed')
  }

  // Absent unless requested, as in records from older versions.
  const {
    domain = '',
    metadata,
    routersOnly,
    shareNames,
    ...others
  } = admitRouting({ ...spec, subnets: admitted })

  if (routersOnly && spec.kind === 'Geneve') {
    refuseField('spec.routers_only', 'applies only to external networks')
  }

  const rest = {
    ...others,
    ...(metadata && { metadata }),
    ...(routersOnly && { routersOnly }),
    ...(shareNames && { shareNames }),
  }
  if (domain === '') return { ...rest, subnets: admitted }

  if (!DOMAIN.test(domain)) {
    refuseField('spec.domain', `"${domain.slice(0, 80)}" is not a valid domain name`)
  }

  return { ...rest, subnets: admitted, domain: domain.toLowerCase() }
}

function admitSubnet(subnet: Subnet, path: string): Subnet {
  const { cidr, dhcp, excludedRanges, gateway } = subnet
  const whole = admitRange(cidr, `${path}.cidr`).range
  if (countAddresses([whole]) < 4n) {
    refuseField(
      `${path}.cidr`,
      `${cidr} is too small: a subnet needs addresses for at least two VMs`,
    )
  }

  const isInside = (one: string) => {
    const range = parseIpRange(one)
    return range && overlaps(whole, range) && range.first >= whole.first && range.last <= whole.last
  }

  if (gateway !== '' && (isIP(gateway) === 0 || !isInside(gateway))) {
    refuseField(`${path}.gateway`, `"${gateway.slice(0, 80)}" is not an address within ${cidr}`)
  }

  const gatewayAt = parseIpAddress(gateway)?.first
  if (whole.family === 4 && (gatewayAt === whole.first || gatewayAt === whole.last)) {
    refuseField(
      `${path}.gateway`,
      `${gateway} is the ${gatewayAt === whole.first ? 'network' : 'broadcast'} address of ${cidr}; use a host address`,
    )
  }

  for (const [index, one] of excludedRanges.entries()) {
    if (!isInside(one)) {
      refuseField(
        `${path}.excluded_ranges[${index}]`,
        `"${one.slice(0, 80)}" is not within ${cidr}`,
      )
    }
  }

  const admitted = {
    ...subnet,
    cidr: `${formatIpAddress(whole.family, whole.first)}/${cidr.slice(cidr.indexOf('/') + 1)}`,
    gateway: gateway === '' ? '' : canonicalIpAddress(gateway),
  }
  if (assignableRanges(admitted).length === 0) {
    refuseField(path, `no address in ${cidr} is left for VMs`)
  }

  return dhcp ? { ...admitted, dhcp: admitDhcp(dhcp, whole.family, `${path}.dhcp`) } : admitted
}

function admitDhcp(dhcp: DhcpOptions, family: 4 | 6, path: string): DhcpOptions {
  const { dnsServers, leaseSeconds, ntpServers, routes, searchDomains } = dhcp
  const { least, most } = LEASE_RANGE
  if (leaseSeconds !== 0 && (leaseSeconds < least || leaseSeconds > most)) {
    refuseField(
      `${path}.lease_seconds`,
      `must be between ${least} and ${most}, got ${leaseSeconds}`,
    )
  }

  const addresses = { dns_servers: dnsServers, ntp_servers: ntpServers }
  for (const [field, list] of Object.entries(addresses)) {
    for (const [index, one] of list.entries()) {
      if (isIP(one) !== family) {
        refuseField(
          `${path}.${field}[${index}]`,
          `"${one.slice(0, 80)}" is not an IPv${family} address`,
        )
      }
    }
  }

  for (const [index, one] of searchDomains.entries()) {
    if (!DOMAIN.test(one)) {
      refuseField(
        `${path}.search_domains[${index}]`,
        `"${one.slice(0, 80)}" is not a valid domain name`,
      )
    }
  }

  for (const [index, { destination, nextHop }] of routes.entries()) {
    if (
      parseCidrRange(destination)?.family !== family ||
      isIP(nextHop) !== family ||
      `${destination}${nextHop}`.includes('%')
    ) {
      refuseField(`${path}.routes[${index}]`, 'needs a network and the address of the next hop')
    }
  }

  return {
    ...dhcp,
    leaseSeconds: leaseSeconds || LEASE_SECONDS,
    dnsServers: dnsServers.map(canonicalIpAddress),
    ntpServers: ntpServers.map(canonicalIpAddress),
  }
}
