/**
 * Defines the dependencies, result type and progress reporting that all backup jobs on a node
 * share.
 */
import type { ItemStatus } from '@keelson/shared/node-items'
import type { Environment, NodeStorage } from '../../reconcile/index.ts'

/** What a running job can use. */
export interface JobContext {
  readonly signal: AbortSignal
  readonly storage: NodeStorage
  readonly temporaryDirectory: string
  readonly log: Environment['log']
  readonly onProgress: (activity: string, doneBytes: number, totalBytes: number) => void
}

/** The status of a job that succeeded. */
export type JobResult = ItemStatus<'backupJob'>

/** Starts a phase of a job, and returns a function that adds to its progress. */
export function startProgress(
  { onProgress }: JobContext,
  activity: string,
  totalBytes: number,
): (bytes: number) => void {
  let doneBytes = 0
  onProgress(activity, 0, totalBytes)
  return (bytes) => {
    doneBytes += bytes
    onProgress(activity, doneBytes, totalBytes)
  }
}
