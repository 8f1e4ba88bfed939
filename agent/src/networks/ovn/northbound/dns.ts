/** Builds the OVN northbound rows for VM DNS names. Each node answers its own guests. */
import { isIPv4 } from 'node:net'
import type { Network, Port } from '../desired-state.ts'
import type { Row } from '../row-diff.ts'
import { derivedMac } from './ports.ts'

/**
 * The DNS server address if none is configured. No server has to exist there: queries to port 53
 * are intercepted, but guests need an address to send them to.
 */
export const NAME_SERVER = '169.254.0.53'

/** The DNS records of a network that has a domain, and the port that receives queries. */
export function dnsRows({ ports, spec, uid }: Network): readonly Row[] {
  const { domain, key } = spec
  if (domain === undefined) return []

  const records = Object.fromEntries(recordsOf(ports, domain))
  const door = dnsPortTag(uid)
  const addresses = [`${derivedMac('names', key)} ${NAME_SERVER}`]
  const columns = { name: door, type: '', addresses, port_security: [], options: {} }
  return [
    { table: 'DNS', uid: dnsRowTag(uid), network: uid, columns: { records } },
    { table: 'Logical_Switch_Port', uid: door, network: uid, columns },
  ]
}

/** The private search domains of the guests on this node. */
export function localPrivateDomains(ports: readonly Port[]): readonly string[] {
  return [...new Set(ports.flatMap(({ isOurs, spec }) => (isOurs && spec.privateDomain) || []))]
}

/** Any guest can query any address, so private names have no reverse records. */
function recordsOf(ports: readonly Port[], domain: string): ReadonlyMap<string, string> {
  const records = new Map<string, string>()
  const add = (name: string, value: string): unknown =>
    records.set(name.toLowerCase(), value.toLowerCase())

  const byDomain = Map.groupBy(ports, ({ spec }) => spec.privateDomain)
  const published = byDomain.get(undefined) ?? []
  const publishedHosts = addressesByHost(published)
  for (const [host, addresses] of publishedHosts) add(`${host}.${domain}`, addresses)

  for (const port of published) {
    for (const address of port.spec.addresses) {
      add(reverseOf(address), `${hostnamesOf(port)[0]}.${domain}`)
    }
  }

  for (const privateDomain of localPrivateDomains(ports)) {
    // OVN does not answer for unknown names, and a resolver may stop its search at a timeout.
    for (const [host, addresses] of publishedHosts) add(`${host}.${privateDomain}`, addresses)

    for (const [host, addresses] of addressesByHost(byDomain.get(privateDomain)!)) {
      add(`${host}.${privateDomain}`, addresses)

      // Many resolvers also apply the search list to a full name that was not found.
      add(`${host}.${domain}.${privateDomain}`, addresses)
    }
  }

  return records
}

/** The addresses of all of a VM's ports, as OVN takes them. */
function addressesByHost(ports: readonly Port[]): ReadonlyMap<string, string> {
  const found = new Map<string, string>()
  for (const port of ports.filter(({ spec }) => spec.addresses.length > 0)) {
    for (const host of hostnamesOf(port)) {
      found.set(host, [found.get(host) ?? [], port.spec.addresses].flat().join(' '))
    }
  }

  return found
}

function hostnamesOf({ spec }: Port): readonly string[] {
  // Port names have the form "vm/interface".
  const { hostnames = [spec.name.replace(/\/.*/, '')], privateDomain } = spec
  if (privateDomain === undefined) return hostnames

  // In its own domain, a VM keeps its short name even if another tenant uses that name too.
  return [...new Set(hostnames.flatMap((host) => [host.split('.')[0]!, host]))]
}

/** The tag of a network's DNS row. */
export function dnsRowTag(network: string): string {
  return `${network}/names`
}

/** The tag of the port that receives DNS queries. */
export function dnsPortTag(network: string): string {
  return `${network}/name-server`
}

/** As "2.0.1.10.in-addr.arpa". */
function reverseOf(address: string): string {
  if (isIPv4(address)) return `${address.split('.').toReversed().join('.')}.in-addr.arpa`

  const [head = '', tail] = address.split('::')
  const parts = (text: string) => (text === '' ? [] : text.split(':'))
  const [before, after] = [parts(head), parts(tail ?? '')]
  const missing = tail === undefined ? 0 : 8 - before.length - after.length
  const groups = [...before, ...Array.from({ length: missing }, () => '0'), ...after]
  const digits = groups.map((group) => group.padStart(4, '0')).join('')
  return `${[...digits].toReversed().join('.')}.ip6.arpa`
}
