/** Builds the desired networks and ports of test tenants with overlapping addresses. */
import type { DesiredItem } from '@keelson/shared/model'
import type { DhcpSpec, NetworkSpec, PortSpec } from '@keelson/shared/node-items'
import type { Guest } from './guests.ts'
import type { TestNode } from './nodes.ts'

/** Identifies a node in items. */
export type TestNodeRef = Pick<TestNode, 'node' | 'tunnelAddress'>

/** A tenant with one network. */
export interface TestTenant {
  readonly name: string
  /** Uid of the network. */
  readonly uid: string
  /** The network item for a node. */
  network(node: TestNodeRef, rest?: Partial<NetworkSpec>): DesiredItem
  /** The port on `host` that has address `number` in both subnets. */
  port(number: number, node: TestNodeRef, rest?: Partial<PortSpec>): DesiredItem
  /** Plugs the guest of a port in; its addresses are set unless it has to ask for them. */
  plug(number: number, node: TestNode, asksForAddress?: boolean): Promise<Guest>
}

const DHCP: DhcpSpec = {
  leaseSeconds: 3600,
  dnsServers: ['10.1.0.5', '10.1.0.6', 'fd00:1::5'],
  searchDomains: ['shop.example', 'example'],
  ntpServers: ['10.1.0.7'],
  routes: [{ destination: '10.9.0.0/16', nextHop: '10.1.0.8' }],
}

/** A tenant; `key` is that of its network, at most 99. It has 10.<part>.0.0 and fd00:<part>::. */
export function createTenant(name: string, key: number, part = 1): TestTenant {
  const uid = `${key}0000000-0000-4000-8000-000000000000`
  const uidOf = (number: number) => `${uid}-eth${number}`
  const macOf = (number: number) => `02:00:00:00:${key}:${number}`
  return {
    name,
    uid,
    network(node, rest) {
      const spec: NetworkSpec = {
        name,
        key,
        node: node.node,
        tunnelAddress: node.tunnelAddress,
        mtuBytes: 1442,
        allowSpoofing: false,
        isolatePorts: false,
        subnets: [
          { cidr: `10.${part}.0.0/24`, gateway: `10.${part}.0.1`, dhcp: DHCP },
          { cidr: `fd00:${part}::/64`, gateway: '', dhcp: DHCP },
        ],
        ...rest,
      }

      return { kind: 'network', uid, intent: 'Present', spec }
    },
    port(number, node, rest) {
      const spec: PortSpec = {
        network: uid,
        name: `${name}-${number}`,
        key: number,
        macAddress: macOf(number),
        addresses: [`10.${part}.0.${number}`, `fd00:${part}::${number}`],
        node: node.node,
        tunnelAddress: node.tunnelAddress,
        ...rest,
      }

      return { kind: 'port', uid: uidOf(number), intent: 'Present', spec }
    },
    plug: (number, node, asksForAddress = false) =>
      node.plug({
        addresses: [],
        name: `${name}-${number}`,
        port: uidOf(number),
        macAddress: macOf(number),
        ...(!asksForAddress && {
          addresses: [`10.${part}.0.${number}/24`, `fd00:${part}::${number}/64`],
          gateway: `10.${part}.0.1`,
        }),
      }),
  }
}
