// Made of keelson/v1/floating_ip.proto by `make gen`.
import { type ObjectMeta } from './common.ts'

/** Whether a floating IP forwards traffic. */
export type FloatingIpPhase = 'Reserved' | 'Assigned' | 'Unreachable'

/** Desired state of a floating IP. */
export interface FloatingIpSpec {
  /** External VLAN or flat network. Immutable. */
  readonly network: string
  /** Address in the network's subnet or routed ranges; empty allocates one. Immutable. */
  readonly address: string
  /** VM of the same owner that gets the traffic; empty for none. Cleared when the VM is deleted. */
  readonly virtualMachine: string
  /** The VM's network that gets the traffic. Without it, the address stays with the first network that has a route. */
  readonly internalNetwork?: string
}

/** Observed state of a floating IP. */
export interface FloatingIpStatus {
  /** The reserved address. */
  readonly address: string
  /** Whether it forwards traffic. */
  readonly phase: FloatingIpPhase
  /** Why it is unreachable; otherwise empty. */
  readonly message: string
  /** The VM's address that it maps to; empty without a route. */
  readonly internalAddress: string
  /** The only network in which it reaches its VM, until it is assigned again; absent before its first route. */
  readonly internalNetwork?: string
}

/** An IPv4 address in an external network, which its owner keeps until it is deleted. */
export interface FloatingIp {
  /** Resource metadata. */
  readonly meta: ObjectMeta
  /** Desired state. */
  readonly spec: FloatingIpSpec
  /** Observed state. */
  readonly status: FloatingIpStatus
}
