/**
 * Rate-limits desired state updates. A single node is served within milliseconds. When many change
 * at once they queue, and each node's changes are combined, so a burst of creations costs a bounded
 * number of updates per second and leaves CPU time for the API.
 */
import type { Clock, Timer } from '@keelson/shared/runtime'

export interface PacerOptions {
  readonly clock: Clock
  /** Turns per second, at most. */
  readonly perSecond: number
  /** Called when it is a node's turn. */
  readonly serve: (node: string) => void
}

/** The queue of nodes that await an update. */
export interface Pacer {
  /** Asks for a turn; asking again before it comes changes nothing. */
  request(node: string): void
  stop(): void
}

/** How long changes are batched when no other node is waiting. */
const GATHER_MS = 5
/** How often turns are given while many wait. */
const TICK_MS = 20

export function createPacer({ clock, perSecond, serve }: PacerOptions): Pacer {
  const perTick = Math.max(1, Math.round((perSecond * TICK_MS) / 1000))
  const waiting = new Set<string>()
  let timer: Timer | undefined

  function tick(): void {
    timer = undefined
    let turns = perTick
    for (const node of waiting) {
      if (turns-- === 0) break

      waiting.delete(node)
      serve(node)
    }

    if (waiting.size > 0) timer = clock.after(TICK_MS, tick)
  }

  return {
    request(node) {
      waiting.add(node)
      timer ??= clock.after(GATHER_MS, tick)
    },
    stop() {
      timer?.cancel()
      waiting.clear()
    },
  }
}
