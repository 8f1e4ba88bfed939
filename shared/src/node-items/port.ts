/**
 * Defines the schema of a VM's network port in a node's desired state. Every node that has the
 * network receives all of its ports.
 */
import * as v from 'valibot'
import {
  displayName,
  domain,
  type Infer,
  integer,
  ipAddress,
  ipAddressOrEmpty,
  itemUid,
  macAddress,
  nodeName,
  portKey,
} from './fields.ts'

const spec = v.object({
  network: itemUid,
  /** "VM/INTERFACE". */
  name: displayName,
  /** DNS names of the VM without the domain. Default: the VM's part of `name`. */
  hostnames: v.optional(v.array(domain)),
  /** If set, the names resolve only in this search domain, which other tenants cannot guess. */
  privateDomain: v.optional(domain),
  key: portKey,
  macAddress,
  addresses: v.array(ipAddress),
  /** The node of the VM. */
  node: nodeName,
  tunnelAddress: ipAddressOrEmpty,
  /** The migration target, which receives the port's packets too. */
  next: v.optional(v.object({ node: nodeName, tunnelAddress: ipAddressOrEmpty })),
  /** The network's `tenantEgress` applies to it. */
  isConfined: v.optional(v.boolean()),
  /** Bandwidth limit for each direction. */
  limitKbps: v.optional(integer(1, 2 ** 32 - 1)),
})

const status = v.object({
  /** Whether an interface is bound to the port. */
  plugged: v.optional(v.boolean()),
})

/** The item "port". */
export const port = { noun: 'port', spec, status } as const

/** A port, on this node or another. */
export type PortSpec = Infer<typeof spec>
