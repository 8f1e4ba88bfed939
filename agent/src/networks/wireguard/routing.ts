/**
 * Builds the `ip -batch` commands that route DRBD and overlay traffic through WireGuard and block
 * it in plain text. Pure.
 */
import type { DesiredReplica } from '@keelson/shared/model'
import { type ItemSpec, mtuInsideWireguard } from '@keelson/shared/node-items'
import { GENEVE_PORT } from '../ovn/index.ts'

/** Name of the WireGuard interface. */
export const INTERFACE = 'keelson-wg'
export const ROUTING_TABLES = { overlay: 6091, drbd: 6094 } as const
/** Before the rules of CNI plugins and VPN clients. */
export const RULE_PRIORITY = 6

/** systemd-networkd deletes foreign rules and routes, unless they have this protocol. */
const PROTOCOL = 'protocol kernel'
const IP_PROTOCOLS = { icmp: 1, tcp: 6, udp: 17 } as const
/** The kernel scans rules one by one, so each covers a block of ports. */
const BLOCK_SIZE = 1_000
const LAST_PORT = 65_534

/** What names a replica's DRBD endpoints. */
export type Replica = Pick<DesiredReplica, 'drbdPort' | 'replication'>

/**
 * Blocks plain text. None of it depends on the interface, and it is only ever added to: a DRBD
 * connection can outlive its entry in the desired state. `controlPorts` stay outside the tunnel,
 * because a node needs the coordinator to exchange keys.
 */
export function blockingCommands(
  spec: ItemSpec<'wireguard'>,
  replicas: readonly Replica[],
  controlPorts: readonly number[],
): readonly string[] {
  const drbdPeers = replicas.flatMap(({ replication }) => replication?.peers ?? [])
  const ownPorts = replicas.flatMap(({ drbdPort }) => drbdPort ?? [])
  const ports = [...ownPorts, ...drbdPeers.map(({ port }) => port)]
  const selectors = [
    ...portRanges(ports, controlPorts).flatMap((range) => [`sport ${range}`, `dport ${range}`]),
    ...ownPorts.filter((port) => controlPorts.includes(port)).map((port) => `sport ${port}`),
    ...drbdPeers
      .filter(({ port }) => controlPorts.includes(port))
      .map(({ address, port }) => `to ${address} dport ${port}`),
  ]

  const addresses = new Set([...spec.peers, ...drbdPeers].map(({ address }) => address))
  return [
    unreachable('default', ROUTING_TABLES.overlay),
    ...[...addresses].map((address) => unreachable(address, ROUTING_TABLES.drbd)),
    rule('udp', `dport ${GENEVE_PORT}`, ROUTING_TABLES.overlay),
    // An ICMP error quotes the decrypted packet that caused it.
    rule('icmp', 'to all', ROUTING_TABLES.drbd),
    ...selectors.map((selector) => rule('tcp', selector, ROUTING_TABLES.drbd)),
  ]
}

/**
 * Brings the interface up with its routes, which carry nothing until the rules exist. The interface
 * has the link's full MTU, so a guest with an outdated MTU gets fragmentation instead of loss.
 */
export function tunnelCommands(
  { address, peers }: ItemSpec<'wireguard'>,
  linkMtuBytes: number,
): readonly string[] {
  const through = `dev ${INTERFACE} src ${address} metric 1 ${PROTOCOL}`
  const drbd = `table ${ROUTING_TABLES.drbd} mtu ${mtuInsideWireguard(linkMtuBytes)}`
  return [
    `link set ${INTERFACE} mtu ${linkMtuBytes} up`,
    // Even loose reverse-path filtering drops packets on an interface without an address.
    `address replace 169.254.60.94/32 dev ${INTERFACE} scope host`,
    `route replace default ${through} table ${ROUTING_TABLES.overlay}`,
    ...peers.map((peer) => `route replace ${peer.address} ${through} ${drbd}`),
  ]
}

function unreachable(destination: string, table: number): string {
  return `route replace unreachable ${destination} metric 2 table ${table} ${PROTOCOL}`
}

function rule(protocol: keyof typeof IP_PROTOCOLS, selector: string, table: number): string {
  const match = `iif lo ipproto ${IP_PROTOCOLS[protocol]} ${selector}`
  return `rule add priority ${RULE_PRIORITY} ${match} table ${table} ${PROTOCOL}`
}

/** The blocks that contain `ports`, split around `excluded`: "7000-7442", "7444-7999". */
function portRanges(ports: readonly number[], excluded: readonly number[]): readonly string[] {
  const starts = new Set(ports.map((port) => port - (port % BLOCK_SIZE)))
  return [...starts].flatMap((start) => {
    const end = Math.min(start + BLOCK_SIZE, LAST_PORT + 1)
    const gaps = excluded.filter((port) => port >= start && port < end).sort((a, b) => a - b)
    return [start - 1, ...gaps].flatMap((previous, index) => {
      const first = previous + 1
      const last = (gaps[index] ?? end) - 1
      return first <= last ? `${first}-${last}` : []
    })
  })
}
