// Made of keelson/v1/security_group.proto by `make gen`.
import { type ObjectMeta } from './common.ts'

/** Traffic direction, from the VM's point of view. Replies to allowed traffic always pass. */
export type TrafficDirection = 'Ingress' | 'Egress'

/** IP protocol. */
export type TrafficProtocol = 'Any' | 'Tcp' | 'Udp' | 'Icmp'

/** A rule that allows traffic. */
export interface SecurityRule {
  /** Ingress or egress. */
  readonly direction: TrafficDirection
  /** IP protocol. */
  readonly protocol: TrafficProtocol
  /** First TCP or UDP destination port; 0 for all ports. */
  readonly fromPort: number
  /** Last port of the range; 0 for a single port. */
  readonly toPort: number
  /** Remote CIDRs, such as "10.0.0.0/8". If `groups` is empty too, any address matches. */
  readonly cidrs: readonly string[]
  /** Remote security groups, of the same tenant. */
  readonly groups: readonly string[]
}

/** Desired state of a security group. */
export interface SecurityGroupSpec {
  /** Label selector for the members among the tenant's VMs; empty matches all. */
  readonly machineSelector: string
  /** Allow rules, at most 64. */
  readonly rules: readonly SecurityRule[]
}

/** Observed state of a security group. */
export interface SecurityGroupStatus {
  /** Number of member VMs. */
  readonly machineCount: number
}

/**
 * A firewall for one tenant's VMs on Keelson networks. Ingress to a member is denied unless a rule
 * in one of its groups allows it. Egress is unrestricted until one of its groups has an EGRESS
 * rule.
 */
export interface SecurityGroup {
  /** Resource metadata. */
  readonly meta: ObjectMeta
  /** Desired state. */
  readonly spec: SecurityGroupSpec
  /** Observed state. */
  readonly status: SecurityGroupStatus
}
