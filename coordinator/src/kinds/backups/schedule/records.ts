/** The stored form of a schedule. */
import type { Schedule } from '@keelson/shared/model'

/** The work of a run on one source. */
export interface ScheduleTask {
  /** That of a source, or "cluster/state". */
  readonly subject: string
  readonly sourceUid: string
  readonly stage: 'Start' | 'Wait' | 'Prune'
  /** When the stage began, or when a retry is due. */
  readonly since: number
  readonly retries: number
  /** Why the latest attempt failed. */
  readonly error?: string | undefined
  /** ID of the snapshot, backup or scratch volume that the task created last. */
  readonly created?: string
  readonly test?: RestoreTest | undefined
}

/** Progress of a restore test, which restores one disk at a time. */
export interface RestoreTest {
  readonly backup: string
  readonly backupUid: string
  readonly restoredDisks: number
  readonly operation: string
}

/** Stored in the same transaction as what the run creates, so a new leader repeats nothing. */
export interface RunProgress {
  /** Subject of the last source that got a task. Sources are visited in order of subject. */
  readonly cursor: string
  readonly tasks: readonly ScheduleTask[]
}

/** `progress` is present together with `status.currentRun`. */
export interface ScheduleRecord extends Schedule {
  readonly progress?: RunProgress | undefined
  /** The store's revision just before the spec was last written. */
  readonly specRevision: number
  /** When `status.nextRunAt` or the time of a task was last computed. */
  readonly plannedAt?: number
  /** When a run last started very late. The time before it may be a jump of the clock. */
  readonly gapEndedAt?: number
  /**
   * Retention spares what was created before this time, because a restore of the cluster state may
   * have undone pins. It is "NextRun" until the first run after the restore.
   */
  readonly heldBefore?: number | 'NextRun'
}

declare module '../../../state/records.ts' {
  interface RecordTypes {
    readonly schedule: ScheduleRecord
  }
}
