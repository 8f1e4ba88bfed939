/**
 * Diffs the desired rows against an OVN database and produces one transaction. Rows are matched by
 * their tags. Untagged rows only lose their links to rows that are deleted.
 */
import {
  decodeReferences,
  decodeSet,
  decodeStringMap,
  type Mutation,
  mapOf,
  mutateOperation,
  namedUuidRef,
  type Operation,
  type OvsRow,
  type OvsTables,
  setOf,
  UID_KEY,
  uuidCondition,
  uuidRef,
} from '../ovsdb/index.ts'

/** Mark of a row: uid of the network that it belongs to. */
const NETWORK_KEY = 'keelson-network'

type Texts = Readonly<Record<string, string | number>>
type Members = readonly (string | number)[]

/** A row that should be there. */
export interface Row {
  readonly table: string
  /** Its mark; no other row has the same. */
  readonly uid: string
  /** Uid of the network that it belongs to; absent for what goes as soon as it is not wanted. */
  readonly network?: string
  /** One value, any number of them, or texts by key. */
  readonly columns: Readonly<Record<string, string | number | Members | Texts>>
  /** Columns that lead to other rows, by their marks. */
  readonly links?: Readonly<Record<string, readonly string[]>>
}

interface KnownRow {
  readonly table: string
  readonly uuid: string
  readonly row: OvsRow
  readonly network: string | undefined
}

/** Rows with our marks, by them. */
function knownRows(tables: OvsTables): ReadonlyMap<string, KnownRow> {
  const known = new Map<string, KnownRow>()
  for (const [table, rows] of tables) {
    for (const [uuid, row] of rows) {
      const marks = decodeStringMap(row.external_ids)
      const uid = marks.get(UID_KEY)
      if (uid !== undefined) known.set(uid, { table, uuid, row, network: marks.get(NETWORK_KEY) })
    }
  }

  return known
}

/** Uids of the networks that have rows. */
export function networkUidsWithRows(tables: OvsTables): ReadonlySet<string> {
  return new Set([...knownRows(tables).values()].flatMap(({ network }) => network ?? []))
}

/** What one transaction may change. */
export interface Scope {
  /** Those of the wanted rows that it writes. */
  readonly rows: readonly Row[]
  /** Whether it deletes a row that is not wanted. */
  deletes(row: Pick<KnownRow, 'table' | 'network'>): boolean
}

/** What has to change within `scope` so that the rows `wanted` are there; may be empty. */
export function rowChanges(
  tables: OvsTables,
  wanted: readonly Row[],
  scope: Scope,
): readonly Operation[] {
  const known = knownRows(tables)
  const marks = new Map([...known].map(([uid, { uuid }]) => [uuid, uid]))

  // What is wanted twice is there once.
  const all = new Map(wanted.map((row) => [row.uid, row]))
  const rows = new Map(scope.rows.map((row) => [row.uid, row]))
  const names = new Map([...rows.keys()].map((uid, index) => [uid, `row${index}`]))

  const linkTo = (uid: string) => {
    const row = known.get(uid)
    return row ? uuidRef(row.uuid) : namedUuidRef(names.get(uid)!)
  }

  const changes = [...rows.values()].flatMap((row) => {
    // A row that another transaction has yet to insert is linked in a later pass.
    const links = Object.entries(row.links ?? {}).map(
      ([name, uids]) => [name, uids.filter((uid) => known.has(uid) || rows.has(uid))] as const,
    )

    const there = known.get(row.uid)
    if (there === undefined) {
      return [insertRow({ ...row, links: Object.fromEntries(links) }, names.get(row.uid)!, linkTo)]
    }

    const linkChanges = links.flatMap(([name, uids]) => {
      const linked = decodeSet(there.row[name]).flatMap((uuid) => marks.get(String(uuid)) ?? [])
      return memberChanges(name, linked, uids, linkTo)
    })

    return changeRow(there, contentOf(row), linkChanges)
  })

  const leaving = new Map([...known].filter(([uid, row]) => !all.has(uid) && scope.deletes(row)))

  // OVSDB refuses to delete a row with a parent, and a row that moves must not keep its old one.
  const unlinks = unlinkOperations(tables, marks, (parent, column, child) => {
    if (parent === undefined) return leaving.has(child)
    if (rows.has(parent) || leaving.has(parent)) return false
    if (leaving.has(child)) return true
    return rows.has(child) && !all.get(parent)?.links?.[column]?.includes(child)
  })

  return [
    ...changes,
    ...unlinks,
    ...[...leaving.values()].map(({ table, uuid }) => ({
      op: 'delete',
      table,
      where: [uuidCondition(uuid)],
    })),
  ]
}

