/** Pagination and page tokens for all resource kinds. */
import type { Value } from '@keelson/shared/codec'
import type { ListRequest } from '@keelson/shared/contract'
import { KeelsonError } from '@keelson/shared/errors'
import { MESSAGE_LIMIT_BYTES } from '@keelson/shared/grpc'
import { localName, type ObjectMeta, parseSelector, qualifiedName } from '@keelson/shared/model'
import type { ReadonlyTable } from '../../state/index.ts'
import { type CachedRows, getCachedRows, type RecordField } from './column-cache.ts'
import type { ListQuery, SortOrder } from './list-query.ts'
import { isBefore, partialSort, type SortKey } from './partial-sort.ts'

/** A page of records. */
export interface Page<T> {
  readonly items: readonly T[]
  readonly nextPageToken: string
  /** The number of matches across all pages; absent unless requested. */
  readonly totalSize?: number
}

const DEFAULT_PAGE = 500
const LARGEST_PAGE = 1000

/** Rows of a list, in its order. */
interface Source<T> {
  readonly count: number
  readonly idAt: (row: number) => string
  readonly itemAt: (row: number) => T
  readonly fits: (row: number) => boolean
  readonly column: (field: RecordField<T>) => (row: number) => Value
  /** Whether an id comes after another one. */
  readonly isAfter: (id: string, other: string) => boolean
}

/**
 * The page of a table that a request asks for, in order of ids unless the choice has another. A
 * token says what the page before ended with, so that pages neither skip nor repeat what stays
 * while others come and go.
 */
export function paginateTable<T extends { readonly meta: ObjectMeta }>(
  table: ReadonlyTable<T>,
  request: ListRequest,
  choice: ListQuery<T> = {},
  direction: 'ascending' | 'descending' = 'ascending',
): Page<T> {
  const { countTotal, pageToken, skip } = request
  if (skip > 0 && pageToken !== '') {
    throw new KeelsonError('INVALID_ARGUMENT', 'skip: cannot be combined with page_token')
  }

  const rows = getCachedRows(table)
  const limit = pageSize(request.pageSize)
  const part = { countTotal, limit, pageToken, skip }

  const find = () => {
    const source = sourceOf(table, rows, request, choice, direction)
    return choice.order ? orderedPage(source, choice.order, part) : plainPage(source, part)
  }

  if (choice.key === undefined || choice.fits) return find()

  // Everybody who looks at a console asks the same.
  const { labelSelector, matchDisplayName, nameFilter } = request
  const key = [
    choice.key,
    !choice.hides,
    direction,
    labelSelector,
    nameFilter,
    matchDisplayName,
    ...Object.values(part),
  ]

  return rows.keep(JSON.stringify(key), find)
}

function sourceOf<T extends { readonly meta: ObjectMeta }>(
  table: ReadonlyTable<T>,
  { column, ids }: CachedRows<T>,
  { labelSelector, matchDisplayName, nameFilter }: ListRequest,
  { conditions = [], fits, hides }: ListQuery<T>,
  direction: 'ascending' | 'descending',
): Source<T> {
  const isAscending = direction === 'ascending'
  const place = (row: number) => (isAscending ? row : ids.length - 1 - row)
  const itemAt = (row: number) => table.get(ids[place(row)]!)!

  const valuesAt = (field: RecordField<T>) => {
    const values = column(field)
    return (row: number) => values[place(row)]
  }

  const tests = conditions.map(({ field, holds }) => {
    const valueAt = valuesAt(field)
    return (row: number) => holds(valueAt(row))
  })

  // What has to look at the items themselves comes last.
  const hasLabels = parseSelector(labelSelector)
  const searched = ({ name, tenant }: ObjectMeta): string =>
    nameFilter.includes('/') ? qualifiedName(tenant, name) : localName(name)

  const hasName = ({
    meta,
    spec,
  }: T & { readonly spec?: { readonly displayName?: string } }): boolean =>
    searched(meta).includes(nameFilter) ||
    Boolean(matchDisplayName && spec?.displayName?.toLowerCase().includes(nameFilter.toLowerCase()))

  if (nameFilter !== '') tests.push((row) => hasName(itemAt(row)))
  if (labelSelector !== '') tests.push((row) => hasLabels(itemAt(row).meta.labels))
  if (hides) tests.push((row) => !hides(itemAt(row)))
  if (fits) tests.push((row) => fits(itemAt(row)))
  return {
    itemAt,
    column: valuesAt,
    count: ids.length,
    idAt: (row) => ids[place(row)]!,
    fits: (row) => tests.every((test) => test(row)),
    isAfter: (id, other) => (isAscending ? id > other : id < other),
  }
}

