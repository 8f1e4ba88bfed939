/** Reports placements that violate a warn-only guarantee. */
import type { PlacementReport } from '@keelson/shared/model'
import type { Draft } from '../../state/index.ts'

/** Emits the warnings, if any, as an event, and returns the report with them. */
export function recordPlacementWarnings(
  draft: Draft,
  subject: string,
  report: PlacementReport,
  warnings: readonly string[],
): PlacementReport {
  if (warnings.length === 0) return report

  const message = `a guarantee no longer holds: ${warnings.join('; ')}`
  draft.event('Warning', 'GuaranteeWarning', subject, message)
  return { ...report, summary: `${report.summary}; ${message}` }
}
