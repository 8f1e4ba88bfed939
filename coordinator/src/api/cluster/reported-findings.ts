/**
 * Holds the inconsistencies that other systems report and that the stored state does not show. They
 * are kept only in memory, because a live reporter soon repeats them.
 */
import type { Violation } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'

/** After this long without a report, the findings are stale. */
const VALID_MS = 300_000
/** More are of no use to a person. */
const MOST = 1_000

/** The findings that other systems have reported. */
export interface ReportedFindings {
  /** Replaces what the same system said before. */
  take(source: string, violations: readonly Violation[]): void
  all(): readonly Violation[]
}

/** Nothing was reported yet. */
export function createReportedFindings(clock: Clock): ReportedFindings {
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
