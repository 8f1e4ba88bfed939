/** The flags that set and change a network's subnets. */

import { isIP } from 'node:net'
import type { DhcpOptions, Route, Subnet } from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { cidrContains } from '../../resource/index.ts'
import {
  changedList,
  durationMs,
  type ListChange,
  optionalToggle,
  orNone,
  repeated,
  texts,
} from '../../verb/index.ts'

/** The address before the "/" or the "-". */
const addressIn = (text: string) => text.replace(/[/-].*$/, '')
const familyOf = (text: string) => isIP(addressIn(text))

/** What there is to say about subnets. */
export const subnetFlags = {
  subnet: repeated(
    'cidr|none',
    'subnet in CIDR notation, such as 10.1.0.0/24; at most one IPv4 and one IPv6',
    orNone((value) => withFamily(value, 'a network such as 10.1.0.0/24')),
  ),
  gateway: texts(
    'address|none',
    `gateway address of a subnet, or "none" (default: the subnet's first address)`,
  ),
  exclude: texts(
    'range|none',
    'addresses to exclude from allocation, such as 10.1.0.2-10.1.0.9; may be repeated',
  ),
  dhcp: optionalToggle('disable DHCP; guests must configure their addresses statically'),
  dns: texts('address|none', 'DNS servers to announce by DHCP; may be repeated'),
  domain: texts('name|none', 'DNS search domains to announce by DHCP; may be repeated'),
  ntp: texts('address|none', 'NTP servers to announce by DHCP; may be repeated'),
  route: repeated(
    'network=address|none',
    'static route to announce by DHCP; may be repeated',
    orNone(parseRoute),
  ),
  lease: durationMs('DHCP lease time (default: 1h)'),
}

/** What `subnetFlags` give. */
export interface SubnetValues {
  readonly subnet: readonly string[]
  readonly gateway: readonly string[]
  readonly exclude: readonly string[]
  readonly dhcp: boolean | undefined
  readonly dns: readonly string[]
  readonly domain: readonly string[]
  readonly ntp: readonly string[]
  readonly route: ListChange<Route>
  readonly lease: number | undefined
}

/**
 * Subnets with what the flags say of them changed; lists are replaced. Raises INVALID_ARGUMENT for
 * what no subnet is there for.
 */
export function applySubnetFlags(flags: SubnetValues, before: readonly Subnet[]): Subnet[] {
  const cidrs = changedList(flags.subnet)
  const subnets = before.flatMap((subnet) => {
    const cidr = cidrs.find((one) => familyOf(one) === familyOf(subnet.cidr))
    if (cidr === undefined) return flags.subnet.includes('none') ? [] : subnet

    // Guests have the gateway in their routes: it moves only if the subnet no longer contains it.
    const moves =
      subnet.gateway === firstAddress(subnet.cidr) && !cidrContains(cidr, subnet.gateway)

    return { ...subnet, cidr, gateway: moves ? firstAddress(cidr) : subnet.gateway }
  })

  for (const cidr of cidrs) {
    if (subnets.some((subnet) => subnet.cidr === cidr)) continue

    const gateway = firstAddress(cidr)
    subnets.push({ cidr, gateway, excludedRanges: [], dhcp: dhcpOf(flags, cidr) })
  }

  checkFamilies(flags, subnets)
  return subnets.map((subnet) => changed(subnet, flags))
}

function changed(subnet: Subnet, flags: SubnetValues): Subnet {
  const { cidr } = subnet
  const isHere = (text: string) => text === 'none' || familyOf(text) === familyOf(cidr)
  const [gateway = ''] = changedList(flags.gateway.filter(isHere), [subnet.gateway])
  const isTold = flags.dhcp ?? (subnet.dhcp !== undefined || tells(flags, cidr))
  return {
    cidr,
    gateway,
    excludedRanges: changedList(flags.exclude.filter(isHere), subnet.excludedRanges),
    dhcp: isTold ? dhcpOf(flags, cidr, subnet.dhcp) : undefined,
  }
}

function dhcpOf(flags: SubnetValues, cidr: string, before?: DhcpOptions): DhcpOptions {
  const isHere = (text: string) => text === 'none' || familyOf(text) === familyOf(cidr)
  return {
    leaseSeconds:
      flags.lease === undefined ? (before?.leaseSeconds ?? 0) : Math.ceil(flags.lease / 1_000),
    dnsServers: changedList(flags.dns.filter(isHere), before?.dnsServers),
    searchDomains: changedList(flags.domain, before?.searchDomains),
    ntpServers: changedList(flags.ntp.filter(isHere), before?.ntpServers),
    routes: changedList(
      flags.route.filter((route) => route === 'none' || isHere(route.destination)),
      before?.routes,
    ),
  }
}

/** Addresses advertised to guests, by flag. */
const told = ({ dns, ntp, route }: SubnetValues) => ({
  dns: changedList(dns),
  ntp: changedList(ntp),
  route: changedList(route).map(({ destination }) => destination),
})

function tells(flags: SubnetValues, cidr: string): boolean {
  const all = Object.values(told(flags)).flat()
  const isForAll = changedList(flags.domain).length > 0 || flags.lease !== undefined
  return isForAll || all.some((one) => familyOf(one) === familyOf(cidr))
}

function checkFamilies(flags: SubnetValues, subnets: readonly Subnet[]): void {
  const { exclude, gateway } = flags
  const answers = told(flags)
  const given = { gateway: changedList(gateway), exclude: changedList(exclude), ...answers }
  for (const [flag, values] of Object.entries(given)) {
    for (const one of values) {
      withFamily(one, 'an IP address', `--${flag}: `)

      if (!subnets.some(({ cidr }) => familyOf(cidr) === familyOf(one))) {
        throw usageError(`--${flag}: the network has no IPv${familyOf(one)} --subnet for ${one}`)
      }
    }
  }

  const isTold = Object.values(answers).flat().length + changedList(flags.domain).length > 0
  if (flags.dhcp === false && (isTold || flags.lease !== undefined)) {
    throw usageError(
      '--no-dhcp cannot be combined with DHCP options such as servers, domains or routes',
    )
  }
}

function withFamily(text: string, what: string, where = ''): string {
  if (familyOf(text) !== 0) return text
  throw usageError(`${where}"${text}" is not ${what}`)
}

/** The address after that of the network, which ends in zeros. */
export function firstAddress(cidr: string): string {
  const network = addressIn(cidr)
  if (network.endsWith('::')) return `${network}1`

  const base = isIP(network) === 4 ? 10 : 16
  return network.replace(/[^.:]+$/, (last) => (Number.parseInt(last, base) + 1).toString(base))
}

function parseRoute(value: string): Route {
  const [destination = '', nextHop = '', ...rest] = value.split('=')
  if (familyOf(destination) === 0 || isIP(nextHop) === 0 || rest.length > 0) {
    throw usageError(`"${value}" must have the form 10.30.0.0/16=10.1.0.9`)
  }

  return { destination, nextHop }
}
