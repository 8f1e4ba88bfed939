/**
 * Builds the Role and RoleBinding that let a tenant read the Secrets that an app exposes, and no
 * others.
 */
const RBAC = 'rbac.authorization.k8s.io'
const LEVELS = ['use', 'admin', 'super-admin']

/** The account in each tenant's namespace that has the level `admin`. */
export const TENANT_ADMIN_ACCOUNT = 'keelson-admin'

/** A Role and its binding, by object ID. `tenants` are the app's tenant and its ancestors. */
export function credentialsRole(
  name: string,
  secrets: readonly string[],
  tenants: readonly string[],
): [string, object][] {
  // A rule without resource names would cover every Secret.
  if (secrets.length === 0 || tenants.length === 0) return []

  const common = { apiVersion: `${RBAC}/v1`, metadata: { name } }
  const rule = {
    apiGroups: [''],
    resources: ['secrets'],
    resourceNames: secrets,
    verbs: ['get', 'list', 'watch'],
  }

  const subjects = tenants.flatMap((tenant) => [
    { kind: 'ServiceAccount', name: tenant, namespace: tenant },
    { kind: 'ServiceAccount', name: TENANT_ADMIN_ACCOUNT, namespace: tenant },
    ...LEVELS.map((level) => ({ apiGroup: RBAC, kind: 'Group', name: `${tenant}-${level}` })),
  ])

  const roleRef = { apiGroup: RBAC, kind: 'Role', name }
  return [
    ['keelson:role', { ...common, kind: 'Role', rules: [rule] }],
    ['keelson:binding', { ...common, kind: 'RoleBinding', roleRef, subjects }],
  ]
}
