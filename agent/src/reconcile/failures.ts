/**
 * Sets the retry backoff for failed reconcile steps, and formats their errors for status reports.
 */
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import type { BackoffOptions } from '@keelson/shared/runtime'

/** Waits after failures. */
export const RETRY: BackoffOptions = { initialMs: 1_000, maximumMs: 60_000 }

/** An error as one line for a report: the chain of causes, then the details. */
export function describeError(error: unknown): string {
  const details = error instanceof KeelsonError ? error.details : []
  return [errorChain(error), ...details].join('; ')
}
