/**
 * Builds and matches the IDs of tenant-owned objects, such as "shop/web". Stored state, commands
 * and references contain only IDs.
 */
import { flatName, matchesName, qualifiedName } from '@keelson/shared/model'
import { SCOPED_NAMES_SCHEMA, type StateView, storedSchemaVersions } from '../../state/index.ts'
import type { NamedKind } from './tenancy.ts'

/** Whether all coordinators understand qualified IDs. Until then, new IDs are cluster-wide. */
export function hasScopedNames(state: StateView): boolean {
  return storedSchemaVersions(state.cluster.get('info')).written >= SCOPED_NAMES_SCHEMA
}

/** The ID that a tenant's object of this name has, or would get. */
export function idFor(state: StateView, kind: NamedKind, tenant: string, name: string): string {
  const isClusterWide =
    state.table(kind).get(name)?.meta.tenant === tenant || !hasScopedNames(state)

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
