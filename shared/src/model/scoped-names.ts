/**
 * Builds, splits and validates the names of tenant-owned objects. An object's ID is either
 * qualified, "shop/web", or cluster-wide, "web". Objects of the administrator, of Kubernetes and
 * from before 0.3.0 have cluster-wide IDs.
 */
import { checkName } from './names.ts'

const MAX_LENGTH = 63

/** "web" for "shop/web", "/web" and "web". */
export function localName(name: string): string {
  return name.slice(name.indexOf('/') + 1)
}

/** "shop" for "shop/web"; empty for a name without a tenant. */
export function scopeOf(name: string): string {
  return name.slice(0, Math.max(0, name.indexOf('/')))
}

/** "shop/web". A name that has a slash, or no tenant, stays as it is. */
export function qualifiedName(tenant: string | undefined, name: string): string {
  return tenant && !name.includes('/') ? `${tenant}/${name}` : name
}

/** Checks "web", "shop/web" or "/web" and returns it. Raises INVALID_ARGUMENT. */
export function checkScopedName(kind: string, name: string): string {
  if (scopeOf(name) !== '') checkName('tenant', scopeOf(name))

  checkName(kind, localName(name))
  return name
}

/** Whether a filter selects an object. "web" selects the objects of that name in all tenants. */
export function matchesName(filter: string, id: string, tenant: string | undefined): boolean {
  if (filter.startsWith('/')) return id === localName(filter)
  return filter === (filter.includes('/') ? qualifiedName(tenant, id) : localName(id))
}

/**
 * The ID as a DNS label, for nodes and Kubernetes: "shop--web". It is stored on disks and in
 * PersistentVolumes, so this function must never change.
 */
export function flatName(id: string): string {
  const tenant = scopeOf(id)
  if (tenant === '') return id

  const flat = `${tenant}--${localName(id)}`
  if (flat.length <= MAX_LENGTH && !tenant.includes('--')) return flat

  const suffix = `--${fnv1a(id)}`
  return flat.slice(0, MAX_LENGTH - suffix.length) + suffix
}

/** Not collision-resistant: the coordinator refuses an object whose flat name is in use. */
function fnv1a(text: string): string {
  let hash = 0xcbf29ce484222325n
  for (const char of text) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(char.charCodeAt(0))) * 0x100000001b3n)
  }

  return hash.toString(16).padStart(16, '0')
}
