// Made of keelson/v1/load_balancer.proto by `make gen`.
import { type TrafficProtocol } from './security_group.ts'
import { type ObjectMeta } from './common.ts'

/** A port of a load balancer. */
export interface LoadBalancerPort {
  /** TCP or UDP. */
  readonly protocol: TrafficProtocol
  /** Port on the virtual IP. */
  readonly port: number
  /** Backend port; 0 means the same as port. */
  readonly targetPort: number
}

/** Desired state of a load balancer. */
export interface LoadBalancerSpec {
  /** Router of the backend VMs' networks. Immutable, as is `network`. */
  readonly router: string
  /** Network of the virtual IP; empty for the router's external network. */
  readonly network: string
  /** Virtual IP; empty allocates one. */
  readonly address: string
  /** Label selector for the backends among the tenant's VMs; empty matches all. */
  readonly machineSelector: string
  /** Ports to balance, at most 64. */
  readonly ports: readonly LoadBalancerPort[]
  /** Disables backend health checks. */
  readonly unchecked: boolean
  /**
   * Allocates an IPv6 virtual IP. An external one comes from the routed prefix of one of the
   * router's networks. Immutable.
   */
  readonly ipv6?: boolean
}

/** A VM behind a load balancer. */
export interface LoadBalancerMachine {
  /** Resource name. */
  readonly name: string
  /** Backend address. */
  readonly address: string
  /** Why the backend receives no traffic; empty if it is healthy. */
  readonly message: string
}

/** Observed state of a load balancer. */
export interface LoadBalancerStatus {
  /** Virtual IP. */
  readonly address: string
  /** Backend VMs, sorted by name. */
  readonly machines: readonly LoadBalancerMachine[]
}

/**
 * A virtual IP that balances connections over backend VMs. Each node balances traffic from its own
 * VMs, and the router's gateway node balances external traffic. A connection stays with one
 * backend.
 */
export interface LoadBalancer {
  /** Resource metadata. */
  readonly meta: ObjectMeta
  /** Desired state. */
  readonly spec: LoadBalancerSpec
  /** Observed state. */
  readonly status: LoadBalancerStatus
}
