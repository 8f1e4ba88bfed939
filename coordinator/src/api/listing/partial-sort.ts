/** Finds one page of a sorted list without sorting the whole list. */

/** A value to sort by; undefined comes last in both directions. */
export type SortKey = string | number | undefined

/** The wanted range, and the sort direction. */
export interface SortWindow {
  readonly skip: number
  readonly limit: number
  readonly isDescending: boolean
}

/** Returns the indexes of the keys in the window. The sort is stable. */
export function partialSort(
  keys: readonly SortKey[],
  { isDescending, limit, skip }: SortWindow,
): number[] {
  const end = Math.min(skip + limit, keys.length)
  if (skip >= end) return []

  const ranks = ranksOf(keys, isDescending ? -1 : 1)

  // Numbers are ordered quickly; then only what is between the first and last of the part.
  const ordered = ranks.toSorted()
  const [first, last] = [ordered[skip]!, ordered[end - 1]!]
  const near: number[] = []
  let before = 0
  ranks.forEach((rank, index) => {
    if (rank < first) before++
    else if (rank <= last) near.push(index)
  })
  near.sort((a, b) => ranks[a]! - ranks[b]!)
  return near.slice(skip - before, end - before)
}

/** Whether a key comes before another one; of equal ones neither does. */
export function isBefore(a: SortKey, b: SortKey, isDescending: boolean): boolean {
  if (a === undefined || b === undefined) return a !== undefined && b === undefined
  return isDescending ? a > b : a < b
}

const LAST = Number.MAX_VALUE

/** Numbers in the order of the keys. */
function ranksOf(keys: readonly SortKey[], direction: 1 | -1): Float64Array {
  const places = placesOf(keys)
  return Float64Array.from(keys, (key, index) => {
    if (key === undefined) return LAST
    return direction * (typeof key === 'string' ? places(key, index) : key)
  })
}

/** Numbers of texts. Those of names stand in order already, and are not ordered again. */
function placesOf(keys: readonly SortKey[]): (text: string, index: number) => number {
  const isInOrder = keys.every((key, index) => index === 0 || keys[index - 1]! < key!)
  if (isInOrder) return (_, index) => index

  const texts = new Set(keys.filter((key) => typeof key === 'string'))
  const places = new Map([...texts].sort().map((text, place) => [text, place]))
  return (text) => places.get(text)!
}
