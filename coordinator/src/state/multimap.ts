/** A map from keys to reference-counted sets, for indexes. */
import { createOverlayMap, type MapLike } from './overlay-map.ts'

/** Sets by key. Two records may name the same pair for a moment: it stays until both have gone. */
export interface Multimap<V> {
  get(key: string): ReadonlySet<V>
  /** Adds a member, or with -1 removes it. */
  update(key: string, member: V, sign: 1 | -1): void
  /** One that begins as this one, which must not change meanwhile. */
  forTrial(): Multimap<V>
}

/** Creates an empty multimap. */
export function createMultimap<V>(): Multimap<V> {
  return multimapOf<V>(new Map(), new Map())
}

/** `again` has members once more for each further record that names them. */
function multimapOf<V>(sets: MapLike<string, Set<V>>, again: MapLike<string, V[]>): Multimap<V> {
  const empty: ReadonlySet<V> = new Set<V>()

  function add(key: string, member: V): void {
    const set = sets.get(key)
    if (!set) sets.set(key, new Set([member]))
    else if (!set.has(member)) set.add(member)
    else if (again.has(key)) again.get(key)!.push(member)
    else again.set(key, [member])
  }

  function remove(key: string, member: V): void {
    const more = again.get(key)
    const set = sets.get(key)
    if (more?.includes(member)) {
      more.splice(more.indexOf(member), 1)
      if (more.length === 0) again.delete(key)
    } else if (set?.delete(member) && set.size === 0) {
      sets.delete(key)
    }
  }

  return {
    get: (key) => sets.get(key) ?? empty,
    update: (key, member, sign) => (sign > 0 ? add : remove)(key, member),
    forTrial: () =>
      multimapOf(
        createOverlayMap(sets, (set) => new Set(set)),
        createOverlayMap(again, (members) => [...members]),
      ),
  }
}
