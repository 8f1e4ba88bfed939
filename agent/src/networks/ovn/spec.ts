/** What the document says of networks and ports. Its texts end up in rules, so all are checked. */
import { address, cidr, listOf, maybe, optional, shape, text, whole } from './checks.ts'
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
} from './fields.ts'

/** What guests are told when they ask for an address. */
export interface DhcpSpec {
  readonly leaseSeconds: number
  readonly dnsServers: readonly string[]
  readonly searchDomains: readonly string[]
  readonly ntpServers: readonly string[]
  readonly routes: readonly { readonly destination: string; readonly nextHop: string }[]
}

/** Addresses of a network. */
export interface SubnetSpec {
  readonly cidr: string
  /** "" for none. */
  readonly gateway: string
  /** Absent if nobody is told its address. */
  readonly dhcp?: DhcpSpec
}

/** A network that this host has. */
export interface NetworkSpec {
  /** For people. */
  readonly name: string
  /** Which packets are its own, on every host. */
  readonly key: number
  /** The host that this is for. */
  readonly node: string
  /** Of this host, for tunnels; "" for none. */
  readonly tunnelAddress: string
  /** Told to guests. */
  readonly mtuBytes: number
  /** Guests may send from any address. */
  readonly allowSpoofing: boolean
  /** Guests reach only the gateway, not each other. */
  readonly isolatePorts: boolean
  /** The bridge with the wire that it is on, and its VLAN there, 0 for none; absent for tunnels. */
  readonly physical?: { readonly bridge: string; readonly vlanId: number }
  readonly subnets: readonly SubnetSpec[]
  /** Where guests find each other by name; absent for nowhere. */
  readonly domain?: string
  /** Guests may ask who they are; absent for no. */
  readonly hasMetadata?: boolean
  /** Another OVN may use the same Open vSwitch; absent for no. */
  readonly sharesSwitch?: boolean
}

/** A port of a network, wherever it is. */
export interface PortSpec {
  /** Uid of its network. */
  readonly network: string
  /** For people. */
  readonly name: string
  /** DNS names of its VM without the domain; absent for the VM's part of `name`. */
  readonly hostnames?: readonly string[]
  /** Which port it is, on every host that has the network. */
  readonly key: number
  readonly macAddress: string
  readonly addresses: readonly string[]
  /** The host that has it. */
  readonly node: string
  /** Of that host, for tunnels; "" for none. */
  readonly tunnelAddress: string
  /** Where its guest is on its way to; absent if it stays. */
  readonly next?: { readonly node: string; readonly tunnelAddress: string }
}

const DOMAIN = text(/^[a-z0-9_][a-z0-9_.-]{0,252}$/i)
const DHCP: Fields<DhcpSpec> = {
  leaseSeconds: whole(60, 2 ** 31),
  dnsServers: listOf(address),
  searchDomains: listOf(DOMAIN),
  ntpServers: listOf(address),
  routes: listOf(shape({ destination: cidr, nextHop: address })),
}
const SUBNET: Fields<SubnetSpec> = { cidr, gateway: maybe(address), dhcp: optional(shape(DHCP)) }
const NETWORK: Fields<NetworkSpec> = {
  name: ANY_TEXT,
  key: NETWORK_KEY,
  node: HOST,
  tunnelAddress: maybe(address),
  mtuBytes: whole(576, 65_535),
  allowSpoofing: SWITCH,
  isolatePorts: SWITCH,
  physical: optional(PHYSICAL),
  subnets: listOf(shape(SUBNET)),
  domain: optional(DOMAIN),
  hasMetadata: optional(SWITCH),
  sharesSwitch: optional(SWITCH),
}
const PORT: Fields<PortSpec> = {
  network: ANY_TEXT,
  name: ANY_TEXT,
  hostnames: optional(listOf(DOMAIN)),
  key: PORT_KEY,
  macAddress: MAC_ADDRESS,
  addresses: listOf(address),
  node: HOST,
  tunnelAddress: maybe(address),
  next: optional(shape({ node: HOST, tunnelAddress: maybe(address) })),
}

/** Reads the spec of a network. Raises INVALID_ARGUMENT that says where it is wrong. */
export function readNetworkSpec(spec: object): NetworkSpec {
  return readSpec<NetworkSpec>('network', NETWORK, spec)
}

/** Reads the spec of a port. Raises INVALID_ARGUMENT that says where it is wrong. */
export function readPortSpec(spec: object): PortSpec {
  return readSpec<PortSpec>('port', PORT, spec)
}
