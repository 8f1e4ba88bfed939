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
const LEVELS: readonly (readonly [suffix: string, role: Role])[] = [
  ['-admin', 'admin'],
  ['-super-admin', 'admin'],
  ['-use', 'operator'],
  ['-view', 'viewer'],
]

/** Keycloak writes a top-level group as "/ops" by default. */
export function withoutSlash(name: string): string {
  return name.replace(/^\//, '')
}

/** Tells which tenant names are in use, and which were before. */
export interface TenantNames {
  exists(name: string): boolean
  wasDeleted(name: string): boolean
}

function tenantGrants(name: string, { exists, wasDeleted }: TenantNames): OidcGroup[] {
  const grants = LEVELS.flatMap(([suffix, role]) => {
    const tenant = name.endsWith(suffix) ? tenantOfNamespace(name.slice(0, -suffix.length)) : ''
    return tenant !== '' && (exists(tenant) || wasDeleted(tenant)) ? [{ name, role, tenant }] : []
  })

  // The admins of a tenant "shop-super" must not become super-admins of "shop". The groups of a
  // deleted tenant may still have its users.
  return grants.slice(0, 1).filter(({ tenant }) => !wasDeleted(tenant))
}

function byRole(a: OidcGroup, b: OidcGroup): number {
  return PERSONAL_ROLES.indexOf(a.role) - PERSONAL_ROLES.indexOf(b.role)
}

function byWidth(a: OidcGroup, b: OidcGroup): number {
  const depth = tenantAncestry(a.tenant).length - tenantAncestry(b.tenant).length
  return depth || byRole(a, b) || (a.tenant < b.tenant ? -1 : 1)
}

/** What the groups grant, widest scope first. */
export function grantsOf(
  groups: readonly string[],
  configured: readonly OidcGroup[],
  tenants: TenantNames,
): OidcGroup[] {
  return [...new Set(groups.map(withoutSlash))]
    .flatMap((name) => [
      ...configured.filter((one) => withoutSlash(one.name) === name),
      ...tenantGrants(name, tenants),
    ])
    .filter(({ tenant }) => tenant === '' || tenants.exists(tenant))
    .sort(byWidth)
}

/** The strongest grant that covers `tenant`, narrowed to it. Without a tenant, the first grant. */
export function chooseGrant(grants: readonly OidcGroup[], tenant: string): OidcGroup | undefined {
  if (tenant === '') return grants[0]

  const [strongest] = grants.filter((grant) => isWithin(tenant, grant.tenant)).sort(byRole)
  return strongest && { ...strongest, tenant }
}
