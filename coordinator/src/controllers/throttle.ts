/** Coalesces frequent triggers of an action. */
import type { Clock, Timer } from '@keelson/shared/runtime'

/** Runs on the first call, and then once for all calls within `restMs`. */
export function createThrottle(clock: Clock, restMs: number, act: () => void) {
  let rest: Timer | undefined
  let isAsked = false

  function ask(): void {
    isAsked = rest !== undefined
    if (isAsked) return

    rest = clock.after(restMs, () => {
      rest = undefined
      if (isAsked) ask()
    })
    act()
  }

  return { ask, stop: () => rest?.cancel() }
}
