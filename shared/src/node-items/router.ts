/**
 * Defines the schema of a distributed router, with its NAT gateway and load balancers, in a node's
 * desired state.
 */
import * as v from 'valibot'
import {
  cidr,
  datapathKey,
  displayName,
  type Infer,
  integer,
  ipAddress,
  ipAddressOrEmpty,
  itemUid,
  macAddress,
  nodeName,
  physicalNetwork,
  portKey,
  text,
} from './fields.ts'

const routerInterface = v.object({
  network: itemUid,
  key: portKey,
  macAddress,
  addresses: v.array(cidr),
  /** Source addresses of health checks. */
  probeAddresses: v.optional(v.array(ipAddress)),
})

const gateway = v.object({
  /** The gateway node. */
  node: nodeName,
  tunnelAddress: ipAddressOrEmpty,
  /** Key of the transit network between the router and the gateway. */
  joinKey: datapathKey,
  physical: physicalNetwork,
  macAddress,
  addresses: v.array(cidr),
  /** Upstream routers; several share the traffic. */
  nextHops: v.array(ipAddress),
  /** Outbound traffic uses the gateway's first IPv4 address. */
  snat: v.boolean(),
  floating: v.array(v.object({ outside: ipAddress, inside: ipAddress })),
  /** The only internal ranges that exchange packets with the outside. Absent: no filter. */
  allowedRanges: v.optional(v.array(cidr)),
})

const balancedPort = v.object({
  protocol: v.picklist(['Tcp', 'Udp']),
  port: integer(1, 65_535),
  /** Backends, such as "10.1.0.2:8080" or "[fd00::2]:8080". */
  targets: v.array(text('backend', /^([\d.]+|\[[\da-f:.]+\]):\d+$/)),
})

const balancer = v.object({
  uid: itemUid,
  address: ipAddress,
  /** UID of the network that has the address; "" for the external network. */
  network: v.string(),
  /** Backends that fail the health check receive no traffic. */
  isChecked: v.boolean(),
  ports: v.array(balancedPort),
  /** The gateway also balances it, although its address is in an internal network. */
  isPublic: v.optional(v.boolean()),
})

const spec = v.object({
  name: displayName,
  key: datapathKey,
  /** The node that receives this item. */
  node: nodeName,
  interfaces: v.array(routerInterface),
  exit: v.optional(gateway),
  balancers: v.optional(v.array(balancer)),
  /** Peered routers. */
  peers: v.optional(v.array(itemUid)),
  /** Ranges behind guests, which may send from them. */
  routes: v.optional(v.array(v.object({ destination: cidr, nextHop: ipAddress }))),
})

const status = v.object({
  /** Backends on this node that fail their health check. */
  silent: v.optional(v.array(v.string())),
})

/** Of a router or network. */
export const summary = v.object({
  name: v.optional(displayName),
  /** A router's floating IPs. */
  addresses: v.optional(v.array(ipAddress)),
})

/** The item "router". */
export const router = { noun: 'router', spec, status, summary } as const

/** A router, on every node that has one of its networks. */
export type RouterSpec = Infer<typeof spec>
/** A router's port in a network. */
export type RouterInterfaceSpec = Infer<typeof routerInterface>
/** A router's NAT gateway. */
export type NatGatewaySpec = Infer<typeof gateway>
/** A load balancer. */
export type BalancerSpec = Infer<typeof balancer>
/** A port of a load balancer. */
export type BalancedPortSpec = Infer<typeof balancedPort>
