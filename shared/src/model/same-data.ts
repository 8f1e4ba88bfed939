/** Deep equality of plain data. */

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
