/**
 * The RBAC roles for tenant namespaces, in four cumulative levels. They include roles with
 * Cozystack's aggregation labels, such as those of operators.
 */
import type { KubeObject, ObjectKind } from '../../api-server/index.ts'
import { APPS_GROUP, SDN_GROUP } from '../apps-group/index.ts'
import type { InstallManifest } from '../installed/index.ts'
import { MANAGED_BY_LABEL } from '../published/index.ts'

/** Levels of access, the least first. */
export const ACCESS_LEVELS = ['view', 'use', 'admin', 'super-admin'] as const
export type AccessLevel = (typeof ACCESS_LEVELS)[number]

const ROLES: ObjectKind = {
  apiVersion: 'rbac.authorization.k8s.io/v1',
  kind: 'ClusterRole',
  plural: 'clusterroles',
}

/** Name of the role with all that a level may do; without one, that of a tenant's account. */
export function tenantRoleName(level?: AccessLevel): string {
  return level === undefined ? 'keelson:tenant' : `keelson:tenant:${level}`
}

interface Rule {
  readonly apiGroups: readonly string[]
  readonly resources: readonly string[]
  readonly verbs: readonly string[]
}

const READ = ['get', 'list', 'watch']
const CHANGE = ['create', 'update', 'patch', 'delete']

/**
 * What admins of a tenant make. Tenants, and services that a Tenant turns on, are for those above:
 * they cost the whole tree.
 */
const MANAGED = [
  'buckets',
  'clickhouses',
  'ferretdbs',
  'foundationdbs',
  'harbors',
  'httpcaches',
  'kafkas',
  'kuberneteses',
  'mariadbs',
  'mongodbs',
  'mysqls',
  'natses',
  'openbaos',
  'opensearches',
  'postgreses',
  'qdrants',
  'rabbitmqs',
  'redises',
  'tcpbalancers',
  'virtualmachines',
  'virtualprivateclouds',
  'vmdisks',
  'vminstances',
  'vpns',
]

/** Whether admins of a tenant order apps with this plural. */
export function isForTenants(plural: string): boolean {
  return MANAGED.includes(plural)
}

const RULES: Readonly<Record<AccessLevel, readonly Rule[]>> = {
  view: [
    { apiGroups: [APPS_GROUP], resources: ['*'], verbs: READ },
    { apiGroups: [SDN_GROUP], resources: ['securitygroups'], verbs: READ },
    {
      apiGroups: [''],
      resources: [
        'endpoints',
        'events',
        'limitranges',
        'persistentvolumeclaims',
        'pods',
        'resourcequotas',
        'services',
      ],
      verbs: READ,
    },
    { apiGroups: ['cdi.kubevirt.io'], resources: ['datavolumes'], verbs: READ },
    { apiGroups: ['discovery.k8s.io'], resources: ['endpointslices'], verbs: READ },
    { apiGroups: ['networking.k8s.io'], resources: ['ingresses'], verbs: READ },
    { apiGroups: ['snapshot.storage.k8s.io'], resources: ['volumesnapshots'], verbs: READ },
    { apiGroups: ['cozystack.io'], resources: ['workloadmonitors', 'workloads'], verbs: READ },
  ],
  use: [
    { apiGroups: [''], resources: ['pods/log'], verbs: ['get'] },
    {
      apiGroups: ['subresources.kubevirt.io'],
      resources: ['virtualmachineinstances/console', 'virtualmachineinstances/vnc'],
      verbs: ['get'],
    },
    {
      apiGroups: ['subresources.kubevirt.io'],
      resources: [
        'virtualmachineinstances/portforward',
        'virtualmachines/restart',
        'virtualmachines/start',
        'virtualmachines/stop',
      ],
      verbs: ['get', 'update'],
    },
    {
      apiGroups: ['kubevirt.io'],
      resources: ['virtualmachineinstances', 'virtualmachines'],
      verbs: READ,
    },
  ],
  admin: [
    { apiGroups: [APPS_GROUP], resources: MANAGED, verbs: CHANGE },
    { apiGroups: [SDN_GROUP], resources: ['securitygroups'], verbs: CHANGE },
    { apiGroups: [''], resources: ['events', 'pods', 'services'], verbs: ['delete'] },
    { apiGroups: [''], resources: ['persistentvolumeclaims'], verbs: CHANGE },
    { apiGroups: ['snapshot.storage.k8s.io'], resources: ['volumesnapshots'], verbs: CHANGE },
    {
      apiGroups: ['upload.cdi.kubevirt.io'],
      resources: ['uploadtokenrequests'],
      verbs: ['create'],
    },
  ],
  'super-admin': [
    { apiGroups: [APPS_GROUP], resources: ['*'], verbs: ['*'] },
    { apiGroups: ['kubevirt.io'], resources: ['virtualmachines'], verbs: ['*'] },
  ],
}

/** Label that adds the rules of a role to a level. */
function label(level?: AccessLevel): string {
  const suffix = level === undefined ? '' : `-${level}`
  return `rbac.cozystack.io/aggregate-to-tenant${suffix}`
}

function role(
  name: string,
  labels: KubeObject['metadata']['labels'],
  more: object,
): InstallManifest {
  return {
    kind: ROLES,
    object: { metadata: { name, labels: { ...labels, ...MANAGED_BY_LABEL } }, ...more },
  }
}

/** All roles, for installing. */
export const TENANT_ROLES: readonly InstallManifest[] = [
  // A tenant's account makes what programs make for it.
  role(tenantRoleName(), {}, sumOf([undefined, ...ACCESS_LEVELS])),
  ...ACCESS_LEVELS.flatMap((level, index) => [
    role(tenantRoleName(level), {}, sumOf(ACCESS_LEVELS.slice(0, index + 1))),
    role(`${tenantRoleName(level)}:base`, { [label(level)]: 'true' }, { rules: RULES[level] }),
  ]),
]

/** The API server fills such a role with the rules of all roles that have one of the labels. */
function sumOf(levels: readonly (AccessLevel | undefined)[]): object {
  const selectors = levels.map((level) => ({ matchLabels: { [label(level)]: 'true' } }))
  return { aggregationRule: { clusterRoleSelectors: selectors } }
}
