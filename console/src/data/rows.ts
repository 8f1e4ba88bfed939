/** Fetches the rows of a long list in pages, around the visible range. */
import type { Method } from '@keelson/shared/web'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import { type QueryDependencies, type QueryResult, useQuery } from './queries.ts'

/** What every List request takes. */
export interface PagedListRequest {
  readonly nameFilter?: string
  readonly labelSelector?: string
  readonly where?: readonly string[]
  readonly orderBy?: string
  readonly skip?: number
  readonly pageSize?: number
  readonly countTotal?: boolean
  /** Only for volumes and operations. */
  readonly hideInternal?: boolean
  readonly matchDisplayName?: boolean
}

/** What every List answer has. */
export interface PagedListResponse {
  readonly totalSize?: number
}

/** A kind of things that can be listed. */
export interface RowSource<Row, Listed extends PagedListResponse = PagedListResponse> {
  readonly method: Method<PagedListRequest, Listed>
  readonly rowsOf: (answer: Listed) => readonly Row[]
  /** Kinds whose changes matter, as `useQuery` has them. */
  readonly on: readonly string[]
  /** For what changes without a word to the coordinator. */
  readonly everyMs?: number
}

/** When a list may have changed. */
const dependenceOf = ({
  everyMs,
  on,
}: Pick<RowSource<never>, 'everyMs' | 'on'>): QueryDependencies => ({
  on,
  ...(everyMs !== undefined && { everyMs }),
})

/** Rows from `first` up to, without, `end`. */
export interface RowRange {
  readonly first: number
  readonly end: number
}

/** Whatever is listed has a name. */
export interface Named {
  readonly meta: { readonly name: string }
}

/** Rows that are known. */
export interface Rows<Row> {
  /** The same for all answers to one question. */
  readonly key: string
  readonly at: (index: number) => Row | undefined
  /** The one of that name, if it is known. */
  readonly named: (name: string) => { readonly row: Row; readonly place: number } | undefined
  readonly known: readonly Row[]
}

/** Two of them cover what the tallest screen shows. */
const PIECE = 128
/** Rows fetched beside those in sight. */
const MARGIN = 24
/** Who moves faster than that, in rows, is on the way to somewhere else. */
const FAST = 60
const REST_MS = 90

/** The first rows, how many there are, and why there are none. */
export function useFirstRows<Row, Listed extends PagedListResponse>(
  source: RowSource<Row, Listed>,
  question: PagedListRequest,
): QueryResult<Listed> {
  const dependence = { ...dependenceOf(source), keepsShown: true } as const
  return useQuery(source.method, pieceOf(question, 0), dependence)
}

/** How many there are. */
export function useTotal<Row, Listed extends PagedListResponse>(
  source: RowSource<Row, Listed>,
  question: PagedListRequest,
): number | undefined {
  const counted = { ...question, pageSize: 1, countTotal: true }
  const answer = useQuery(source.method, counted, { ...dependenceOf(source), isLater: true })
  return answer.value?.totalSize
}

/** The rows around a span. */
export function useRows<Row extends Named, Listed extends PagedListResponse>(
  source: RowSource<Row, Listed>,
  question: PagedListRequest,
  span: RowRange,
): Rows<Row> {
  const { method, rowsOf } = source
  const dependence = dependenceOf(source)
  const { before, behind } = useRested(piecesOf(span), span.first)
  const one = useQuery(method, pieceOf(question, before), dependence).value
  const other = useQuery(method, pieceOf(question, behind), dependence).value
  const key = JSON.stringify(question)
  const rows = useMemo<Rows<Row>>(() => {
    const pieces = new Map([
      [before, one ? rowsOf(one) : []],
      [behind, other ? rowsOf(other) : []],
    ])

    const named = new Map(
      [...pieces].flatMap(([piece, rows]) =>
        rows.map((row, index) => [row.meta.name, { row, place: piece * PIECE + index }] as const),
      ),
    )

    return {
      key,
      at: (place) => pieces.get(Math.floor(place / PIECE))?.[place % PIECE],
      named: (name) => named.get(name),
      known: [...pieces.values()].flat(),
    }
  }, [key, before, behind, one, other, rowsOf])

  // While the user types, the previous list stays until the next one arrives.
  const shown = useRef(rows)
  if (one !== undefined || shown.current.key === key) shown.current = rows
  return shown.current
}

interface Pieces {
  readonly before: number
  readonly behind: number
}

/** The pieces that have a span and what is around it. */
function piecesOf({ end, first }: RowRange): Pieces {
  const before = Math.floor(Math.max(0, first - MARGIN) / PIECE)
  return { before, behind: Math.min(before + 1, Math.floor((end + MARGIN) / PIECE)) }
}

const pieceOf = (question: PagedListRequest, piece: number): PagedListRequest => ({
  ...question,
  skip: piece * PIECE,
  pageSize: PIECE,
  countTotal: true,
})

/** The chunks of the list, updated once scrolling has settled. */
function useRested({ before, behind }: Pieces, first: number): Pieces {
  const [rested, setRested] = useState({ before, behind })
  const last = useRef(first)
  const isFast = Math.abs(first - last.current) > FAST
  last.current = first
  useEffect(() => {
    if (before === rested.before && behind === rested.behind) return undefined

    const timer = setTimeout(() => setRested({ before, behind }), isFast ? REST_MS : 0)
    return () => clearTimeout(timer)
  }, [before, behind, rested, isFast])

  return rested
}
