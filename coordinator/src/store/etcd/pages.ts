/**
 * Plans paginated range requests to etcd. Pure. For every page etcd counts all keys up to the
 * range's end, so within a record kind the range ends with that kind.
 */
import { endOf, type Layout } from './transactions.ts'

/** At most `limit` records from `key` on and before `end`. */
export interface Span {
  readonly key: string
  readonly end: string
  readonly limit: number
}

/** A page as etcd gives it. */
interface Answer {
  readonly kvs: readonly { readonly key: Buffer; readonly value: Buffer }[]
  readonly more: boolean
}

/** Records on a page while nothing is known of their size. */
export const FIRST_ON_A_PAGE = 1_000
/** Records on a page, however small they are. */
export const MOST_ON_A_PAGE = 16_000
const PAGE_BYTES = 4 * 2 ** 20

/** The first page of all records with a prefix; no page has more than `most`. */
export function firstSpan({ records }: Layout, prefix: string, most: number): Span {
  const key = records + prefix
  return { key, end: endOf(key).toString('latin1'), limit: Math.min(most, FIRST_ON_A_PAGE) }
}

/** What follows the page that `span` brought; undefined at the end of the first span. */
export function spanAfter(
  { records }: Layout,
  first: Span,
  span: Span,
  { kvs, more }: Answer,
  most: number,
): Span | undefined {
  if (!more) return span.end === first.end ? undefined : { ...first, key: span.end }
  const last = kvs.at(-1)!.key.toString('latin1')
  const kind = last.slice(0, last.indexOf('/', records.length) + 1)
  const hasOthers = kind.length > first.key.length
  const sizeBytes = kvs.reduce((sum, { key, value }) => sum + key.length + value.length, 0)
  return {
    // The shortest key that comes after it.
    key: `${last}\0`,
    end: hasOthers ? endOf(kind).toString('latin1') : first.end,
    limit: Math.min(most, Math.ceil((PAGE_BYTES * kvs.length) / sizeBytes)),
  }
}
