/** Keeps list rows from moving while the pointer is over them. */
import { useRef } from 'preact/hooks'
import type { Named, Rows } from '../data/index.ts'
import { useRedraw } from '../redraw.ts'

/** Rows that stay where they are while they are held. */
export interface StableRows<Row> {
  readonly at: (place: number) => Row | undefined
  /** Where the one of that name is shown, or would be; undefined if that is not known. */
  readonly placeOf: (name: string) => number | undefined
  readonly hold: () => void
  readonly release: () => void
  /** Who scrolls has other rows under the pointer anyway: they are those of now. */
  readonly scrolled: () => void
}

/**
 * Freezes the row order while the pointer is on the list, to prevent misclicks. Row content still
 * updates.
 */
export function useStableRows<Row extends Named>(rows: Rows<Row>): StableRows<Row> {
  const redraw = useRedraw()
  const { key } = rows
  const held = useRef<{ readonly key: string; readonly places: Map<number, Row> }>(undefined)

  const resetHeldRows = () => {
    held.current = { key, places: new Map() }
  }

  if (held.current && held.current.key !== key) resetHeldRows()
  return {
    hold() {
      resetHeldRows()
      redraw()
    },
    release() {
      held.current = undefined
      redraw()
    },
    scrolled() {
      if (held.current) resetHeldRows()

      redraw()
    },
    placeOf(name) {
      const places = [...(held.current?.places ?? [])]
      const shown = places.find(([, { meta }]) => meta.name === name)
      return shown?.[0] ?? rows.named(name)?.place
    },
    at(place) {
      const places = held.current?.places
      const before = places?.get(place)
      if (before) return rows.named(before.meta.name)?.row ?? before

      const row = rows.at(place)
      if (row) places?.set(place, row)
      return row
    },
  }
}
