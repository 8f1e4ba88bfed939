/**
 * Defines the schema of a security group in a node's desired state: firewall rules that some of its
 * ports in one network share.
 */
import * as v from 'valibot'
import { cidr, displayName, type Infer, integer, ipAddress } from './fields.ts'

const rule = v.pipe(
  v.object({
    direction: v.picklist(['Ingress', 'Egress']),
    protocol: v.picklist(['Any', 'Tcp', 'Udp', 'Icmp']),
    /** The range of destination ports; both are 0 for all. */
    fromPort: integer(0, 65_535),
    toPort: integer(0, 65_535),
    /** Remote addresses. An empty list matches nothing, and an absent one everything. */
    peers: v.optional(v.array(v.union([ipAddress, cidr], 'is not a valid IP address or CIDR'))),
  }),
  v.check(
    ({ fromPort, toPort }) => fromPort <= toPort,
    ({ input }) => `has toPort ${input.toPort} below fromPort ${input.fromPort}`,
  ),
)

const spec = v.object({
  name: displayName,
  /** UIDs of port items. An invalid entry must not leave the other ports without a firewall. */
  ports: v.array(v.fallback(v.string(), '')),
  rules: v.array(rule),
})

/** The item "securityGroup". */
export const securityGroup = { noun: 'security group', spec, status: v.object({}) } as const

/** Traffic that a security group allows. */
export type GroupRuleSpec = Infer<typeof rule>
