/** Copy-on-write maps, which start with the entries of another map at no cost. */

/** What is read of a Map below. No value is undefined. */
interface Below<K, V> {
  get(key: K): V | undefined
  has(key: K): boolean
  entries(): Iterable<readonly [K, V]>
}

/** What tables and indexes ask of a Map. */
export interface MapLike<K, V> extends Below<K, V> {
  set(key: K, value: V): unknown
  delete(key: K): boolean
  values(): Iterable<V>
}

/**
 * Rows that begin as those `below`, which must stay as they are meanwhile; an empty Map if there
 * are none. Values that are changed in place need a `copy`, which is made when one is first read.
 */
export function createOverlayMap<K, V>(
  below: Below<K, V> | undefined,
  copy?: (value: V) => V,
): MapLike<K, V> {
  if (!below) return new Map()

  /** Undefined for what was removed. */
  const own = new Map<K, V | undefined>()
  const has = (key: K) => (own.has(key) ? own.get(key) !== undefined : below.has(key))

  const get = (key: K): V | undefined => {
    if (own.has(key)) return own.get(key)

    const value = below.get(key)
    return value !== undefined && copy ? own.set(key, copy(value)).get(key) : value
  }

  const entries = function* (): Generator<readonly [K, V]> {
    for (const [key] of below.entries()) {
      if (has(key)) yield [key, get(key)!]
    }

    for (const [key, value] of own) {
      if (value !== undefined && !below.has(key)) yield [key, value]
    }
  }

  return {
    get,
    has,
    entries,
    set: (key, value) => own.set(key, value),
    delete(key) {
      const had = has(key)
      own.set(key, undefined)
      return had
    },
    values: () => Array.from(entries(), ([, value]) => value),
  }
}
