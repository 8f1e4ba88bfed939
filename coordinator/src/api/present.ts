/** Converts watch steps, drain plans and placement reports to API responses. */

import type { PlacementReport } from '@keelson/shared/api'
import { int64, placementReportCodec, watchTypeCodec } from '@keelson/shared/codec'
import type { DecisionOutcome } from '../kinds/index.ts'
import type { Committed } from '../store/commit/index.ts'
import type { WatchStep } from './listing/index.ts'

/** The fields every watch response shares. */
export function presentWatchStep(step: WatchStep<unknown>) {
  return {
    type: watchTypeCodec.write(step.type),
    resourceVersion: BigInt(step.resourceVersion),
  }
}

/** Converts the result of a drain request to its API form. */
export function presentDrain({ drain, operation = '' }: DecisionOutcome, dryRun: boolean) {
  const { blockers = [], copiedBytes = 0, moves = [] } = drain ?? {}
  return {
    operation: dryRun ? '' : operation,
    steps: moves.map((move) => ({
      subject: move.subject,
      toNode: move.toNode,
      copyBytes: int64.write(move.copiedBytes),
      warning: move.warning,
    })),
    blockers: blockers.map((blocker) => ({ ...blocker })),
    copyBytes: int64.write(copiedBytes),
  }
}

/** The placement report of a decision, if it has one. */
export function reportOf({ outcome: { report } }: Committed): PlacementReport | undefined {
  return report && placementReportCodec.write(report)
}
