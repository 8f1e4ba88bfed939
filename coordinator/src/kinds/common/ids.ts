/**
 * Builds and matches the IDs of tenant-owned objects, such as "shop/web". Stored state, commands
 * and references contain only IDs.
 */
import { flatName, matchesName, qualifiedName } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import type { NamedKind } from './tenancy.ts'

/** The ID that a tenant's object of this name has, or would get. */
export function idFor(state: StateView, kind: NamedKind, tenant: string, name: string): string {
  const isClusterWide = state.table(kind).get(name)?.meta.tenant === tenant
  return isClusterWide ? name : qualifiedName(tenant, name)
}

/** The ID of the object with this flat name. */
export function idOfFlatName(state: StateView, kind: NamedKind, flat: string): string | undefined {
  const table = state.table(kind)
  if (table.has(flat)) return flat

  const isHashed = /--[0-9a-f]{16}$/.test(flat)
  const ids = isHashed
    ? table.idsWithPrefix(flat.slice(0, flat.indexOf('--')))
    : [flat.replace('--', '/')]

  return ids.find((id) => table.has(id) && flatName(id) === flat)
}

/** Whether a filter such as "vm/shop/web" selects a subject that belongs to `tenant`. */
export function matchesSubject(
  filter: string,
  subject: string,
  tenant: string | undefined,
): boolean {
  const start = filter.indexOf('/') + 1
  if (start === 0 || !subject.startsWith(filter.slice(0, start))) return filter === subject
  return matchesName(filter.slice(start), subject.slice(start), tenant)
}
