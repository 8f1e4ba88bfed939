/**
 * Translates SecurityGroups to standard NetworkPolicies. Rules that these cannot express allow no
 * traffic, and are reported.
 */
import type { Destination } from '@keelson/shared/ip'
import type { TenantEgress } from '@keelson/shared/model'
import { digestOf, type KubeObject } from '../../api-server/index.ts'
import {
  ALL_PODS,
  confinedRules,
  type Direction,
  EVERYWHERE,
  servedPeers,
  TO_API_SERVER,
} from '../tenant/index.ts'
import type { SecurityGroup } from './definition.ts'
import { policyMetadata } from './meta.ts'
import {
  type AllowedTraffic,
  allowedEgress,
  allowedIngress,
  appLabels,
  type Labels,
  memberLabel,
  type Port,
  restrictedDirections,
} from './rules.ts'

/** What is known of the cluster around a group. */
export interface PolicyContext {
  /** Namespaces of the tenants above, whose services are always reached. */
  readonly ancestors: readonly string[]
  readonly apiServers: readonly Destination[]
  /** What the group cannot open; undefined if its tenant may reach everything. */
  readonly lan?: TenantEgress | undefined
}

const SIDES = { ingress: 'from', egress: 'to' } as const
const PROTOCOLS = ['TCP', 'UDP', 'SCTP']

const podsWith = (labels: Labels) => ({ podSelector: { matchLabels: labels } })
const network = (cidr: string) => ({ ipBlock: { cidr } })

/** The policies of a group; none for one without rules, which others name. */
export function standardNetworkPolicies(
  group: SecurityGroup,
  around: PolicyContext,
): readonly KubeObject[] {
  const { attachments = [], egress = [], ingress = [] } = group.spec
  const limits = restrictedDirections(group)
  if (limits.length === 0) return []

  const member = memberLabel(group.metadata.name)
  const policy = (suffix: string, labels: Labels, rules: Readonly<Record<string, object[]>>) => ({
    metadata: policyMetadata(group, `securitygroup-${group.metadata.name}${suffix}`),
    spec: {
      ...podsWith({ ...member, ...labels }),
      policyTypes: Object.keys(rules).map((one) => (one === 'ingress' ? 'Ingress' : 'Egress')),
      ...rules,
    },
  })

  const isOut = limits.includes('egress')
  const rules = {
    ...(limits.includes('ingress') && {
      ingress: ingress.map(allowedIngress).flatMap((one) => rulesFor('ingress', one)),
    }),
    ...(isOut && {
      egress: [
        ...egress.map(allowedEgress).flatMap((one) => egressRules(one, around.lan)),
        DNS,
        ...servedPeers(around).map((peer) => ({ to: [peer] })),
      ],
    }),
  }

  const ownApp = attachments
    .map(appLabels)
    .map((app) =>
      policy(
        `-${digestOf(app).slice(0, 8)}`,
        app,
        Object.fromEntries(limits.map((one) => [one, [{ [SIDES[one]]: [podsWith(app)] }]])),
      ),
    )

  const toApiServer = {
    egress: around.apiServers.map(({ cidr, port }) => ({
      to: [network(cidr)],
      ports: [{ port, protocol: 'TCP' }],
    })),
  }

  return [
    policy('', {}, rules),
    ...ownApp,
    ...(isOut && around.apiServers.length > 0
      ? [policy('-apiserver', TO_API_SERVER, toApiServer)]
      : []),
  ]
}

/** The paths of the fields that only Cilium can enforce. */
export function ciliumOnlyFields({ spec: { egress = [] } }: SecurityGroup): readonly string[] {
  return egress.flatMap(({ toFQDNs = [] }, index) =>
    toFQDNs.length > 0 ? [`spec.egress[${index}].toFQDNs`] : [],
  )
}

function egressRules(traffic: AllowedTraffic, lan: TenantEgress | undefined): object[] {
  if (!lan) return rulesFor('egress', traffic)

  const { cidrs, domains, pods } = traffic
  const ports = traffic.ports.flat().flatMap(portsFor)
  const isToAll = cidrs.length + domains.length + pods.length === 0 && ports.length > 0
  if (isToAll) {
    return [{ to: [ALL_PODS], ports }, ...confinedRules({ cidrs: EVERYWHERE, ports }, lan)]
  }

  const toPods = pods.length > 0 ? rulesFor('egress', { ...traffic, cidrs: [] }) : []
  return [...toPods, ...confinedRules({ cidrs, ports }, lan)]
}

function rulesFor(direction: Direction, { cidrs, domains, pods, ports }: AllowedTraffic): object[] {
  const peers = [...pods.map(podsWith), ...cidrs.map(network)]
  // A rule with no peers left would match all peers.
  const isEmpty = peers.length === 0 && (domains.length > 0 || ports.length === 0)
  if (isEmpty) return []
  return [
    {
      ...(peers.length > 0 && { [SIDES[direction]]: peers }),
      ...(ports.length > 0 && { ports: ports.flat().flatMap(portsFor) }),
    },
  ]
}

function portsFor({ port, protocol }: Port) {
  const number = /^\d+$/.test(port) ? Number(port) : port
  const one = number === 0 ? {} : { port: number }
  return (protocol === 'ANY' ? PROTOCOLS : [protocol]).map((name) => ({ ...one, protocol: name }))
}

/** Names are found in any case. */
const DNS = {
  to: [
    {
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'kube-system' } },
      ...podsWith({ 'k8s-app': 'kube-dns' }),
    },
  ],
  ports: [
    { port: 53, protocol: 'UDP' },
    { port: 53, protocol: 'TCP' },
  ],
}
