/**
 * The network policies of a tenant. Its pods accept traffic from the tenant, its ancestors, the
 * platform and outside the cluster, but not from siblings. Descendants reach the services that it
 * runs for them. Pods restricted by a security group follow its rules, and otherwise accept only
 * ancestors and the platform. Its pods do not reach the servers' network.
 */
import type { ObjectKind } from '../../api-server/index.ts'
import { ROOT_NAMESPACE } from '../../cluster/index.ts'
import type { InstallManifest } from '../installed/index.ts'
import type { Direction } from './group-limits.ts'
import type { ResolvedTenant } from './hierarchy.ts'
import { ciliumDenials, confinedRules, EVERYWHERE } from './lan-rules.ts'
import { tenantLabel } from './namespace.ts'

/** Policies that every network of Kubernetes knows. */
export const NETWORK_POLICIES: ObjectKind = {
  apiVersion: 'networking.k8s.io/v1',
  kind: 'NetworkPolicy',
  plural: 'networkpolicies',
  namespaced: true,
}
/** There are some only where Cilium is. */
export const CILIUM_POLICIES: ObjectKind = {
  apiVersion: 'cilium.io/v2',
  kind: 'CiliumClusterwideNetworkPolicy',
  plural: 'ciliumclusterwidenetworkpolicies',
}

/** Where pods have their addresses; an address alone does not say whose pod it is. */
const PRIVATE = ['10.0.0.0/8', '100.64.0.0/10', '172.16.0.0/12', '192.168.0.0/16']
const WORLD = [
  { ipBlock: { cidr: '0.0.0.0/0', except: PRIVATE } },
  { ipBlock: { cidr: '::/0', except: ['fc00::/7'] } },
]

/** Namespaces of the platform that tenants use directly. */
const OPEN = [
  'cozy-dashboard',
  'cozy-grafana-operator',
  'cozy-keycloak',
  'cozy-kubevirt-cdi',
  'cozy-linstor',
]

/** On pods for which only rules of security groups open a direction. */
export function limitLabel(direction: Direction): string {
  return `keelson.io/limited-${direction}`
}

/** On pods whose security groups the layer has looked up, whether they have any or not. */
export const GROUPS_CHECKED = 'keelson.io/groups-checked'

/**
 * Selects the pods that no security group restricts. Only the layer can tell whether a new pod is
 * a member, so where a group restricts the direction, the pod stays closed until the layer has.
 */
export function unrestrictedPods(direction: Direction, groupLimits: readonly Direction[] = []) {
  return [
    { key: limitLabel(direction), operator: 'DoesNotExist' },
    ...(groupLimits.includes(direction) ? [{ key: GROUPS_CHECKED, operator: 'Exists' }] : []),
  ]
}

interface Selector {
  readonly matchExpressions?: readonly object[]
  readonly matchLabels?: Readonly<Record<string, string>>
}

/** Pods that serve those below a tenant, too. */
const SERVICES: Selector = {
  matchExpressions: [{ key: 'cozystack.io/service', operator: 'Exists' }],
}

const MONITORING: Selector = { matchLabels: { 'app.kubernetes.io/name': 'vminsert' } }
/** Pods that publish what is for everybody. */
const INGRESS: Selector = { matchLabels: { 'cozystack.io/service': 'ingress' } }

/** The pods that the layer asks for the primary of a Redis app. */
const SENTINEL_LABELS = {
  'app.kubernetes.io/part-of': 'redis-failover',
  'app.kubernetes.io/component': 'sentinel',
}

/** Their port. */
export const SENTINEL_PORT = 26_379

/** The standard NetworkPolicies that isolate a tenant. */
export function networkPolicies({
  ancestors,
  groupLimits,
  namespace,
  surroundings,
}: ResolvedTenant): readonly InstallManifest[] {
  const named = { key: 'kubernetes.io/metadata.name', operator: 'In', values: ancestors }
  const platform = { key: tenantLabel(ROOT_NAMESPACE), operator: 'DoesNotExist' }
  const below = { namespaceSelector: { matchLabels: { [tenantLabel(namespace)]: '' } } }
  const above = [
    ...(ancestors.length > 0 ? [{ namespaceSelector: { matchExpressions: [named] } }] : []),
    { namespaceSelector: { matchExpressions: [platform] } },
  ]

  const open = { matchExpressions: unrestrictedPods('ingress', groupLimits) }

  function policy(
    name: string,
    podSelector: object,
    from: readonly object[],
    ports?: readonly object[],
  ): InstallManifest {
    // A rule without peers would admit everyone.
    const rules = from.length > 0 && { ingress: [{ from, ...(ports && { ports }) }] }
    const spec = { podSelector, policyTypes: ['Ingress'], ...rules }
    return { kind: NETWORK_POLICIES, object: { metadata: { name, namespace }, spec } }
  }

  // `platform install` runs the layer beside the API servers, whose addresses may not be WORLD.
  const layers = (surroundings?.apiServers ?? []).map(({ cidr }) => ({ ipBlock: { cidr } }))

  return [
    policy('tenant-open', open, [{ podSelector: {} }, ...WORLD]),
    policy('tenant', {}, above),
    policy('tenant-services', SERVICES, [below]),
    policy('tenant-monitoring', MONITORING, [below]),
    policy('tenant-ingress', INGRESS, [{ namespaceSelector: {} }]),
    policy('tenant-sentinels', { matchLabels: SENTINEL_LABELS }, layers, [
      { protocol: 'TCP', port: SENTINEL_PORT },
    ]),
  ]
}

