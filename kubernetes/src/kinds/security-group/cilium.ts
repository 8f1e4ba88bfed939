/** Translates each SecurityGroup to one Cilium network policy, as Cozystack does. */
import type { KubeObject, ObjectKind } from '../../api-server/index.ts'
import { type Direction, TO_API_SERVER } from '../tenant/index.ts'
import type { SecurityGroup } from './definition.ts'
import { policyMetadata } from './meta.ts'
import {
  type AllowedTraffic,
  allowedEgress,
  allowedIngress,
  appLabels,
  type Labels,
  memberLabel,
  restrictedDirections,
} from './rules.ts'

/** Where they are. */
export const CILIUM_POLICIES: ObjectKind = {
  apiVersion: 'cilium.io/v2',
  kind: 'CiliumNetworkPolicy',
  plural: 'ciliumnetworkpolicies',
  namespaced: true,
}

const select = (labels: Labels) => ({ matchLabels: labels })

const SIDES = {
  ingress: { pods: 'fromEndpoints', cidrs: 'fromCIDR' },
  egress: { pods: 'toEndpoints', cidrs: 'toCIDR' },
} as const

/** The policy of a group; none for one without rules, which others name. */
export function ciliumPolicies(group: SecurityGroup): readonly KubeObject[] {
  const limits = restrictedDirections(group)
  if (limits.length === 0) return []

  const { attachments = [], egress = [], ingress = [] } = group.spec
  const member = memberLabel(group.metadata.name)
  const isOut = limits.includes('egress')
  const ownApp = attachments.map(appLabels).map((app) => ({
    endpointSelector: select({ ...member, ...app }),
    ...Object.fromEntries(limits.map((one) => [one, [{ [SIDES[one].pods]: [select(app)] }]])),
  }))

  const toApiServer = {
    endpointSelector: select({ ...member, ...TO_API_SERVER }),
    egress: [{ toEntities: ['kube-apiserver'] }],
  }

  const spec = {
    endpointSelector: select(member),
    ...(limits.includes('ingress') && {
      ingress: ingress.map(allowedIngress).flatMap((one) => rulesFor('ingress', one)),
    }),
    ...(isOut && {
      egress: [
        ...egress.map(allowedEgress).flatMap((one) => rulesFor('egress', one)),
        dnsFor(group),
      ],
    }),
  }

  const policy = {
    metadata: policyMetadata(group, group.metadata.name),
    spec,
    specs: [...ownApp, ...(isOut ? [toApiServer] : [])],
  }

  return [policy]
}

/** Cilium refuses a rule that names pods and addresses together. */
function rulesFor(direction: Direction, { cidrs, domains, pods, ports }: AllowedTraffic) {
  const side = SIDES[direction]
  const toPorts = ports.length > 0 ? { toPorts: ports.map((some) => ({ ports: some })) } : {}
  const rules = [
    ...(pods.length > 0 ? [{ [side.pods]: pods.map(select), ...toPorts }] : []),
    ...(cidrs.length > 0 ? [{ [side.cidrs]: cidrs, ...toPorts }] : []),
    ...(domains.length > 0 ? [{ toFQDNs: domains, ...toPorts }] : []),
  ]

  return rules.length > 0 ? rules : [toPorts]
}

/** Names are found in any case; Cilium learns the addresses of domains from the answers. */
function dnsFor({ spec: { egress = [] } }: SecurityGroup) {
  const hasDomains = egress.some(({ toFQDNs = [] }) => toFQDNs.length > 0)
  const server = { 'k8s:io.kubernetes.pod.namespace': 'kube-system', 'k8s:k8s-app': 'kube-dns' }
  const ports = [{ port: '53', protocol: 'ANY' }]
  const rules = hasDomains && { rules: { dns: [{ matchPattern: '*' }] } }
  return { toEndpoints: [select(server)], toPorts: [{ ports, ...rules }] }
}
