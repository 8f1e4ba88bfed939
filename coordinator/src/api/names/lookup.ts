/**
 * Finds the objects that a tenant-scoped name can refer to, ignoring those that the caller cannot
 * see.
 */
import { isWithin, localName, qualifiedName, scopeOf } from '@keelson/shared/model'
import {
  type FormerName,
  formerNames,
  idOfFlatName,
  isVisibleTo,
  type NamedKind,
  ownerOf,
} from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import { getNameIndex } from './name-index.ts'

/** The user of one call. */
export interface Caller {
  /** The whole state. */
  readonly state: StateView
  /** Empty for a cluster-wide token. */
  readonly tenant: string
  /** The Kubernetes layer uses flat names, which are unique, stable and valid in Kubernetes. */
  readonly isKubernetes: boolean
}

/** Whether an object exists and the caller can see it. */
export function canSee({ state, tenant }: Caller, kind: NamedKind, id: string): boolean {
  const record = state.table(kind).get(id)
  return record !== undefined && isVisibleTo(state, tenant, kind, record)
}

/** The owner of an object that the caller can see. */
export function ownerOfId(caller: Caller, kind: NamedKind, id: string): string | undefined {
  const { state } = caller
  return canSee(caller, kind, id) ? ownerOf(state, kind, state.table(kind).get(id)!) : undefined
}

/** The ID of the object that `tenant` itself owns under this local name. */
export function ownId(
  caller: Caller,
  kind: NamedKind,
  tenant: string,
  name: string,
): string | undefined {
  return [qualifiedName(tenant, name), name].find((id) => ownerOfId(caller, kind, id) === tenant)
}

/** The ID for "shop/web" or "/web". The object need not exist. */
export function exactId(caller: Caller, kind: NamedKind, name: string): string {
  if (name.startsWith('/') && !localName(name).includes('/')) return localName(name) || name
  return ownId(caller, kind, scopeOf(name), localName(name)) ?? name
}

/** IDs of all objects with this local name that the caller can see. */
export function* visibleIdsWithName(
  caller: Caller,
  kind: NamedKind,
  name: string,
): Generator<string> {
  if (canSee(caller, kind, name)) yield name

  for (const id of getNameIndex(caller.state).qualifiedIds(kind, name)) {
    if (canSee(caller, kind, id)) yield id
  }
}

/**
 * Up to `limit` IDs that a local name can mean in the tenant `home`: its own object, else the one
 * with that cluster-wide ID, else those of other tenants that `home` can see.
 */
export function candidateIds(
  caller: Caller,
  kind: NamedKind,
  home: string,
  name: string,
  limit = 2,
): readonly string[] {
  const id = ownId(caller, kind, home, name) ?? idOfFlatName(caller.state, kind, name)
  if (id !== undefined && canSee(caller, kind, id)) return [id]
  if (caller.isKubernetes && home === '') return []

  const inHome = { ...caller, tenant: home }
  const others: string[] = []
  for (const other of visibleIdsWithName(caller, kind, name)) {
    if (canSee(inHome, kind, other)) others.push(other)
    if (others.length === limit) break
  }

  return others.length === 1 ? withDeletedNamesakes(caller, kind, home, others[0]!) : others
}

/**
 * A client may have stored the local name of `id` while it meant another owner's object. If that
 * owner was `home`, the name means nothing now, so that repeating `volume delete data` does not go
 * on to delete a tenant's volume. Otherwise it stays ambiguous.
 */
function withDeletedNamesakes(
  caller: Caller,
  kind: NamedKind,
  home: string,
  id: string,
): readonly string[] {
  if (!isWithin(scopeOf(id), home)) return [id]

  const name = localName(id)
  const owners = formerOwners(caller, kind, home, name).filter((one) => one !== scopeOf(id))
  return owners.includes(home) ? [] : [id, ...owners.map((one) => qualifiedName(one, name))]
}

/** The tenants within `home` that had an object of this name, as far as the caller may know. */
export function formerOwners(
  { state, tenant: own }: Caller,
  kind: NamedKind,
  home: string,
  name: string,
): readonly string[] {
  // Events cover the deletions from before schema version 21.
  const fromEvents = Array.from(
    getNameIndex(state).lastEvents(kind, name),
    ([id, { tenant, time }]): FormerName => ({ tenant: tenant ?? scopeOf(id), time }),
  )

  const since = state.table('tenant').get(own)?.meta.createdAt ?? 0
  const known = [...formerNames(state, kind, name), ...fromEvents].filter(
    ({ tenant, time }) => time >= since && isWithin(tenant, home) && isWithin(tenant, own),
  )

  return [...new Set(known.map(({ tenant }) => tenant))]
}
