/**
 * A virtualized list that renders only the visible rows. Rows have a fixed height, so it needs no
 * library to measure them.
 */
import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import {
  type Named,
  type PagedListRequest,
  type PagedListResponse,
  type RowSource,
  useRows,
} from '../data/index.ts'
import { useRedraw } from '../redraw.ts'
import { usePageKeys } from './keys.ts'
import { useStableRows } from './stable-rows.ts'
import { ROW_PX, scrollOffsetToReveal, visibleRowWindow } from './visible-rows.ts'

export interface ListColumn<Row, Notes = undefined> {
  readonly title: string
  readonly width: string
  readonly cell: (row: Row, notes: Notes) => ComponentChildren
  readonly kind?: string
  /** Field to order by, in the direction of the first click. */
  readonly by?: string
}

/** What is shown, and what the user does with it. */
export interface ListProps<Row extends Named, Listed extends PagedListResponse, Notes> {
  readonly label: string
  readonly source: RowSource<Row, Listed>
  readonly question: PagedListRequest
  readonly total: number
  readonly columns: readonly ListColumn<Row, Notes>[]
  /** A hook that knows more about the rows at hand than they say themselves. */
  readonly useNotes: (known: readonly Row[]) => Notes
  readonly chosen: string
  readonly isPicked: (row: Row) => boolean
  readonly hrefOf: (row: Row) => string
  readonly onPick: (row: Row) => void
  readonly onOrder: (by: string) => void
}

const TITLES_PX = 30
const STEPS: Readonly<Record<string, number>> = {
  ArrowDown: 1,
  ArrowUp: -1,
  PageDown: 20,
  PageUp: -20,
  Home: -Infinity,
  End: Infinity,
}

export function List<Row extends Named, Listed extends PagedListResponse, Notes>(
  props: ListProps<Row, Listed, Notes>,
) {
  const { chosen, columns, hrefOf, isPicked, label, onPick, question, source, total } = props
  const redraw = useRedraw()
  const root = useRef<HTMLDivElement>(null)
  const viewPx = (root.current?.clientHeight ?? innerHeight) - TITLES_PX
  const { end, first, heightPx, topPx } = visibleRowWindow(
    total,
    viewPx,
    root.current?.scrollTop ?? 0,
  )

  const rows = useRows(source, question, { first, end })
  const notes = props.useNotes(rows.known)
  const still = useStableRows(rows)
  const [cursor, setCursor] = useState({ name: chosen, place: -1 })
  const at = still.placeOf(cursor.name) ?? cursor.place

  useEffect(() => {
    const observer = new ResizeObserver(redraw)
    if (root.current) observer.observe(root.current)
    return () => observer.disconnect()
  }, [redraw])
  useEffect(() => {
    if (root.current) root.current.scrollTop = 0
  }, [JSON.stringify(question)])

  const step = (by: number) => {
    const place = Math.max(0, Math.min(total - 1, at + by))
    setCursor({ name: still.at(place)?.meta.name ?? '', place })
    const view = root.current
    const top = view ? scrollOffsetToReveal(place, total, viewPx, view.scrollTop) : undefined
    if (view && top !== undefined) view.scrollTop = top
  }

  usePageKeys((key) => {
    const row = still.at(at)
    if (key === 'j') step(1)
    if (key === 'k') step(-1)
    if (key === 'x' && row) onPick(row)
    if (key === 'Enter' && row) location.hash = hrefOf(row)
  })

  const onKeyDown = (event: KeyboardEvent) => {
    const by = STEPS[event.key]
    if (by === undefined || total === 0) return

    event.preventDefault()
    step(by)
  }

  const onClick = (event: MouseEvent) => {
    const target = event.target as Element
    const place = Number(target.closest<HTMLElement>('[data-place]')?.dataset.place ?? -1)
    const row = still.at(place)
    if (!row) return

    setCursor({ name: row.meta.name, place })
    if (event.ctrlKey || event.metaKey || target.closest('.tick')) onPick(row)
    else location.hash = hrefOf(row)
  }

  const places = Array.from({ length: Math.max(0, end - first) }, (_, index) => first + index)
  const slots = Math.ceil(viewPx / ROW_PX) + 2
  const drawn = useDrawn()
  return (
    // biome-ignore lint/a11y/useSemanticElements: a table has all of its rows
    <div
      ref={root}
      class="list"
      role="grid"
      tabIndex={0}
      aria-label={label}
      aria-rowcount={total + 1}
      aria-activedescendant={at >= first && at < end ? `row-${at}` : undefined}
      style={{ '--columns': columns.map(({ width }) => width).join(' ') }}
      onScroll={still.scrolled}
      onClick={onClick}
      onKeyDown={onKeyDown}
      onPointerEnter={still.hold}
      onPointerLeave={still.release}
    >
      <Titles {...props} />
      {/* biome-ignore lint/a11y/useSemanticElements: a table has all of its rows */}
      <div class="sizer" role="rowgroup" style={{ height: `${heightPx}px` }}>
        {places.map((place, index) => {
          const row = still.at(place)
          const state = {
            place,
            y: topPx + index * ROW_PX,
            isAt: place === at,
            isPicked: row !== undefined && isPicked(row),
            isOpen: row?.meta.name === chosen,
          }

          const slot = place % slots
          return drawn(slot, [row, notes, columns, ...Object.values(state)], () => (
            <Line key={slot} {...state} row={row} notes={notes} columns={columns} />
          ))
        })}
      </div>
    </div>
  )
}

