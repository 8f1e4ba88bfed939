/** The items that were offered last. One that says the same as before stays the same object. */
import { type DesiredItem, sameData } from '@keelson/shared/model'
import { KINDS } from './desired-state.ts'

const OWN: ReadonlySet<string> = new Set(KINDS)

/** Items that are made here; `before` itself if none of them has changed. */
export function keepItems(
  before: ReadonlyMap<string, DesiredItem>,
  wanted: readonly DesiredItem[],
): ReadonlyMap<string, DesiredItem> {
  const own = wanted.filter(({ kind }) => OWN.has(kind))
  const next = new Map(
    own.map((item) => {
      const known = before.get(item.uid)
      return [item.uid, known && sameData(known, item) ? known : item]
    }),
  )
  const isSame =
    next.size === before.size && [...next].every(([uid, item]) => before.get(uid) === item)
  return isSame ? before : next
}
