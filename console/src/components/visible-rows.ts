/** Computes the visible rows and scroll offsets of a virtualized list. */

/** Height of a row. */
export const ROW_PX = 31
/** The most that browsers scroll through reliably; longer lists are scaled onto it. */
const TALLEST_PX = 8_000_000

/** How a list stands in its view. */
export interface RowWindow {
  /** Height of what is scrolled through. */
  readonly heightPx: number
  /** First row in sight, and the one behind the last. */
  readonly first: number
  readonly end: number
  /** Where the first one begins in what is scrolled through. */
  readonly topPx: number
}

/** The rows in sight of a view that is scrolled that far. */
export function visibleRowWindow(rowCount: number, viewPx: number, scrolledPx: number): RowWindow {
  const allPx = rowCount * ROW_PX
  const heightPx = Math.min(allPx, TALLEST_PX)
  const part = heightPx > viewPx ? Math.min(1, Math.max(0, scrolledPx) / (heightPx - viewPx)) : 0
  const behindPx = part * Math.max(0, allPx - viewPx)
  const first = Math.floor(behindPx / ROW_PX)
  const end = Math.min(rowCount, Math.ceil((behindPx + viewPx) / ROW_PX))
  const topPx = Math.round(part * (heightPx - viewPx) - (behindPx - first * ROW_PX))
  return { heightPx, first, end, topPx }
}

/** How far to scroll so that a row is in sight; undefined if it is. */
export function scrollOffsetToReveal(
  row: number,
  rowCount: number,
  viewPx: number,
  scrolledPx: number,
): number | undefined {
  const { heightPx, topPx, first } = visibleRowWindow(rowCount, viewPx, scrolledPx)
  const y = topPx + (row - first) * ROW_PX
  if (y >= scrolledPx && y + ROW_PX <= scrolledPx + viewPx) return undefined

  const allPx = rowCount * ROW_PX
  const beforePx = y < scrolledPx ? row * ROW_PX : (row + 1) * ROW_PX - viewPx
  return (Math.max(0, beforePx) / Math.max(1, allPx - viewPx)) * (heightPx - viewPx)
}
