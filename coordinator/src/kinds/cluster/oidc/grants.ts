/** Maps a user's groups to a role and a tenant. */
import {
  isWithin,
  type OidcGroup,
  type Role,
  tenantAncestry,
  tenantOfNamespace,
} from '@keelson/shared/model'

/** The roles for people, strongest first. */
export const PERSONAL_ROLES: readonly Role[] = ['admin', 'operator', 'viewer']

/** The suffixes of the groups that a tenant's Kubernetes roles are bound to. */
const GROUP_SUFFIXES: readonly (readonly [suffix: string, role: Role])[] = [
  ['-admin', 'admin'],
  ['-super-admin', 'admin'],
  ['-use', 'operator'],
  ['-view', 'viewer'],
]

/** Keycloak writes a top-level group as "/ops" by default. */
export function withoutSlash(name: string): string {
  return name.replace(/^\//, '')
}

/** Looks up the names of current and deleted tenants. */
export interface TenantNames {
  exists(name: string): boolean
  wasDeleted(name: string): boolean
}

/**
 * The role that a group grants by its name alone: "tenant-shop-view" makes its members viewers of
 * tenant "shop". Returns a list with that one grant, or an empty list.
 */
function tenantGrants(name: string, { exists, wasDeleted }: TenantNames): OidcGroup[] {
  // "tenant-shop-super-admin" can mean admin of "shop-super" or super-admin of "shop". Only the
  // first match counts, so that the admins of the child tenant get no access to its parent.
  for (const [suffix, role] of GROUP_SUFFIXES) {
    if (!name.endsWith(suffix)) continue

    const tenant = tenantOfNamespace(name.slice(0, -suffix.length))
    const isTenantNamespace = tenant !== ''
    if (!isTenantNamespace) continue

    // If a tenant of this name was ever deleted, the group may still contain that tenant's users.
    if (wasDeleted(tenant)) return []
    if (exists(tenant)) return [{ name, role, tenant }]
  }

  return []
}

/** Sorts grants by role, the strongest first. */
function byRole(a: OidcGroup, b: OidcGroup): number {
  return PERSONAL_ROLES.indexOf(a.role) - PERSONAL_ROLES.indexOf(b.role)
}

/** Sorts grants by depth in the tenant tree, cluster-wide first, then by role and tenant name. */
function byWidestScope(a: OidcGroup, b: OidcGroup): number {
  const depth = tenantAncestry(a.tenant).length - tenantAncestry(b.tenant).length
  return depth || byRole(a, b) || (a.tenant < b.tenant ? -1 : 1)
}

/**
 * The roles that a user's groups grant, widest scope first. A group grants a role through the
 * `configured` mappings, or through a name such as "tenant-shop-admin". An empty tenant in a grant
 * means the whole cluster.
 */
export function grantsOf(
  groups: readonly string[],
  configured: readonly OidcGroup[],
  tenants: TenantNames,
): OidcGroup[] {
  return [...new Set(groups.map(withoutSlash))]
    .flatMap((name) => [
      ...configured.filter((group) => withoutSlash(group.name) === name),
      ...tenantGrants(name, tenants),
    ])
    .filter(({ tenant }) => tenant === '' || tenants.exists(tenant))
    .sort(byWidestScope)
}

/**
 * Chooses the role for a user who signs in to `tenant`: the strongest of the grants for that
 * tenant, its ancestors or the cluster, restricted to `tenant`. If no tenant is requested, returns
 * the first grant, which has the widest scope.
 */
export function chooseGrant(grants: readonly OidcGroup[], tenant: string): OidcGroup | undefined {
  if (tenant === '') return grants[0]

  const [strongest] = grants.filter((grant) => isWithin(tenant, grant.tenant)).sort(byRole)
  return strongest && { ...strongest, tenant }
}
