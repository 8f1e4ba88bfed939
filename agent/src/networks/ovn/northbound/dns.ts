/** Builds the OVN northbound rows for VM DNS names. Each node answers its own guests. */
import { isIPv4 } from 'node:net'
import type { Network } from '../desired-state.ts'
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
  const records: Record<string, string> = {}
  for (const { spec: port } of ports) {
    // Port names have the form "vm/interface".
    const { hostnames = [port.name.replace(/\/.*/, '')] } = port
    const names = hostnames.map((host) => `${host}.${domain}`.toLowerCase())
    if (port.addresses.length === 0) continue
    for (const name of names)
      records[name] = [...(records[name]?.split(' ') ?? []), ...port.addresses].join(' ')
    for (const address of port.addresses) records[reverseOf(address)] = names[0]!
  }
  const door = dnsPortTag(uid)
  const addresses = [`${derivedMac('names', key)} ${NAME_SERVER}`]
  const columns = { name: door, type: '', addresses, port_security: [], options: {} }
  return [
    { table: 'DNS', uid: dnsRowTag(uid), network: uid, columns: { records } },
    { table: 'Logical_Switch_Port', uid: door, network: uid, columns },
  ]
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
