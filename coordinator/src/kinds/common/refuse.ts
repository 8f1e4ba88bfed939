/** Helpers that reject a command with the appropriate gRPC error. */
import { KeelsonError, refusePrecondition } from '@keelson/shared/errors'
import type { ObjectMeta, PlacementReport } from '@keelson/shared/model'

export { refuseInvalid, refusePrecondition } from '@keelson/shared/errors'

/** A volume, or its name. */
type Refused = { readonly meta: Pick<ObjectMeta, 'name'> }

/** Raises FAILED_PRECONDITION with the reason `in-use`, and remedies as details. */
export function refuseOccupied(message: string, ...details: string[]): never {
  throw new KeelsonError('FAILED_PRECONDITION', message, { reason: 'in-use', details })
}

/** Raises FAILED_PRECONDITION, `volume "data" PROBLEM`, with remedies as details. */
export function refuseVolume({ meta }: Refused, problem: string, ...details: string[]): never {
  refusePrecondition(`volume "${meta.name}" ${problem}`, ...details)
}

/** The same with the reason `in-use`. */
export function refuseVolumeInUse({ meta }: Refused, problem: string, ...details: string[]): never {
  refuseOccupied(`volume "${meta.name}" ${problem}`, ...details)
}

/** The message with which an attempt is refused; undefined if it succeeds. */
export function refusalOf(attempt: () => unknown): string | undefined {
  try {
    attempt()
    return undefined
  } catch (error) {
    if (error instanceof KeelsonError) return error.message
    throw error
  }
}

/** A placement error with its report, which names the closest candidate first. */
export function notPlaceable(report: PlacementReport): KeelsonError {
  const rejected = report.nodes.filter((verdict) => verdict.rejectedBy !== '')
  const all = (report.groups ?? []).reduce((sum, { count }) => sum + count, 0)
  const shown = rejected
    .slice(0, 10)
    .map((v) => `${v.pool === '' ? v.node : `${v.node}/${v.pool}`}: ${v.rejectedBy}: ${v.reason}`)

  const details = [
    ...shown,
    ...(all > shown.length ? [`… and ${all - shown.length} more`] : []),
    ...(report.closestMiss ? [`closest: ${report.closestMiss}`] : []),
    ...(report.suggestedFix ? [`fix: ${report.suggestedFix}`] : []),
  ]

  return new KeelsonError('RESOURCE_EXHAUSTED', report.summary, {
    reason: 'not-placeable',
    details,
    report,
  })
}
