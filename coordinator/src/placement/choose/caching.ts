/** Caching helpers for placement costs: incremental updates for changed nodes, and an LRU cache. */
import type { Fleet } from '../fleet/index.ts'

/**
 * Returns a function that calls `update` with the nodes that changed since its previous call, and
 * with all nodes on its first call.
 */
export function createIncrementalUpdater({ changes }: Fleet, update: (nodes: Int32Array) => void) {
  // For -1, `changes.since` returns all nodes.
  let lastChangeCount = -1

  return (): void => {
    if (lastChangeCount === changes.count) return

    update(changes.since(lastChangeCount))
    lastChangeCount = changes.count
  }
}

/** A cache of the most recently used entries. */
export interface LruCache<T> {
  /** Returns the cached value for the key, or creates and caches it. */
  get(key: string, create: () => T): T
}

/** Keeps up to `capacity` entries; 0 disables caching. */
export function createLruCache<T>(capacity: number): LruCache<T> {
  const entries = new Map<string, T>()
  let newest: { readonly key: string; readonly value: T } | undefined
  return {
    get(key, create) {
      // A repeated key is already the most recently used, so the Map needs no update.
      if (newest?.key === key) return newest.value

      const value = entries.get(key) ?? create()
      if (capacity === 0) return value

      // A Map iterates in insertion order, so reinserting marks the key as most recently used.
      entries.delete(key)
      entries.set(key, value)
      newest = { key, value }

      if (entries.size > capacity) {
        const oldestKey = entries.keys().next().value!
        entries.delete(oldestKey)
      }

      return value
    },
  }
}
