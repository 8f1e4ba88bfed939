/**
 * Plans paginated range requests to etcd. Pure. For every page etcd counts all keys up to the
 * range's end, so within a record kind the range ends with that kind.
 */
import { type EtcdKeyLayout, prefixRangeEnd } from './transactions.ts'

/** At most `limit` records from `key` on and before `end`. */
export interface PageRange {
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
export const INITIAL_PAGE_RECORDS = 1_000
/** Records on a page, however small they are. */
export const MAX_PAGE_RECORDS = 16_000
const PAGE_BYTES = 4 * 2 ** 20

/** The first page of all records with a prefix; no page has more than `most`. */
export function firstPageRange(
  { records }: EtcdKeyLayout,
  prefix: string,
  most: number,
): PageRange {
  const key = records + prefix
  return {
    key,
    end: prefixRangeEnd(key).toString('latin1'),
    limit: Math.min(most, INITIAL_PAGE_RECORDS),
  }
}

/** What follows the page that `span` brought; undefined at the end of the first span. */
export function nextPageRange(
  { records }: EtcdKeyLayout,
  first: PageRange,
  span: PageRange,
  { kvs, more }: Answer,
  most: number,
): PageRange | undefined {
  if (!more) return span.end === first.end ? undefined : { ...first, key: span.end }

  const last = kvs.at(-1)!.key.toString('latin1')
  const kind = last.slice(0, last.indexOf('/', records.length) + 1)
  const hasOthers = kind.length > first.key.length
  const sizeBytes = kvs.reduce((sum, { key, value }) => sum + key.length + value.length, 0)
  return {
    // The shortest key that comes after it.
    key: `${last}\0`,
    end: hasOthers ? prefixRangeEnd(kind).toString('latin1') : first.end,
    limit: Math.min(most, Math.ceil((PAGE_BYTES * kvs.length) / sizeBytes)),
  }
}
