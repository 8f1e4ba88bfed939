import type { Clock, Timer } from '@keelson/shared/runtime'

/** Acts at once when asked, and then once for all who ask within `restMs`. */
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