type Part = Pick<ListRequest, 'countTotal' | 'pageToken' | 'skip'> & { readonly limit: number }

/** Goes on where the page before ended, and looks no further than it has to. */
function plainPage<T extends object>(
  { count, fits, idAt, isAfter, itemAt }: Source<T>,
  { countTotal, limit, pageToken, skip }: Part,
): Page<T> {
  let row = 0
  if (pageToken !== '') {
    const last = decodeToken(pageToken)
    while (row < count && !isAfter(idAt(row), last)) row++
  }

  const items: T[] = []
  const hasSpaceFor = createPageBudget()
  for (let left = skip; row < count && items.length < limit; row++) {
    if (!fits(row)) continue
    if (left > 0) left--
    else if (hasSpaceFor(itemAt(row))) items.push(itemAt(row))
    else break
  }

  const page = { items, nextPageToken: row < count ? encodeToken(idAt(row - 1)) : '' }
  return countTotal ? { ...page, totalSize: fittingRows({ count, fits }).length } : page
}

const recordSizes = new WeakMap<object, number>()

/**
 * Admits records until a page is as large as a message, and always the first. Users control their
 * size, so a count alone would let one request encode hundreds of megabytes.
 */
function createPageBudget(): (record: object) => boolean {
  let usedBytes = 0

  return (record) => {
    if (usedBytes > MESSAGE_LIMIT_BYTES) return false

    const bytes = recordSizes.get(record) ?? Buffer.byteLength(JSON.stringify(record))
    recordSizes.set(record, bytes)
    usedBytes += bytes
    return usedBytes === bytes || usedBytes <= MESSAGE_LIMIT_BYTES
  }
}

function fittingRows({ count, fits }: Pick<Source<never>, 'count' | 'fits'>): number[] {
  const rows: number[] = []
  for (let row = 0; row < count; row++) {
    if (fits(row)) rows.push(row)
  }

  return rows
}

/** What a page in order of a field ended with. */
type End = readonly [by: string, key: SortKey | null, id: string]

function orderedPage<T extends object>(
  source: Source<T>,
  { field, isDescending }: SortOrder<T>,
  { countTotal, limit, pageToken, skip }: Part,
): Page<T> {
  const { idAt, isAfter, itemAt } = source
  const by = `${isDescending ? '-' : ''}${field.path}`
  const valueAt = source.column(field)
  const rows = fittingRows(source)
  const isByName = field.path === 'meta.name'
  const keys = rows.map((row) =>
    isByName ? localName(valueAt(row) as string) : keyOf(valueAt(row)),
  )

  let begin = skip
  if (pageToken !== '') {
    const [, last, id] = decodeEnd(pageToken, by)
    const end = last ?? undefined
    begin = keys.filter(
      (key, index) =>
        isBefore(key, end, isDescending) || (key === end && !isAfter(idAt(rows[index]!), id)),
    ).length
  }

  const hasSpaceFor = createPageBudget()
  const part = partialSort(keys, { skip: begin, limit, isDescending }).filter((index) =>
    hasSpaceFor(itemAt(rows[index]!)),
  )

  const end = part.at(-1)
  const hasMore = end !== undefined && begin + part.length < rows.length
  return {
    items: part.map((index) => itemAt(rows[index]!)),
    nextPageToken: hasMore
      ? encodeToken(JSON.stringify([by, keys[end] ?? null, idAt(rows[end]!)] satisfies End))
      : '',
    ...(countTotal && { totalSize: rows.length }),
  }
}

/** A list is in the place of its first entry. */
function keyOf(value: Value): SortKey {
  return (Array.isArray(value) ? value[0] : value) as SortKey
}

function decodeEnd(token: string, by: string): End {
  const text = decodeToken(token)
  const end: unknown = text.startsWith('[') ? JSON.parse(text) : undefined
  if (Array.isArray(end) && end.length === 3 && end[0] === by) return end as unknown as End
  throw new KeelsonError(
    'INVALID_ARGUMENT',
    `page token "${token}" does not belong to a list ordered by "${by}"`,
  )
}

/** The page size asked for, within the limits. */
export function pageSize(asked: number, fallback = DEFAULT_PAGE): number {
  return Math.min(asked || fallback, LARGEST_PAGE)
}

/** The token of the page that begins behind an item. */
export function encodeToken(id: string): string {
  return Buffer.from(id).toString('base64url')
}

/** The item a page begins behind; INVALID_ARGUMENT for what is no token of ours. */
export function decodeToken(token: string): string {
  const id = Buffer.from(token, 'base64url').toString()
  if (encodeToken(id) === token) return id
  throw new KeelsonError(
    'INVALID_ARGUMENT',
    `page token "${token}" is invalid; list again from the first page`,
  )
}
