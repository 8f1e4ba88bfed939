import { describe, expect, it } from 'vitest'
import { ROW_PX, scrollOffsetToReveal, visibleRowWindow } from './visible-rows.ts'

const VIEW_PX = 600

describe.each([0, 1, 19, 20, 1_000, 100_000, 5_000_000])(
  'a virtually scrolled list of %i rows',
  (rowCount) => {
    const { heightPx } = visibleRowWindow(rowCount, VIEW_PX, 0)
    const farthestPx = Math.max(0, heightPx - VIEW_PX)

    it('fills the viewport at every scroll position', () => {
      for (const part of [0, 0.1, 0.5, 0.999, 1]) {
        const scrolledPx = part * farthestPx
        const { end, first, topPx } = visibleRowWindow(rowCount, VIEW_PX, scrolledPx)
        expect(topPx).toBeLessThan(scrolledPx + 1)

        const belowPx = topPx + (end - first) * ROW_PX
        expect(belowPx).toBeGreaterThanOrEqual(Math.min(heightPx, scrolledPx + VIEW_PX) - 1)
        expect(end - first).toBeLessThanOrEqual(Math.ceil(VIEW_PX / ROW_PX) + 1)
      }
    })

    it('shows its last row when it is scrolled to the bottom', () => {
      expect(visibleRowWindow(rowCount, VIEW_PX, farthestPx).end).toBe(rowCount)
    })

    it('can scroll every row into view', () => {
      for (const row of [0, Math.floor(rowCount / 3), rowCount - 1].filter(
        (one) => one >= 0 && one < rowCount,
      )) {
        const scrolledPx =
          scrollOffsetToReveal(row, rowCount, VIEW_PX, farthestPx / 2) ?? farthestPx / 2

        const { end, first, topPx } = visibleRowWindow(rowCount, VIEW_PX, scrolledPx)
        expect(row).toBeGreaterThanOrEqual(first)
        expect(row).toBeLessThan(end)

        const y = topPx + (row - first) * ROW_PX
        expect(y).toBeGreaterThan(scrolledPx - 1)
        expect(y + ROW_PX).toBeLessThan(scrolledPx + VIEW_PX + 1)
      }
    })
  },
)
