/** The flags that set and change a security group's spec. */
import {
  type SecurityGroupSpec,
  type SecurityRule,
  TrafficDirection,
  TrafficProtocol,
} from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { changedList, type ListChange, orNone, repeated, text } from '../../verb/index.ts'

const { TRAFFIC_DIRECTION_EGRESS, TRAFFIC_DIRECTION_INGRESS } = TrafficDirection
const PROTOCOLS = new Map([
  ['any', TrafficProtocol.TRAFFIC_PROTOCOL_ANY],
  ['tcp', TrafficProtocol.TRAFFIC_PROTOCOL_TCP],
  ['udp', TrafficProtocol.TRAFFIC_PROTOCOL_UDP],
  ['icmp', TrafficProtocol.TRAFFIC_PROTOCOL_ICMP],
])

const RULE = /^([a-z]+)(?::(\d{1,5})(?:-(\d{1,5}))?)?(?:=(.+))?$/

/** Flags of both `create` and `update`. */
export const specFlags = {
  select: text('selector', 'label selector for member VMs (default: all VMs of the tenant)'),
  in: repeated(
    'protocol[:ports][=peers]|none',
    'ingress rule, such as tcp:443, icmp or tcp:5432=web,10.0.0.0/8; peers are addresses or ' +
      'security groups (default: any); may be repeated',
    orNone((value) => parseRule(value, TRAFFIC_DIRECTION_INGRESS)),
  ),
  out: repeated(
    'protocol[:ports][=peers]|none',
    'egress rule (default: allow all egress); may be repeated',
    orNone((value) => parseRule(value, TRAFFIC_DIRECTION_EGRESS)),
  ),
}

export interface SpecValues {
  readonly select: string | undefined
  readonly in: ListChange<SecurityRule>
  readonly out: ListChange<SecurityRule>
}

/** The spec with what the flags say changed: rules of a direction are replaced together. */
export function changedSpec(spec: SecurityGroupSpec, flags: SpecValues): SecurityGroupSpec {
  const given = { [TRAFFIC_DIRECTION_INGRESS]: flags.in, [TRAFFIC_DIRECTION_EGRESS]: flags.out }
  const rules = ([TRAFFIC_DIRECTION_INGRESS, TRAFFIC_DIRECTION_EGRESS] as const).flatMap((way) =>
    changedList(
      given[way],
      spec.rules.filter(({ direction }) => direction === way),
    ),
  )

  return { machineSelector: flags.select ?? spec.machineSelector, rules }
}

function parseRule(value: string, direction: TrafficDirection): SecurityRule {
  const [, word = '', from = '0', to = '0', peers] = RULE.exec(value) ?? []
  const protocol = PROTOCOLS.get(word)
  if (protocol === undefined) {
    throw usageError(`"${value}" must have the form tcp:443, udp:53=10.0.0.0/8, icmp or any=web`)
  }

  const ends = peers?.split(',') ?? []
  return {
    direction,
    protocol,
    fromPort: Number(from),
    toPort: Number(to),
    cidrs: ends.filter(isAddress).map(withLength),
    groups: ends.filter((end) => !isAddress(end)),
  }
}

/** Anything else names a group. */
const isAddress = (end: string) => /:|^[\d.]+(\/|$)/.test(end)

const withLength = (end: string) =>
  end.includes('/') ? end : `${end}/${end.includes(':') ? 128 : 32}`
