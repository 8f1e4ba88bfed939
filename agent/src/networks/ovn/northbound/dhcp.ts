/** Builds the OVN northbound rows for DHCP. */
import { BlockList, isIP, isIPv4, isIPv6 } from 'node:net'
import type { DhcpSpec, SubnetSpec } from '@keelson/shared/node-items'
import type { Network } from '../desired-state.ts'
import type { Row } from '../row-diff.ts'
import { localPrivateDomains, NAME_SERVER } from './dns.ts'
import { METADATA_ADDRESS } from './metadata.ts'
import { derivedMac, stripPrefixLength } from './ports.ts'

/** Next hop of what is on the same wire. */
const ON_LINK = '0.0.0.0'
/** Who answers in a network without a gateway. */
const SERVER_ADDRESS = '169.254.0.1'

/** One row for each subnet that uses DHCP, and for IPv4 one more for each private domain. */
export function dhcpRows({ ports, spec, uid }: Network): readonly Row[] {
  const { key, mtuBytes, subnets } = spec
  // The same on every node, because VMs migrate.
  const server = derivedMac('dhcp', key)
  return subnets.flatMap((subnet) => {
    const { cidr, dhcp } = subnet
    if (dhcp === undefined) return []

    const row = (options: Record<string, string>, privateDomain?: string): Row => ({
      table: 'DHCP_Options',
      uid: markOf(uid, cidr, privateDomain),
      network: uid,
      columns: { cidr, options },
    })
    if (isIPv6(stripPrefixLength(cidr))) {
      return row({
        server_id: server,
        ...(spec.slaac && { dhcpv6_stateless: 'true' }),
        ...names('dns_server', dhcp.dnsServers.filter(isIPv6)),
      })
    }

    return [undefined, ...localPrivateDomains(ports)].map((privateDomain) => {
      const searchDomains = searchListOf(dhcp, spec.domain, privateDomain)
      const options = versionFourOptions(subnet, { ...dhcp, searchDomains }, spec)
      return row({ server_mac: server, mtu: String(mtuBytes), ...options }, privateDomain)
    })
  })
}

/** The mark of the row that answers one of these addresses, as a list; empty if none does. */
export function dhcpRowTags(
  { spec, uid }: Network,
  addresses: readonly string[],
  family: 4 | 6,
  privateDomain?: string,
): readonly string[] {
  const [own] = addresses.filter((address) => isIP(address) === family)
  const subnet = spec.subnets.find(({ cidr, dhcp }) => own && dhcp && isWithin(own, cidr))
  return subnet ? [markOf(uid, subnet.cidr, privateDomain)] : []
}

/** A tenant's own VMs come before their namesakes in the network's domain. */
function searchListOf(
  { searchDomains }: DhcpSpec,
  domain: string | undefined,
  privateDomain: string | undefined,
): readonly string[] {
  if (domain === undefined) return searchDomains

  const list = searchDomains.length === 0 ? [domain] : searchDomains
  if (privateDomain === undefined) return list
  return list.toSpliced(
    list.includes(domain) ? list.indexOf(domain) : list.length,
    0,
    privateDomain,
  )
}

function versionFourOptions(
  { gateway }: SubnetSpec,
  dhcp: DhcpSpec,
  { domain, hasMetadata }: Network['spec'],
): Record<string, string> {
  const { leaseSeconds, ntpServers, searchDomains } = dhcp
  const known = dhcp.dnsServers.filter(isIPv4)
  const isOwn = known.length === 0 && domain !== undefined
  const dnsServers = isOwn ? [NAME_SERVER] : known
  const routes = [
    ...dhcp.routes.filter(({ nextHop }) => isIPv4(nextHop)),
    ...[...(isOwn ? [NAME_SERVER] : []), ...(hasMetadata ? [METADATA_ADDRESS] : [])].map(
      (address) => ({ destination: `${address}/32`, nextHop: ON_LINK }),
    ),
  ]

  // A client that receives static routes ignores the router option.
  const way = gateway && routes.length > 0 ? [{ destination: '0.0.0.0/0', nextHop: gateway }] : []
  const all = [...routes, ...way].flatMap(({ destination, nextHop }) => [destination, nextHop])
  return {
    server_id: gateway || SERVER_ADDRESS,
    lease_time: String(leaseSeconds),
    ...(gateway && { router: gateway }),
    ...names('dns_server', dnsServers),
    ...names('ntp_server', ntpServers.filter(isIPv4)),
    ...names('classless_static_route', all),
    ...(searchDomains.length > 0 && { domain_search_list: `"${searchDomains.join(',')}"` }),
  }
}

function names(option: string, values: readonly string[]): Record<string, string> {
  return values.length > 0 ? { [option]: `{${values.join(', ')}}` } : {}
}

function markOf(network: string, cidr: string, privateDomain?: string): string {
  return privateDomain ? `${network}/${cidr}/${privateDomain}` : `${network}/${cidr}`
}

function isWithin(address: string, cidr: string): boolean {
  const network = stripPrefixLength(cidr)
  if (isIP(network) !== isIP(address)) return false

  const family = isIPv6(address) ? 'ipv6' : 'ipv4'
  const list = new BlockList()
  list.addSubnet(network, Number(cidr.slice(network.length + 1)), family)
  return list.check(address, family)
}
