// Made of keelson/v1/router.proto by `make gen`.
import { type NetworkPhase, type Route } from './network.ts'
import { type ObjectMeta } from './common.ts'

/** A floating IP: an external address mapped to a VM. */
export interface FloatingAddress {
  /** VM with an interface in one of the networks. */
  readonly virtualMachine: string
  /** Address in the external network's subnet or routed ranges; empty allocates one. */
  readonly address: string
}

/** A gateway to an external network, with NAT for IPv4 and without for IPv6. */
export interface RouterExit {
  /** External VLAN or flat network. Its subnet's gateway is the next hop. */
  readonly network: string
  /** Disables SNAT. Otherwise outbound traffic uses the VM's floating IP or the router's address. */
  readonly keepSources: boolean
  /** Floating IPs, at most 1000. */
  readonly floatingAddresses: readonly FloatingAddress[]
}

/** A range behind a VM that forwards packets. The VM may also send from this range. */
export interface StaticRoute {
  /**
   * Range, such as "10.30.0.0/16". It must not overlap the router's other routes, or the subnets and
   * routed ranges of its networks and peers.
   */
  readonly destination: string
  /**
   * VM with an address of the same IP family in one of the router's networks. The route is removed
   * when the VM is deleted.
   */
  readonly virtualMachine: string
}

/** Desired state of a router. */
export interface RouterSpec {
  /**
   * Attached overlay networks, at most 64. The router uses their subnets' gateway addresses. A
   * network can have only one router.
   */
  readonly networks: readonly string[]
  /** NAT gateway; absent for none. */
  readonly exit?: RouterExit
  /**
   * Up to 16 routers to peer with, including those of other tenants. Peering takes effect once both
   * routers name each other.
   */
  readonly peers?: readonly string[]
  /** Static routes through VMs, at most 64. Peers do not learn them. */
  readonly routes?: readonly StaticRoute[]
}

/** Observed state of a router. */
export interface RouterStatus {
  /** Whether the router is set up on its nodes. */
  readonly phase: NetworkPhase
  /** Description of the current problem, if any. */
  readonly message: string
  /** Gateway node; empty if there is no NAT gateway or no eligible node. */
  readonly exitNode: string
  /** External address; empty without a NAT gateway. */
  readonly exitAddress: string
  /** Assigned floating IPs. */
  readonly floatingAddresses: readonly FloatingAddress[]
  /** Routers with which peering is established, sorted by name. */
  readonly connectedPeers?: readonly string[]
  /** External IPv6 address; absent unless one of its networks has a prefix from the external network. */
  readonly exitIpv6Address?: string
  /** Routes that the upstream router needs for this router's parts of the routed ranges. */
  readonly upstreamRoutes?: readonly Route[]
  /** Whether the external network uses BGP to announce upstream_routes. */
  readonly usesBgp?: boolean
}

/**
 * A distributed router between networks, with an optional NAT gateway on one node. Each node routes
 * for its own VMs.
 */
export interface Router {
  /** Resource metadata. */
  readonly meta: ObjectMeta
  /** Desired state. */
  readonly spec: RouterSpec
  /** Observed state. */
  readonly status: RouterStatus
}
