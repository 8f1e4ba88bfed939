/** Builds the RBAC objects and network policies in a tenant's namespace. */
import { TENANT_ADMIN_ACCOUNT } from '@keelson/shared/apps'
import { NAMESPACES, type ObjectKind } from '../../api-server/index.ts'
import { appKind } from '../apps-group/index.ts'
import type { InstallManifest } from '../installed/index.ts'
import { MANAGED_BY_LABEL } from '../published/index.ts'
import type { ResolvedTenant } from './hierarchy.ts'
import { CILIUM_POLICIES, ciliumRules, egressPolicies, networkPolicies } from './network.ts'
import { ACCESS_LEVELS, type AccessLevel, tenantRoleName } from './roles.ts'

const ACCOUNTS: ObjectKind = {
  apiVersion: 'v1',
  kind: 'ServiceAccount',
  plural: 'serviceaccounts',
  namespaced: true,
}

const RBAC = 'rbac.authorization.k8s.io'
const BINDINGS: ObjectKind = {
  apiVersion: `${RBAC}/v1`,
  kind: 'RoleBinding',
  plural: 'rolebindings',
  namespaced: true,
}

const LAYER_ACCOUNT = {
  kind: 'ServiceAccount',
  name: 'keelson-kubernetes',
  namespace: 'keelson-csi',
}

export interface TenantOwnedObject extends InstallManifest {
  /** Whether clusters may lack its kind. */
  readonly isOptional?: boolean
}

/** The objects of a tenant beside its namespace, which has a uid; in the order of making them. */
export function tenantNamespaceObjects(
  seat: ResolvedTenant,
  uid: string,
): readonly TenantOwnedObject[] {
  const { namespace } = seat
  const owner = { apiVersion: 'v1', kind: NAMESPACES.kind, name: namespace, uid }
  const cilium = { metadata: { name: namespace, ownerReferences: [owner] } }
  const all: readonly TenantOwnedObject[] = [
    ...networkPolicies(seat),
    ...egressPolicies(seat),
    tokenIssuerBinding(namespace),
    { kind: CILIUM_POLICIES, object: { ...cilium, ...ciliumRules(seat) }, isOptional: true },
    // The binding comes first, so that the account's first token already has its rights.
    binding(seat),
    { kind: ACCOUNTS, object: { metadata: { name: namespace, namespace } } },
    ...ACCESS_LEVELS.map((level) => binding(seat, level)),
    { kind: ACCOUNTS, object: { metadata: { name: TENANT_ADMIN_ACCOUNT, namespace } } },
    ...modulesOf(seat),
  ]

  return all.map(({ object, ...one }) => ({
    ...one,
    object: { ...object, metadata: { ...object.metadata, labels: MANAGED_BY_LABEL } },
  }))
}

/** Lets the layer issue tokens in the tenant's namespace. */
function tokenIssuerBinding(namespace: string): InstallManifest {
  const name = 'keelson:kubeconfig'
  const roleRef = { apiGroup: RBAC, kind: 'ClusterRole', name }
  const object = { metadata: { name, namespace }, roleRef, subjects: [LAYER_ACCOUNT] }
  return { kind: BINDINGS, object }
}

/** Apps that a tenant turns on for itself and all below it. */
const MODULES = [
  ['etcd', 'Etcd', 'etcds'],
  ['ingress', 'Ingress', 'ingresses'],
  ['monitoring', 'Monitoring', 'monitorings'],
  ['seaweedfs', 'SeaweedFS', 'seaweedfses'],
] as const

/** Their settings are those of their own objects. One that is turned off is left to its owner. */
function modulesOf({ namespace, services }: ResolvedTenant): readonly TenantOwnedObject[] {
  return MODULES.filter(([name]) => services[name] === namespace).map(([name, kind, plural]) => ({
    kind: appKind(kind, plural),
    isOptional: true,
    object: { metadata: { name, namespace } },
  }))
}

function binding(tenant: ResolvedTenant, level?: AccessLevel): InstallManifest {
  const name = tenantRoleName(level)
  const roleRef = { apiGroup: RBAC, kind: 'ClusterRole', name }
  const subjects = subjectsOf(tenant, level)
  const object = { metadata: { name, namespace: tenant.namespace }, roleRef, subjects }
  return { kind: BINDINGS, object }
}

/** A tenant's rights extend to its descendants. While it is suspended, it can only view. */
function subjectsOf(tenant: ResolvedTenant, level?: AccessLevel): readonly object[] {
  const { ancestors, namespace, suspendedFrom } = tenant
  const line = [...ancestors, namespace]
  const activeCount = suspendedFrom ? line.indexOf(suspendedFrom) : line.length

  // An admission policy would not do: consoles and `virtctl start` never pass through admission.
  const active = line.slice(0, activeCount).flatMap((one) => membersOf(one, level))
  if (level !== 'view') return active

  const demoted = line
    .slice(activeCount)
    .flatMap((one) => [undefined, ...ACCESS_LEVELS].flatMap((former) => membersOf(one, former)))

  return [...active, ...demoted]
}

/** Who has a level in a tenant, or without one the tenant's own account. */
function membersOf(namespace: string, level?: AccessLevel): readonly object[] {
  if (level === undefined) return [{ kind: 'ServiceAccount', name: namespace, namespace }]

  const group = { apiGroup: RBAC, kind: 'Group', name: `${namespace}-${level}` }
  const account = { kind: 'ServiceAccount', name: TENANT_ADMIN_ACCOUNT, namespace }
  return level === 'admin' ? [group, account] : [group]
}
