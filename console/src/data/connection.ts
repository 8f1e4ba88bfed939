/** Tracks whether the coordinator is reachable. */
import { serverNow } from '@keelson/shared/web'
import { useLayoutEffect } from 'preact/hooks'
import { useRedraw } from '../redraw.ts'

/** The state of the connection. */
export interface Connection {
  /** Since when nothing is heard; undefined while something is. */
  readonly lostAt?: number | undefined
}

let state: Connection = {}
const listeners = new Set<() => void>()

function set(next: Connection): void {
  if (next.lostAt === state.lostAt) return

  state = next
  for (const listener of listeners) listener()
}

/** Updated by the code that calls the coordinator. */
export const connection = {
  isWell: () => set({}),
  isLost: () => set({ lostAt: state.lostAt ?? serverNow() }),
}

/** The state of the connection as it changes. */
export function useConnection(): Connection {
  const redraw = useRedraw()
  useLayoutEffect(() => {
    listeners.add(redraw)
    return () => void listeners.delete(redraw)
  }, [redraw])

  return state
}
