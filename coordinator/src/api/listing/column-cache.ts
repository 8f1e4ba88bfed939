/**
 * Caches record fields as columns for list queries. Reading a field of 100,000 records takes longer
 * than the query, and the console queries after every change, so only changed records are read
 * again.
 */
import type { Value } from '@keelson/shared/codec'
import { lowerBound, type ReadonlyTable } from '../../state/index.ts'

export interface RecordField<T> {
  /** Its path; all fields of that path have the same values. */
  readonly path: string
  readonly read: (record: T) => Value
  /** Whether the record alone says its value. */
  readonly isStored: boolean
}

/** The records of a table in order of ids. */
export interface CachedRows<T> {
  readonly ids: readonly string[]
  /** Values of a field, row by row. */
  column(field: RecordField<T>): readonly Value[]
  /** What was made under this key, or is made now; kept until the table changes. */
  keep<Made>(key: string, make: () => Made): Made
}

/** Most fields that are kept of a table. */
const MOST_COLUMNS = 12
/** Most answers that are kept of a table. */
const MOST_MADE = 64

interface Column<T> {
  readonly field: RecordField<T>
  values: Value[]
}

interface Kept<T> {
  /** As they were when the columns were read. */
  ids: readonly string[]
  readonly changed: Set<string>
  /** The least recently used first. */
  readonly columns: Map<string, Column<T>>
  readonly made: Map<string, unknown>
}

const KEPT = new WeakMap<object, Kept<never>>()

/** The rows of a table as they are now; good until the table changes. */
export function getCachedRows<T>(table: ReadonlyTable<T>): CachedRows<T> {
  const valueAt = ({ read }: RecordField<T>, id: string) => read(table.get(id)!)
  const kept = keptOf(table)
  if (!kept) {
    const ids = table.sortedIds()
    const column = (field: RecordField<T>) => ids.map((id) => valueAt(field, id))
    return { column, ids, keep: (_, make) => make() }
  }

  refresh(table, kept, valueAt)

  const { columns, made } = kept
  return {
    ids: kept.ids,
    keep<Made>(key: string, make: () => Made) {
      if (made.has(key)) return made.get(key) as Made

      const value = make()
      if (made.size < MOST_MADE) made.set(key, value)
      return value
    },
    column(field) {
      if (!field.isStored) return kept.ids.map((id) => valueAt(field, id))

      const readAll = () => sharingTexts(kept.ids.map((id) => valueAt(field, id)))
      const column = columns.get(field.path) ?? { field, values: readAll() }
      columns.delete(field.path)
      columns.set(field.path, column)
      if (columns.size > MOST_COLUMNS) columns.delete(columns.keys().next().value!)
      return column.values
    },
  }
}

/** Reads again what has changed since the columns were last used. */
function refresh<T>(
  table: ReadonlyTable<T>,
  kept: Kept<T>,
  valueAt: (field: RecordField<T>, id: string) => Value,
): void {
  const { changed, columns, made } = kept
  if (changed.size === 0) return

  made.clear()

  const edits = [...changed].sort().map((id): Edit => {
    const place = lowerBound(kept.ids, id)
    return { id, place, was: kept.ids[place] === id, is: table.has(id) }
  })

  const areSame = edits.every(({ is, was }) => is === was)
  for (const column of columns.values()) {
    const { field, values } = column
    if (!areSame) {
      column.values = edited(values, edits, (id) => valueAt(field, id))
    } else {
      for (const { id, is, place } of edits) {
        if (is) values[place] = valueAt(field, id)
      }
    }
  }

  if (!areSame) kept.ids = edited(kept.ids, edits, (id) => id)

  changed.clear()
}

/** What has become of an id; `place` is where it was, or would have been. */
interface Edit {
  readonly id: string
  readonly place: number
  readonly was: boolean
  readonly is: boolean
}

/** A list in order of ids after edits in the same order. */
function edited<V>(list: readonly V[], edits: readonly Edit[], read: (id: string) => V): V[] {
  const result: V[] = []
  let from = 0
  for (const { id, is, place, was } of edits) {
    for (; from < place; from++) result.push(list[from]!)
    if (is) result.push(read(id))
    if (was) from++
  }

  for (; from < list.length; from++) result.push(list[from]!)
  return result
}

function keptOf<T>(table: ReadonlyTable<T>): Kept<T> | undefined {
  const known = KEPT.get(table) as Kept<T> | undefined
  const changed = known ? undefined : table.follow?.()
  if (!changed) return known

  const kept: Kept<T> = {
    ids: [...table.sortedIds()],
    changed,
    columns: new Map(),
    made: new Map(),
  }

  KEPT.set(table, kept as Kept<never>)
  return kept
}

/** Equal texts become one, which is near at hand when all are compared. */
function sharingTexts(values: Value[]): Value[] {
  const texts = new Map<Value, Value>()

  const share = (value: Value): Value => {
    if (Array.isArray(value)) return value.map(share)
    if (typeof value !== 'string') return value

    const known = texts.get(value)
    if (known === undefined) texts.set(value, value)
    return known ?? value
  }

  return values.map(share)
}
