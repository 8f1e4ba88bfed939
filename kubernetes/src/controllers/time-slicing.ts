/**
 * Makes controllers yield to the event loop. Thousands of no-op reconciles would otherwise run back
 * to back and block the scheduler extender.
 */
import { setImmediate } from 'node:timers/promises'
import type { Clock } from '@keelson/shared/runtime'

/** Says when there is time for more work; undefined if there is now. */
export type TimeSlicer = () => Promise<void> | undefined

/** Longest time for which others wait. */
const LONGEST_MS = 3

/** Creates the slicer that all workers on a thread share. */
export function createTimeSlicer(clock: Clock): TimeSlicer {
  const elapsed = () => clock.elapsed?.() ?? clock.now()
  let turn: { readonly began: number; readonly over: Promise<void> } | undefined

  return () => {
    turn ??= {
      began: elapsed(),
      over: setImmediate().then(() => {
        turn = undefined
      }),
    }

    return elapsed() - turn.began < LONGEST_MS ? undefined : turn.over
  }
}
