/** What the document says of routers. */
import { address, cidr, listOf, maybe, oneOf, optional, shape, text, whole } from './checks.ts'
import {
  ANY_TEXT,
  type Fields,
  HOST,
  MAC_ADDRESS,
  NETWORK_KEY,
  PHYSICAL,
  PORT_KEY,
  readSpec,
  SWITCH,
  UID,
} from './fields.ts'

/** A router's way into a network. */
export interface RouterInterfaceSpec {
  /** Uid of the network. */
  readonly network: string
  /** Number of its port there, among those of guests. */
  readonly key: number
  readonly macAddress: string
  /** With the length of their prefixes. */
  readonly addresses: readonly string[]
  /** Nobody's: guests are asked from there whether they answer; absent for none. */
  readonly probeAddresses?: readonly string[]
}

/** An address outside that is that of one guest. */
export interface FloatingAddressSpec {
  readonly outside: string
  readonly inside: string
}

/** The way out of a router. */
export interface ExitSpec {
  /** The host that carries it, for all others. */
  readonly node: string
  /** Of that host, for tunnels; "" for none. */
  readonly tunnelAddress: string
  /** Number of the network between router and exit. */
  readonly joinKey: number
  /** The bridge with the wire to the world outside, and the VLAN there, 0 for none. */
  readonly physical: { readonly bridge: string; readonly vlanId: number }
  readonly macAddress: string
  /** With the length of their prefixes. */
  readonly addresses: readonly string[]
  /** Routers outside; several share the packets. */
  readonly nextHops: readonly string[]
  /** Guests show themselves outside by the first IPv4 address of the exit. */
  readonly snat: boolean
  readonly floating: readonly FloatingAddressSpec[]
}

/** A port of a load balancer. */
export interface BalancedPortSpec {
  readonly protocol: 'Tcp' | 'Udp'
  readonly port: number
  /** Ends of guests, as "10.1.0.2:8080" or "[fd00::2]:8080". */
  readonly targets: readonly string[]
}

/** One address that stands for several guests. */
export interface BalancerSpec {
  readonly uid: string
  readonly address: string
  /** Uid of the network that the address is in; "" for the one outside. */
  readonly network: string
  readonly ports: readonly BalancedPortSpec[]
  /** Guests that do not answer at a port get nothing there. */
  readonly isChecked: boolean
}

/** A router between networks, on every host that has one of them. */
export interface RouterSpec {
  /** For people. */
  readonly name: string
  /** In the same space of numbers as those of networks. */
  readonly key: number
  /** The host that this is for. */
  readonly node: string
  readonly interfaces: readonly RouterInterfaceSpec[]
  /** Absent if nothing leaves. */
  readonly exit?: ExitSpec
  /** Absent for none. */
  readonly balancers?: readonly BalancerSpec[]
  /** Uids of routers whose networks are reached, and reach its own; absent for none. */
  readonly peers?: readonly string[]
}

const INTERFACE: Fields<RouterInterfaceSpec> = {
  network: UID,
  key: PORT_KEY,
  macAddress: MAC_ADDRESS,
  addresses: listOf(cidr),
  probeAddresses: optional(listOf(address)),
}
const EXIT: Fields<ExitSpec> = {
  node: HOST,
  tunnelAddress: maybe(address),
  joinKey: NETWORK_KEY,
  physical: PHYSICAL,
  macAddress: MAC_ADDRESS,
  addresses: listOf(cidr),
  nextHops: listOf(address),
  snat: SWITCH,
  floating: listOf(shape({ outside: address, inside: address })),
}
const PORT_NUMBER = whole(1, 0xff_ff)
const BALANCER: Fields<BalancerSpec> = {
  uid: UID,
  address,
  network: ANY_TEXT,
  isChecked: SWITCH,
  ports: listOf(
    shape({
      protocol: oneOf('Tcp', 'Udp'),
      port: PORT_NUMBER,
      targets: listOf(text(/^([\d.]+|\[[\da-f:.]+\]):\d+$/)),
    }),
  ),
}
const ROUTER: Fields<RouterSpec> = {
  name: ANY_TEXT,
  key: NETWORK_KEY,
  node: HOST,
  interfaces: listOf(shape(INTERFACE)),
  exit: optional(shape(EXIT)),
  balancers: optional(listOf(shape(BALANCER))),
  peers: optional(listOf(UID)),
}

/** Reads the spec of a router. Raises INVALID_ARGUMENT that says where it is wrong. */
export function readRouterSpec(spec: object): RouterSpec {
  return readSpec<RouterSpec>('router', ROUTER, spec)
}