/** The names of the policies that a tenant has only at times, in the order of their removal. */
export const EGRESS_POLICIES = ['tenant-egress', 'tenant-egress-open'] as const

/** The standard NetworkPolicies for connections that a tenant's pods open. */
export function egressPolicies(tenant: ResolvedTenant): readonly InstallManifest[] {
  const { ancestors, groupLimits = [], namespace, surroundings } = tenant
  const [closed, open] = EGRESS_POLICIES
  const policy = (name: string, podSelector: object, egress: readonly object[] = []) => ({
    kind: NETWORK_POLICIES,
    object: {
      metadata: { name, namespace },
      spec: { podSelector, policyTypes: ['Egress'], ...(egress.length > 0 && { egress }) },
    },
  })

  // Cilium has deny rules, and a policy that allows all pods would widen its other rules.
  const lan = ancestors.length > 0 && !surroundings?.isCilium && surroundings?.egress
  if (!lan) {
    const unchecked = { matchExpressions: [{ key: GROUPS_CHECKED, operator: 'DoesNotExist' }] }
    return groupLimits.includes('egress') ? [policy(closed, unchecked)] : []
  }

  // The ingress policies of the other end decide between pods.
  const rules = [{ to: [ALL_PODS] }, ...confinedRules({ cidrs: EVERYWHERE, ports: [] }, lan)]

  // In this order, running pods are never closed entirely.
  return [
    policy(open, { matchExpressions: unrestrictedPods('egress', groupLimits) }, rules),
    policy(closed, {}),
  ]
}

/** The peer that stands for the pods of every namespace. */
export const ALL_PODS = { namespaceSelector: {} }

/** On pods that work with the API server. */
export const TO_API_SERVER = { 'policy.cozystack.io/allow-to-apiserver': 'true' }

/** Services of ancestors that pods of a tenant always reach, as peers of a policy. */
export function servedPeers({ ancestors }: Pick<ResolvedTenant, 'ancestors'>): readonly object[] {
  if (ancestors.length === 0) return []

  const named = { key: 'kubernetes.io/metadata.name', operator: 'In', values: ancestors }
  return [SERVICES, MONITORING].map((podSelector) => ({
    namespaceSelector: { matchExpressions: [named] },
    podSelector,
  }))
}

const POD_NAMESPACE = 'k8s:io.kubernetes.pod.namespace'

/**
 * What only Cilium can say: it knows nodes and the world from pods, whatever their addresses are.
 * So pods of a tenant do not even reach for what is none of theirs.
 */
export function ciliumRules({ ancestors, groupLimits, namespace, surroundings }: ResolvedTenant): {
  readonly specs: readonly object[]
} {
  const within = (values: readonly string[]) => ({ key: POD_NAMESPACE, operator: 'In', values })
  const ofTenant = (tenant: string) => `k8s:io.cilium.k8s.namespace.labels.${tenantLabel(tenant)}`
  const endpointSelector = { matchLabels: { [POD_NAMESPACE]: namespace } }
  const open = (direction: Direction) => ({
    ...endpointSelector,
    matchExpressions: unrestrictedPods(direction, groupLimits).map((one) => ({
      ...one,
      key: `k8s:${one.key}`,
    })),
  })

  const inwards = [
    { endpointSelector: open('ingress'), ingress: [{ fromEntities: ['world'] }] },
    {
      endpointSelector,
      ingress: [{ fromEntities: ['host', 'remote-node', 'kube-apiserver'] }],
    },
  ]

  const served = [SERVICES, MONITORING].map((selector) => ({
    ...selector,
    matchExpressions: [...(selector.matchExpressions ?? []), within(ancestors)],
  }))

  const ofIts = { matchExpressions: [{ key: ofTenant(namespace), operator: 'Exists' }] }
  const outwards = {
    endpointSelector: open('egress'),
    egress: [{ toEntities: ['world'] }, { toEndpoints: [ofIts] }],
  }

  const toServices = {
    endpointSelector,
    egress: [
      { toEndpoints: [...served, { matchExpressions: [within(OPEN)] }] },
      {
        toEndpoints: [
          { matchLabels: { [POD_NAMESPACE]: 'kube-system', 'k8s:k8s-app': 'kube-dns' } },
        ],
      },
    ],
  }

  const toApiServer = {
    endpointSelector: {
      matchLabels: { [POD_NAMESPACE]: namespace, ...TO_API_SERVER },
    },
    egress: [{ toEntities: ['kube-apiserver'] }],
  }

  const egressDeny = surroundings?.egress ? ciliumDenials(surroundings.egress) : []
  const offLan = egressDeny.length > 0 ? [{ endpointSelector, egressDeny }] : []

  // The tenant at the top is the platform's own.
  const above = ancestors.length > 0 ? [outwards, toServices, toApiServer, ...offLan] : []
  return { specs: [...inwards, ...above] }
}
