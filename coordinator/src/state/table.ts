/**
 * Holds the stored objects of one resource type in memory, for lookup and ordered listing by ID.
 */
import { createOverlayMap } from './overlay-map.ts'

/** Read access to the records of one kind. */
export interface ReadonlyTable<T> {
  get(id: string): T | undefined
  has(id: string): boolean
  readonly size: number
  values(): Iterable<T>
  entries(): Iterable<readonly [string, T]>
  /** Ids in order; kept until an id comes or goes. */
  sortedIds(): readonly string[]
  /** Ids in order that begin with `prefix`. */
  idsWithPrefix(prefix: string): readonly string[]
  /** A set that gets the ids of what is put or removed from now on; who asks empties it. */
  follow?(): Set<string>
  /** Notifies the listener of every later write. */
  listen?(listener: Listener<T>): void
}

/** Hears of a record that comes, changes or goes. */
type Listener<T> = (id: string, before: T | undefined, now: T | undefined) => void

/** The records of one kind. */
export interface Table<T> extends ReadonlyTable<T> {
  /** Puts a record, or removes it when `value` is undefined. */
  set(id: string, value: T | undefined): void
}

/** An empty table, or one that begins as the one `below`, which must not change meanwhile. */
export function createTable<T>(below?: ReadonlyTable<T>): Table<T> {
  const rows = createOverlayMap(below)
  const ids = createIds(below?.sortedIds().slice() ?? [])
  const listeners: Listener<T>[] = []
  const table: Table<T> & { size: number } = {
    get: (id) => rows.get(id),
    has: (id) => rows.has(id),
    // With a getter, V8 would keep every table but the first as a dictionary.
    size: below?.size ?? 0,
    values: () => rows.values(),
    entries: () => rows.entries(),
    sortedIds: ids.inOrder,
    idsWithPrefix(prefix) {
      const all = ids.inOrder()
      const from = lowerBound(all, prefix)
      let to = from
      while (to < all.length && all[to]!.startsWith(prefix)) to++
      return all.slice(from, to)
    },
    follow() {
      const changed = new Set<string>()
      listeners.push((id) => changed.add(id))
      return changed
    },
    listen: (listener) => void listeners.push(listener),
    set(id, value) {
      const before = rows.get(id)
      for (const listener of listeners) listener(id, before, value)

      if (value === undefined) {
        if (rows.delete(id)) ids.remove(id)
      } else {
        if (before === undefined) ids.add(id)

        rows.set(id, value)
      }

      table.size += Number(value !== undefined) - Number(before !== undefined)
    },
  }

  return table
}

/** So many ids are put in their places one by one; for more, all are ordered. */
const FEW = 100

/** Ids in order. Many come and go between two looks, so they are put in their places at a look. */
function createIds(first: string[]) {
  let sorted = first
  /** How many ids at the front of `sorted` are gone already. */
  let gone = 0
  const added = new Set<string>()
  const removed = new Set<string>()
  return {
    inOrder(): readonly string[] {
      const changes = added.size + removed.size
      if (gone > 0 || changes > 0) sorted = sorted.slice(gone)

      gone = 0

      if (changes <= FEW) {
        for (const id of removed) sorted.splice(lowerBound(sorted, id), 1)
        for (const id of added) sorted.splice(lowerBound(sorted, id), 0, id)
      } else {
        sorted = [...sorted.filter((id) => !removed.has(id)), ...added].sort(compare)
      }

      added.clear()
      removed.clear()
      return sorted
    },
    add(id: string) {
      if (removed.delete(id)) return

      // Events and operations come in order: appending keeps the sorted list.
      if (sorted.length === gone || sorted.at(-1)! < id) sorted.push(id)
      else added.add(id)
    },
    remove(id: string) {
      if (added.delete(id)) return

      // Events go oldest first: forgetting from the front keeps the sorted list, too.
      if (sorted[gone] === id) gone++
      else removed.add(id)
    },
  }
}

/** Index of the first id at or after `id`. */
export function lowerBound(ids: readonly string[], id: string): number {
  let low = 0
  let high = ids.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (ids[middle]! < id) low = middle + 1
    else high = middle
  }

  return low
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0
}
