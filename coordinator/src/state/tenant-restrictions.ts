/** Limits that a tenant inherits besides its quotas: storage classes, VM priority and bandwidth. */
import { parentTenant, ROOT_TENANT, tenantAncestry } from '@keelson/shared/model'
import type { StateView } from './cluster-state.ts'

/** Higher priorities are left to administrators. */
const DEFAULT_MAX_PRIORITY = 1_000

/** The storage classes that a tenant and all its ancestors allow; undefined for all. */
export function allowedClasses(state: StateView, tenant: string): ReadonlySet<string> | undefined {
  const lists = tenantAncestry(tenant)
    .map((name) => state.table('tenant').get(name)?.spec.allowedStorageClasses ?? [])
    .filter((list) => list.length > 0)

  return lists[0] && new Set(lists[0].filter((name) => lists.every((list) => list.includes(name))))
}

/** The class of a tenant's new volume that names none: its only allowed class, or else empty. */
export function defaultClassOf(state: StateView, tenant: string): string {
  const [only = '', ...others] = allowedClasses(state, tenant) ?? []
  return others.length === 0 ? only : ''
}

/** A tenant's highest VM priority. Only top-level tenants can exceed the parent's. */
export function maxPriorityOf(state: StateView, tenant: string): number {
  const own = state.table('tenant').get(tenant)?.spec.maxPriority
  const parent = parentTenant(tenant)
  if (parent === '') return own ?? DEFAULT_MAX_PRIORITY

  const inherited = maxPriorityOf(state, parent)
  return parent === ROOT_TENANT ? (own ?? inherited) : Math.min(own ?? inherited, inherited)
}

/** The lowest limit of an interface, its tenant and their ancestors, in bit/s; 0 for none. */
export function effectiveInterfaceLimit(state: StateView, tenant: string, own = 0): number {
  const limits = (tenant === '' ? [] : tenantAncestry(tenant))
    .map((name) => state.table('tenant').get(name)?.spec.interfaceLimitBitsPerSecond ?? 0)
    .concat(own)
    .filter((limit) => limit > 0)

  return limits.length > 0 ? Math.min(...limits) : 0
}
