/**
 * Incrementally maintained filters, counts and groupings of a table. Each scans the table once, on
 * first use.
 */
import type { ReadonlyTable } from './table.ts'

/** Makes a function that gives the records which pass `test`, in the order of their ids. */
export function createSelection<T>(
  test: (record: T) => boolean,
): (table: ReadonlyTable<T>) => readonly T[] {
  const entriesOf = createEntrySelection(test)
  return (table) => entriesOf(table).map(([, record]) => record)
}

/** The same, with the ID of each record. */
export function createEntrySelection<T>(
  test: (record: T) => boolean,
): (table: ReadonlyTable<T>) => readonly (readonly [id: string, record: T])[] {
  const chosenOf = createSummary<T, Map<string, T>>(
    () => new Map(),
    (chosen, id, record, sign) => {
      if (sign < 0) chosen.delete(id)
      else if (test(record)) chosen.set(id, record)
    },
  )

  return (table) => [...chosenOf(table)].sort(([a], [b]) => (a < b ? -1 : 1))
}

/** Makes a function that gives how many records there are with each key. */
export function createTally<T>(
  keyOf: (record: T) => string,
): (table: ReadonlyTable<T>) => ReadonlyMap<string, number> {
  return createSummary<T, Map<string, number>>(
    () => new Map(),
    (counts, _, record, sign) => {
      const key = keyOf(record)
      const count = (counts.get(key) ?? 0) + sign
      if (count > 0) counts.set(key, count)
      else counts.delete(key)
    },
  )
}

/** Makes a function that returns the records with a given key. */
export function createGrouping<T>(
  keyOf: (record: T) => string,
): (table: ReadonlyTable<T>, key: string) => T[] {
  const groupsOf = createSummary<T, Map<string, Map<string, T>>>(
    () => new Map(),
    (groups, id, record, sign) => {
      const key = keyOf(record)
      const group = groups.get(key) ?? new Map<string, T>()
      if (sign > 0) groups.set(key, group.set(id, record))
      else if (group.delete(id) && group.size === 0) groups.delete(key)
    },
  )

  return (table, key) => [...(groupsOf(table).get(key)?.values() ?? [])]
}

/** How many records of a table are in each phase. */
export const countByPhase = createTally(
  ({ status }: { readonly status: { readonly phase: string } }) => status.phase,
)

function createSummary<T, S>(
  empty: () => S,
  take: (summary: S, id: string, record: T, sign: 1 | -1) => void,
): (table: ReadonlyTable<T>) => S {
  const known = new WeakMap<ReadonlyTable<T>, S>()

  return (table) => {
    if (known.has(table)) return known.get(table)!

    const summary = empty()
    for (const [id, record] of table.entries()) take(summary, id, record, 1)
    if (!table.listen) return summary

    table.listen((id, before, now) => {
      if (before !== undefined) take(summary, id, before, -1)
      if (now !== undefined) take(summary, id, now, 1)
    })
    known.set(table, summary)
    return summary
  }
}
