/**
 * An insertion-ordered map by name that is cheap to clone. Copying a Map of 100,000 entries takes
 * 40 ms; these clones share the names and copy only a list.
 */

interface Named {
  readonly name: string
}

/** Read access to the map. */
export interface ReadonlyNameMap<T extends Named> {
  readonly size: number
  get(name: string): T | undefined
  has(name: string): boolean
  /** A snapshot of the entries, which later changes do not affect. */
  values(): T[]
  /** The entries that pass `test` (default: all), sorted by name regardless of insertion order. */
  byName(test?: (entry: T) => boolean): T[]
  /** An independent copy. `change` must keep an entry's name, or return undefined to drop it. */
  copy(change?: (entry: T) => T | undefined): NameMap<T>
}

/** The writable map. */
export interface NameMap<T extends Named> extends ReadonlyNameMap<T> {
  /** Adds an entry, or replaces the one with the same name in place. Returns the replaced entry. */
  put(entry: T): T | undefined
  /** Returns the removed entry. */
  remove(name: string): T | undefined
}

/** Indexes into the list of entries, by name. */
type NameIndex = Map<string, number>

/** Gaps and unshared names that a map of any size tolerates before it is compacted. */
const SLACK = 1_024

/** Creates an empty map. */
export function createNameMap<T extends Named>(): NameMap<T> {
  return nameMapOf<T>([], 0, new Map(), new Map())
}

/**
 * Implements a map by name that is cheap to copy. Values are stored in `entries`, where removals
 * leave gaps. Two indexes map names to positions: `shared` is common to all copies and never
 * modified, while `own` has the names added since and takes precedence.
 */
function nameMapOf<T extends Named>(
  entries: (T | undefined)[],
  initialSize: number,
  shared: NameIndex,
  own: NameIndex,
): NameMap<T> {
  const indexOf = (name: string) => own.get(name) ?? shared.get(name) ?? -1
  const entryAt = (index: number) => (index < 0 ? undefined : entries[index])
  const values = () => entries.filter((entry) => entry !== undefined)

  /** Closes the gaps that removed entries left, and rebuilds the whole name index in `own`. */
  function compact(): void {
    const all = values()
    entries = all
    shared = new Map()
    own = new Map()
    for (let index = 0; index < all.length; index++) own.set(all[index]!.name, index)
  }

  const map: NameMap<T> & { size: number } = {
    size: initialSize,
    values,
    byName: (test = () => true) =>
      (entries.filter((entry) => entry !== undefined && test(entry)) as T[]).sort((a, b) =>
        a.name < b.name ? -1 : 1,
      ),
    get: (name) => entryAt(indexOf(name)),
    has: (name) => entryAt(indexOf(name)) !== undefined,
    put(entry) {
      const index = indexOf(entry.name)
      const previous = entryAt(index)
      if (previous) {
        entries[index] = entry
      } else {
        const gapCount = entries.length - map.size
        if (gapCount > map.size + SLACK) compact()

        own.set(entry.name, entries.push(entry) - 1)
        map.size++
      }

      return previous
    },
    remove(name) {
      const index = indexOf(name)
      const previous = entryAt(index)
      if (!previous) return undefined

      // `shared` may keep the name, which then leads to this gap.
      entries[index] = undefined
      own.delete(name)
      map.size--
      return previous
    },
    copy(change) {
      // Each copy duplicates `own`. Once that is large, compact, so that the next step shares all
      // the names.
      if (shared.size > 0 && own.size > map.size / 4 + SLACK) compact()

      // If no index is shared yet, `own` becomes the shared one.
      if (shared.size === 0) {
        shared = own
        own = new Map()
      }

      if (!change) return nameMapOf(entries.slice(), map.size, shared, new Map(own))

      let remaining = 0
      const changed = entries.map((entry) => {
        const next = entry && change(entry)
        if (next) remaining++
        return next
      })

      return nameMapOf(changed, remaining, shared, new Map(own))
    },
  }

  return map
}
