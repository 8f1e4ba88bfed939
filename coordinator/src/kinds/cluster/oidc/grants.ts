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

function tenantGrants(name: string, { exists, wasDeleted }: TenantNames): OidcGroup[] {
  const grants = GROUP_SUFFIXES.flatMap(([suffix, role]) => {
    const tenant = name.endsWith(suffix) ? tenantOfNamespace(name.slice(0, -suffix.length)) : ''
    return tenant !== '' && (exists(tenant) || wasDeleted(tenant)) ? [{ name, role, tenant }] : []
  })

  // Only the first match counts: the admins of a tenant "shop-super" must not become super-admins
  // of "shop". A name that was ever deleted grants nothing, as its groups may have the old users.
  return grants.slice(0, 1).filter(({ tenant }) => !wasDeleted(tenant))
}

function byRole(a: OidcGroup, b: OidcGroup): number {
  return PERSONAL_ROLES.indexOf(a.role) - PERSONAL_ROLES.indexOf(b.role)
}

function byWidestScope(a: OidcGroup, b: OidcGroup): number {
  const depth = tenantAncestry(a.tenant).length - tenantAncestry(b.tenant).length
  return depth || byRole(a, b) || (a.tenant < b.tenant ? -1 : 1)
}

/** The roles that a user's groups grant, widest scope first. */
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

/** The strongest grant that covers `tenant`, narrowed to it. Without a tenant, the first grant. */
export function chooseGrant(grants: readonly OidcGroup[], tenant: string): OidcGroup | undefined {
  if (tenant === '') return grants[0]

  const [strongest] = grants.filter((grant) => isWithin(tenant, grant.tenant)).sort(byRole)
  return strongest && { ...strongest, tenant }
}