/** Lines whose parts are the same are not drawn again: only a few are new while one scrolls. */
function useDrawn() {
  const lines = useRef(new Map<number, readonly [parts: readonly unknown[], line: JSX.Element]>())

  return (slot: number, parts: readonly unknown[], draw: () => JSX.Element): JSX.Element => {
    const before = lines.current.get(slot)
    if (before?.[0].every((part, index) => part === parts[index])) return before[1]

    const line = draw()
    lines.current.set(slot, [parts, line])
    return line
  }
}

function Line<Row extends Named, Notes>({
  columns,
  isAt,
  isOpen,
  isPicked,
  notes,
  place,
  row,
  y,
}: {
  readonly columns: readonly ListColumn<Row, Notes>[]
  readonly notes: Notes
  readonly place: number
  readonly row: Row | undefined
  readonly y: number
  readonly isAt: boolean
  readonly isOpen: boolean
  readonly isPicked: boolean
}) {
  return (
    // biome-ignore lint/a11y: the grid has the keys
    <div
      id={`row-${place}`}
      role="row"
      aria-rowindex={place + 2}
      aria-selected={isAt}
      data-place={place}
      class={`row ${isPicked ? 'picked' : ''} ${isOpen ? 'open' : ''}`}
      style={{ top: `${y}px` }}
    >
      <i class="tick" aria-hidden="true" title="Select for a bulk action (x)" />
      {columns.map((column, index) => (
        // biome-ignore lint/a11y: see above
        <span key={index} role="gridcell" class={column.kind}>
          {row ? column.cell(row, notes) : index === 0 && <i class="unknown" />}
        </span>
      ))}
    </div>
  )
}

function Titles<Row extends Named, Listed extends PagedListResponse, Notes>({
  columns,
  onOrder,
  question: { orderBy = '' },
}: ListProps<Row, Listed, Notes>) {
  const turned = (by: string) => (by.startsWith('-') ? by.slice(1) : `-${by}`)
  return (
    // biome-ignore lint/a11y: the grid has the keys
    <div class="row titles" role="row">
      {columns.map(({ by, kind, title }) => {
        const isOrder = by !== undefined && [by, turned(by)].includes(orderBy)
        const isDown = orderBy.startsWith('-')
        return (
          // biome-ignore lint/a11y: a table has all of its rows
          <span
            key={title}
            role="columnheader"
            class={kind}
            aria-sort={isOrder ? (isDown ? 'descending' : 'ascending') : undefined}
          >
            {by === undefined ? (
              title
            ) : (
              <button
                type="button"
                class="plain"
                onClick={() => onOrder(isOrder ? turned(orderBy) : by)}
              >
                {title}
                {isOrder && (isDown ? ' ↓' : ' ↑')}
              </button>
            )}
          </span>
        )
      })}
    </div>
  )
}
