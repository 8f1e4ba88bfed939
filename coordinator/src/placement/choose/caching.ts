/** Caching helpers for placement costs: incremental updates for changed nodes, and an LRU cache. */
import type { Fleet } from '../fleet/index.ts'

/** A function that brings something up to date: `update` gets the nodes that changed meanwhile. */
export function createIncrementalUpdater({ changes }: Fleet, update: (nodes: Int32Array) => void) {
  let seen = -1

  return (): void => {
    if (seen === changes.count) return

    update(changes.since(seen))
    seen = changes.count
  }
}

/** A cache of the most recently used entries. */
export interface LruCache<T> {
  /** The thing of this key, made if there is none. */
  get(key: string, make: () => T): T
}

/** Keeps up to `capacity` things; none at 0. */
export function createLruCache<T>(capacity: number): LruCache<T> {
  const things = new Map<string, T>()
  let newest: { readonly key: string; readonly thing: T } | undefined
  return {
    get(key, make) {
      if (newest?.key === key) return newest.thing

      const thing = things.get(key) ?? make()
      if (capacity === 0) return thing

      things.delete(key)
      things.set(key, thing)
      newest = { key, thing }
      if (things.size > capacity) things.delete(things.keys().next().value!)
      return thing
    },
  }
}
