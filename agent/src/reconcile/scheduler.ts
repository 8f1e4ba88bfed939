/** Types and retry settings shared by the per-item and batch reconcile schedulers. */
import { isCode } from '@keelson/shared/errors'
import type { DesiredItem, ObservedItem } from '@keelson/shared/model'
import type { ItemReport } from '@keelson/shared/node-items'
import type { BackoffOptions } from '@keelson/shared/runtime'
import type { Environment } from './driver.ts'
import { describeError } from './failures.ts'

export interface RunnerOptions extends Environment {
  /** A report has changed. */
  readonly onChange: () => void
}

/** Decides when one driver is called. */
export interface Scheduler {
  /** The driver's items by UID, after a change. An unchanged item is the same object as before. */
  update(desired: ReadonlyMap<string, DesiredItem>): void
  wake(uid?: string): void
  observed(): readonly ObservedItem[]
  /** Resolves when the driver is no longer being called. */
  stop(): Promise<void>
}

/** Default time between two inspections. */
export const PERIOD_MS = 15_000

/** After a failure that affects all items of a driver. */
export const DRIVER_BACKOFF: BackoffOptions = { initialMs: 500, maximumMs: 10_000 }

/** A report after an error. An item keeps its phase if the error is only an outage or a race. */
export function withError<Report extends Pick<ItemReport, 'message' | 'phase'>>(
  report: Report,
  error: unknown,
): Report {
  const isTransient = isCode(error, 'UNAVAILABLE') || isCode(error, 'ABORTED')
  return { ...report, phase: isTransient ? report.phase : 'Failed', message: describeError(error) }
}
