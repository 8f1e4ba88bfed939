/** Finds objects and their events by local name, without scanning tables. */
import { type Event, localName } from '@keelson/shared/model'
import { type NamedKind, OWNED_KINDS, ownedKindOf, splitSubject } from '../../kinds/index.ts'
import type { ReadonlyTable, StateView } from '../../state/index.ts'

/** An index that follows one state. */
export interface NameIndex {
  /** Whether any object of the kind has a qualified ID. */
  hasQualifiedIds(kind: NamedKind): boolean
  /** Qualified IDs of the existing objects with this local name. */
  qualifiedIds(kind: NamedKind, name: string): Iterable<string>
  /** The last retained event of each object with this local name, by ID. Includes deleted ones. */
  lastEvents(kind: NamedKind, name: string): ReadonlyMap<string, Event>
}

/** Values by local name and ID. */
type ByName<T> = Map<string, Map<string, T>>

const INDEXES = new WeakMap<StateView, NameIndex>()
const EMPTY: ReadonlyMap<string, never> = new Map<string, never>()

/** The index of a whole state, built on first use. */
export function getNameIndex(state: StateView): NameIndex {
  const index = INDEXES.get(state) ?? createIndex(state)
  INDEXES.set(state, index)
  return index
}

function createIndex(state: StateView): NameIndex {
  const objects = new Map<NamedKind, ByName<true>>()
  const events = new Map<NamedKind, ByName<Event>>()
  for (const { kind } of OWNED_KINDS.values()) {
    objects.set(kind, new Map())
    events.set(kind, new Map())
    follow(state.table(kind), (id, before, now) => {
      if (id.includes('/') && !(before && now)) update(objects.get(kind)!, id, now && true)
    })
  }

  follow(state.events, (_, before, now) => {
    const event = now ?? before
    const [word, id] = splitSubject(event?.subject ?? '')
    const kind = ownedKindOf(word)
    if (!event || !kind) return

    const last = events.get(kind)!.get(localName(id))?.get(id)
    if (event.sequence >= (last?.sequence ?? 0)) update(events.get(kind)!, id, now)
  })

  return {
    hasQualifiedIds: (kind) => objects.get(kind)!.size > 0,
    qualifiedIds: (kind, name) => (objects.get(kind)!.get(name) ?? EMPTY).keys(),
    lastEvents: (kind, name) => events.get(kind)!.get(name) ?? EMPTY,
  }
}

function follow<T>(
  table: ReadonlyTable<T>,
  onChange: (id: string, before: T | undefined, now: T | undefined) => void,
): void {
  for (const [id, record] of table.entries()) onChange(id, undefined, record)
  table.listen?.(onChange)
}

function update<T>(byName: ByName<T>, id: string, value: T | undefined): void {
  const name = localName(id)
  const byId = byName.get(name) ?? new Map<string, T>()
  if (value === undefined) byId.delete(id)
  else byId.set(id, value)
  if (byId.size === 0) byName.delete(name)
  else byName.set(name, byId)
}
