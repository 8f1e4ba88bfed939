/** Compares, classifies and maps plain data. */

/**
 * Whether two values have the same JSON, ignoring key order. Identical references are not descended
 * into, so comparing a record with its next version is cheap.
 */
export function sameData(a: unknown, b: unknown): boolean {
  if (a === b) return true
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false

  if (Array.isArray(a) || Array.isArray(b)) {
    return (
      Array.isArray(a) &&
      Array.isArray(b) &&
      a.length === b.length &&
      a.every((item, index) => sameData(item, b[index]))
    )
  }

  if (a instanceof Date || b instanceof Date) {
    return a instanceof Date && b instanceof Date && a.getTime() === b.getTime()
  }

  const left = a as Readonly<Record<string, unknown>>
  const right = b as Readonly<Record<string, unknown>>
  for (const key in left) {
    if (!sameData(left[key], right[key])) return false
  }

  // A key without a value is as good as none.
  for (const key in right) {
    if (right[key] !== undefined && !Object.hasOwn(left, key)) return false
  }

  return true
}

/** Whether a parsed value has keys. */
export function isMap(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** A record with the same keys, and each value replaced. */
export function mapValues<A, B>(
  record: Readonly<Record<string, A>>,
  each: (value: A, key: string) => B,
): Record<string, B> {
  return Object.fromEntries(Object.entries(record).map(([key, value]) => [key, each(value, key)]))
}
