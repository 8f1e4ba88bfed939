/**
 * Defines the dependencies, result type and progress reporting that all backup jobs on a node
 * share.
 */

import type { ItemStatus } from '@keelson/shared/node-items'
import { BackupError } from '@keelson/shared/restic'
import type { Clock } from '@keelson/shared/runtime'
import type { Environment, NodeStorage, RelayedFileMessage } from '../../reconcile/index.ts'

/** The dependencies of a running job. */
export interface JobContext {
  readonly signal: AbortSignal
  readonly clock: Clock
  /** `pollStateFiles` for this job. */
  readonly pollFiles: (
    answer: RelayedFileMessage | undefined,
    signal: AbortSignal,
  ) => Promise<RelayedFileMessage | undefined>
  readonly storage: NodeStorage
  /** The program and arguments that start this agent's executable. */
  readonly agentCommand: readonly string[]
  readonly temporaryDirectory: string
  readonly log: Environment['log']
  /** Reports that a Browse job answers requests. */
  readonly onOpen: () => void
  readonly onProgress: (activity: string, doneBytes: number, totalBytes: number) => void
}

/** The status of a job that succeeded. */
export type JobResult = ItemStatus<'backupJob'>

/** A failure that has results to report besides its message. */
export class JobError extends BackupError {
  readonly result: JobResult

  constructor({ details, failure, message }: BackupError, result: JobResult) {
    super(failure, message, { details })
    this.result = result
  }
}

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