/** Removes the stale links to rows with a mark. `parent` is undefined for a row without one. */
function unlinkOperations(
  tables: OvsTables,
  marks: ReadonlyMap<string, string>,
  isStale: (parent: string | undefined, column: string, child: string) => boolean,
): readonly Operation[] {
  return [...tables].flatMap(([table, rows]) =>
    [...rows].flatMap(([uuid, row]) => {
      const mutations = Object.entries(row).flatMap(([column, value]): Mutation[] => {
        const stale = decodeReferences(value).filter(
          (child) => marks.has(child) && isStale(marks.get(uuid), column, marks.get(child)!),
        )

        return stale.length > 0 ? [[column, 'delete', setOf(stale.map(uuidRef))]] : []
      })

      return mutations.length > 0 ? mutateOperation(table, [uuidCondition(uuid)], ...mutations) : []
    }),
  )
}

/** Columns with the marks. */
function contentOf({ columns, network, uid }: Row): Row['columns'] {
  const marks = { [UID_KEY]: uid, ...(network !== undefined && { [NETWORK_KEY]: network }) }
  return { ...columns, external_ids: marks }
}

function insertRow(row: Row, name: string, linkTo: (uid: string) => unknown): Operation {
  const values = Object.entries(contentOf(row)).map(([column, value]) => [column, written(value)])
  const links = Object.entries(row.links ?? {}).map(([column, uids]) => [
    column,
    setOf([...new Set(uids)].map(linkTo)),
  ])

  const content = Object.fromEntries([...values, ...links])
  return { op: 'insert', table: row.table, 'uuid-name': name, row: content }
}

/** The difference between a row and its columns; large sets are changed member by member. */
function changeRow(
  { row, table, uuid }: KnownRow,
  columns: Row['columns'],
  linkChanges: readonly unknown[],
): readonly Operation[] {
  const update: Record<string, unknown> = {}
  const mutations: unknown[] = []
  for (const [name, value] of Object.entries(columns)) {
    if (isSame(row[name], value)) continue

    // OVSDB checks a column's size after each mutation, and some sets must never be empty, such as
    // a router port's addresses. So a set that keeps none of its members is replaced in one update.
    const current = decodeSet(row[name])
    if (isMembers(value) && sharesMember(current, value)) {
      mutations.push(...memberChanges(name, current, value))
    } else {
      update[name] = written(value)
    }
  }

  const all = [...mutations, ...linkChanges]
  const where = [uuidCondition(uuid)]
  return [
    ...(Object.keys(update).length > 0 ? [{ op: 'update', table, where, row: update }] : []),
    ...(all.length > 0 ? [{ op: 'mutate', table, where, mutations: all }] : []),
  ]
}

function sharesMember(current: readonly unknown[], wanted: Members): boolean {
  const members = new Set(current)
  return wanted.some((member) => members.has(member))
}

/** Deletions come first, because some columns hold only one value. */
function memberChanges<T>(
  column: string,
  there: readonly unknown[],
  wanted: readonly T[],
  write: (member: T) => unknown = (member) => member,
): readonly unknown[] {
  const [before, after] = [new Set(there as readonly T[]), new Set(wanted)]
  const gone = [...before].filter((member) => !after.has(member)).map(write)
  const added = [...after].filter((member) => !before.has(member)).map(write)
  return [
    ...(gone.length > 0 ? [[column, 'delete', setOf(gone)]] : []),
    ...(added.length > 0 ? [[column, 'insert', setOf(added)]] : []),
  ]
}

function isMembers(value: Row['columns'][string]): value is Members {
  return Array.isArray(value)
}

function written(value: Row['columns'][string]): unknown {
  if (isMembers(value)) return setOf([...new Set(value)])
  return typeof value === 'object' ? mapOf(value) : value
}

function isSame(there: unknown, value: Row['columns'][string]): boolean {
  if (isMembers(value)) {
    const members = new Set(decodeSet(there))
    const own = new Set<unknown>(value)
    return members.size === own.size && [...own].every((member) => members.has(member))
  }

  if (typeof value !== 'object') return there === value

  const texts = decodeStringMap(there)
  const entries = Object.entries(value)
  return texts.size === entries.length && entries.every(([key, text]) => texts.get(key) === text)
}
