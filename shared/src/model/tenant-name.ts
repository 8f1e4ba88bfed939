/**
 * Derives a tenant's ancestors and Kubernetes namespace from its name: a child is
 * "<parent>-<word>", or just "<word>" below the root. The empty name is the administrator.
 */

/** The tenant above all others. */
export const ROOT_TENANT = 'root'

const CHILD = /^(.*[a-z0-9])-[a-z][a-z0-9]*$/

/** Name of the tenant above: "shop" for "shop-web", "root" for "shop"; empty for the root. */
export function parentTenant(name: string): string {
  if (name === ROOT_TENANT || name === '') return ''
  return CHILD.exec(name)?.[1] ?? ROOT_TENANT
}

/**
 * Whether a tenant is `ancestor` itself or below it, at any depth. Everything is within the empty
 * one; what the operator owns is within no other.
 */
export function isWithin(tenant: string, ancestor: string): boolean {
  let name = tenant
  while (name !== ancestor && name !== '') name = parentTenant(name)
  return name === ancestor
}

/** A tenant and all above it: itself first, the root last. None for the operator. */
export function tenantAncestry(tenant: string): readonly string[] {
  const names: string[] = []
  for (let name = tenant; name !== ''; name = parentTenant(name)) names.push(name)
  return names
}

/**
 * "shop" for "shop-web"; the root and the empty name stand for themselves. Limits apply to this
 * tenant, because it can create descendants at will.
 */
export function topLevelTenant(tenant: string): string {
  return tenantAncestry(tenant).at(-2) ?? tenant
}

const NAMESPACE = 'tenant-'

/** The namespace of Kubernetes that has what a tenant owns. */
export function namespaceOfTenant(tenant: string): string {
  return `${NAMESPACE}${tenant}`
}

/** Whether a namespace can be a tenant's. */
export function isTenantNamespace(namespace: string): boolean {
  return /^tenant(-[a-z][a-z0-9]*)+$/.test(namespace)
}

/** The tenant whose namespace it is; empty for those of the operator. */
export function tenantOfNamespace(namespace: string): string {
  return isTenantNamespace(namespace) ? namespace.slice(NAMESPACE.length) : ''
}
