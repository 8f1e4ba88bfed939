/** What the document says of security groups. */
import {
  address,
  type Check,
  cidr,
  either,
  listOf,
  oneOf,
  optional,
  shape,
  whole,
} from './checks.ts'
import { ANY_TEXT, type Fields, readSpec, UID } from './fields.ts'

/** What a group lets pass. */
export interface GroupRuleSpec {
  /** As its ports see it. */
  readonly direction: 'Ingress' | 'Egress'
  readonly protocol: 'Any' | 'Tcp' | 'Udp' | 'Icmp'
  /** With `toPort` the ports of whoever is asked; both 0 for all. */
  readonly fromPort: number
  readonly toPort: number
  /** Addresses and networks at the other end: none for nobody, absent for anybody. */
  readonly peers?: readonly string[]
}

/** Ports of this host that share rules. */
export interface GroupSpec {
  /** For people. */
  readonly name: string
  /** Uids of ports. */
  readonly ports: readonly string[]
  readonly rules: readonly GroupRuleSpec[]
}

const FIELDS: Fields<GroupRuleSpec> = {
  direction: oneOf('Ingress', 'Egress'),
  protocol: oneOf('Any', 'Tcp', 'Udp', 'Icmp'),
  fromPort: whole(0, 65_535),
  toPort: whole(0, 65_535),
  peers: optional(listOf(either(address, cidr))),
}
const RULE: Check = (value) => {
  const problem = shape(FIELDS)(value)
  const { fromPort, toPort } = value as GroupRuleSpec
  return problem ?? (fromPort > toPort ? `.toPort ${toPort} is below ${fromPort}` : undefined)
}
const GROUP: Fields<GroupSpec> = {
  name: ANY_TEXT,
  ports: listOf(UID),
  rules: listOf(RULE),
}

/** Reads the spec of a security group. Raises INVALID_ARGUMENT that says where it is wrong. */
export function readGroupSpec(spec: object): GroupSpec {
  return readSpec<GroupSpec>('security group', GROUP, spec)
}
