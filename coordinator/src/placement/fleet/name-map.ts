/**
 * An insertion-ordered map by name that is cheap to clone. Copying a Map of 100,000 entries takes
 * 40 ms; these clones share the names and copy only a list.
 */

/** What has a name. */
interface Named {
  readonly name: string
}

/** Read access to the map. */
export interface ReadonlyNameMap<T extends Named> {
  readonly size: number
  get(name: string): T | undefined
  has(name: string): boolean
  /** As they are now: later changes do not show in the list. */
  values(): T[]
  /** All, or those that pass a test, in the order of their names: the same however they came. */
  byName(test?: (thing: T) => boolean): T[]
  /** A roster of its own; `change` keeps names, and leaves a thing out by undefined. */
  copy(change?: (thing: T) => T | undefined): NameMap<T>
}

/** The writable map. */
export interface NameMap<T extends Named> extends ReadonlyNameMap<T> {
  /** Adds it, or replaces the one of its name where that stands; returns that one. */
  put(thing: T): T | undefined
  /** Returns what it has removed. */
  remove(name: string): T | undefined
}

/** Places in the list, by name. */
type Places = Map<string, number>

/** Gaps and names of its own that a roster may have, however small it is. */
const SLACK = 1_024

/** Creates an empty map. */
export function createNameMap<T extends Named>(): NameMap<T> {
  return rosterOf<T>([], 0, new Map(), new Map())
}

/** `shared` is never changed. `own` has what came since, and goes first. */
function rosterOf<T extends Named>(
  things: (T | undefined)[],
  count: number,
  shared: Places,
  own: Places,
): NameMap<T> {
  const placeOf = (name: string) => own.get(name) ?? shared.get(name) ?? -1
  const at = (place: number) => (place < 0 ? undefined : things[place])
  const values = () => things.filter((thing) => thing !== undefined)

  function closeGaps(): void {
    const all = values()
    things = all
    shared = new Map()
    own = new Map()
    for (let place = 0; place < all.length; place++) own.set(all[place]!.name, place)
  }

  const roster: NameMap<T> & { size: number } = {
    size: count,
    values,
    byName: (test = () => true) =>
      (things.filter((thing) => thing !== undefined && test(thing)) as T[]).sort((a, b) =>
        a.name < b.name ? -1 : 1,
      ),
    get: (name) => at(placeOf(name)),
    has: (name) => at(placeOf(name)) !== undefined,
    put(thing) {
      const place = placeOf(thing.name)
      const before = at(place)
      if (before) {
        things[place] = thing
      } else {
        if (things.length > 2 * roster.size + SLACK) closeGaps()

        own.set(thing.name, things.push(thing) - 1)
        roster.size++
      }

      return before
    },
    remove(name) {
      const place = placeOf(name)
      const before = at(place)
      if (!before) return undefined

      things[place] = undefined
      own.delete(name)
      roster.size--
      return before
    },
    copy(change) {
      if (shared.size > 0 && own.size > roster.size / 4 + SLACK) closeGaps()
      if (shared.size === 0) [shared, own] = [own, new Map()]
      if (!change) return rosterOf(things.slice(), roster.size, shared, new Map(own))

      let left = 0
      const changed = things.map((thing) => {
        const next = thing && change(thing)
        if (next) left++
        return next
      })

      return rosterOf(changed, left, shared, new Map(own))
    },
  }

  return roster
}
