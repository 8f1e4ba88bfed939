/**
 * What other systems disagree with: they see what no record shows. It is kept in memory: each of
 * them tells it again soon, or has gone.
 */
import type { Violation } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'

/** Longer silence than this means that nobody knows any more. */
const VALID_MS = 300_000
/** More are of no use to a person. */
const MOST = 1_000

/** What is known from others. */
export interface Reported {
  /** Replaces what the same system said before. */
  take(source: string, violations: readonly Violation[]): void
  all(): readonly Violation[]
}

/** Nothing was reported yet. */
export function createReported(clock: Clock): Reported {
  const known = new Map<
    string,
    { readonly at: number; readonly violations: readonly Violation[] }
  >()
  return {
    take(source, violations) {
      known.set(source, { at: clock.now(), violations: violations.slice(0, MOST) })
    },
    all() {
      const current = [...known.values()].filter(({ at }) => clock.now() - at < VALID_MS)
      return current.flatMap(({ violations }) => violations)
    },
  }
}
