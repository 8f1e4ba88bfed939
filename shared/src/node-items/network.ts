/**
 * Defines the schema of a tenant network in a node's desired state. Its strings end up in OVN
 * rules.
 */
import * as v from 'valibot'
import {
  cidr,
  datapathKey,
  displayName,
  domain,
  type Infer,
  integer,
  ipAddress,
  ipAddressOrEmpty,
  nodeName,
  physicalNetwork,
} from './fields.ts'
import { summary } from './router.ts'

const dhcp = v.object({
  leaseSeconds: integer(60, 2 ** 31),
  dnsServers: v.array(ipAddress),
  searchDomains: v.array(domain),
  ntpServers: v.array(ipAddress),
  routes: v.array(v.object({ destination: cidr, nextHop: ipAddress })),
})

const subnet = v.object({ cidr, gateway: ipAddressOrEmpty, dhcp: v.optional(dhcp) })

const tenantEgress = v.object({
  blocked: v.pipe(v.array(cidr), v.minLength(1, 'needs a range')),
  /** Exceptions, for one TCP and UDP port, or with port 0 for all traffic. */
  allowed: v.array(v.object({ cidr, port: integer(0, 65_535) })),
})

const spec = v.object({
  name: displayName,
  key: datapathKey,
  /** The node that receives this item. */
  node: nodeName,
  mtuBytes: integer(576, 65_535),
  /** Guests may send from any address. */
  allowSpoofing: v.boolean(),
  /** Guests reach only the gateway, not each other. */
  isolatePorts: v.boolean(),
  subnets: v.array(subnet),
  /** The node's own tunnel endpoint. */
  tunnelAddress: ipAddressOrEmpty,
  /** Absent for an overlay network. */
  physical: v.optional(physicalNetwork),
  /** DNS domain of the guests; absent for no DNS. */
  domain: v.optional(domain),
  /** Another OVN instance may use the same Open vSwitch. */
  sharesSwitch: v.optional(v.boolean()),
  /** Guests may use the metadata service. */
  hasMetadata: v.optional(v.boolean()),
  /** The IPv6 subnet is reachable from outside, so guests accept only what a group allows. */
  isPublic: v.optional(v.boolean()),
  /** Guests derive their IPv6 addresses from router advertisements. */
  slaac: v.optional(v.boolean()),
  /** What confined ports must not reach outside of Keelson's networks. */
  tenantEgress: v.optional(tenantEgress),
})

/** The item "network". */
export const network = { noun: 'network', spec, status: v.object({}), summary } as const

/** A network on a node. */
export type NetworkSpec = Infer<typeof spec>
/** An address range of a network. */
export type SubnetSpec = Infer<typeof subnet>
/** The DHCP options of a subnet. */
export type DhcpSpec = Infer<typeof dhcp>
