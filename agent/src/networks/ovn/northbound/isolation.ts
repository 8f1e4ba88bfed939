/**
 * Builds the OVN northbound rows for port isolation: guests reach only addresses outside their
 * network.
 */
import { isIPv4 } from 'node:net'
import type { Network } from '../desired-state.ts'
import type { Row } from '../row-diff.ts'
import { marksOf, ovnName } from './ports.ts'

/** Above whatever security groups let pass. */
const PRIORITY = 2_000

/** Blocks all traffic between VMs, from any node and also through a router. */
export function isolationRows({ ports, uid: network }: Network): readonly Row[] {
  const name = ovnName('isolated', network)
  const row = (table: string, part: string, columns: Row['columns'], links: Row['links'] = {}) => ({
    table,
    uid: `${network}/isolation/${part}`,
    network,
    columns,
    links,
  })

  const setRow = (part: string, addresses: readonly string[]) =>
    row('Address_Set', part, { name: `${name}_${part}`, addresses })

  const addresses = ports.flatMap(({ spec }) => spec.addresses)

  // OVN itself makes sets that are called like the group with "_ip4" and "_ip6".
  const sets = [
    setRow('mac', [...new Set(ports.map(({ spec }) => spec.macAddress))]),
    setRow(
      '4',
      addresses.filter((address) => isIPv4(address)),
    ),
    setRow(
      '6',
      addresses.filter((address) => !isIPv4(address)),
    ),
  ]

  const senders = `eth.src == $${name}_mac || ip4.src == $${name}_4 || ip6.src == $${name}_6`
  const match = `outport == @${name} && (${senders})`
  const acl = row('ACL', 'rule', {
    direction: 'to-lport',
    priority: PRIORITY,
    match,
    action: 'drop',
  })

  const here = ports.filter(({ isOurs }) => isOurs)
  const links = { ports: here.map(({ uid }) => uid), acls: marksOf([acl]) }
  return [row('Port_Group', 'guests', { name }, links), acl, ...sets]
}
