// Made of keelson/v1/schedule.proto by `make gen`.
import { type ObjectMeta } from './common.ts'

/** What each run of a schedule does. */
export type ScheduleAction = 'Backup' | 'Snapshot' | 'RestoreTest' | 'ClusterBackup'

/** The kinds of sources that a schedule selects. */
export type ScheduleSources = 'All' | 'Vms' | 'Volumes'

/**
 * Desired state of a schedule. A snapshot or backup is kept if any keep_* rule selects it. Each
 * rule is at most 1000, and every action except RESTORE_TEST needs at least one.
 */
export interface ScheduleSpec {
  /** What each run does. Immutable. */
  readonly action: ScheduleAction
  /** Cron expression with five fields, such as "0 2 * * *", or a macro such as "@daily". */
  readonly cron: string
  /** IANA time zone for the cron expression and for retention; empty means UTC. */
  readonly timeZone: string
  /** Kinds of sources. */
  readonly sources: ScheduleSources
  /** Label selector for the sources; empty matches all. */
  readonly selector: string
  /** Only sources of these tenants and their descendants, at most 64; empty matches all. */
  readonly sourceTenants: readonly string[]
  /** Backup target. Empty for SNAPSHOT, and optional for RESTORE_TEST. */
  readonly target: string
  /** Keep this many of the newest snapshots or backups of each source. */
  readonly keepLast: number
  /** Keep the newest of each day, for this many days that have one. */
  readonly keepDaily: number
  /** Keep the newest of each week, for this many weeks that have one. Weeks start on Monday. */
  readonly keepWeekly: number
  /** Keep the newest of each month, for this many months that have one. */
  readonly keepMonthly: number
  /** Start no further runs. */
  readonly suspended: boolean
  /**
   * Delete all the schedule's backups of a VM or volume this many days after it was deleted, at
   * most 3650. Absent or 0 keeps them. Only for BACKUP.
   */
  readonly keepDeletedDays?: number
}

/** A source that a run could not process. */
export interface ScheduleFailure {
  /** The source, such as "vm/web", "volume/data" or "cluster/state". */
  readonly subject: string
  /** The cause. */
  readonly message: string
  /** When the next attempt is due; absent after the last. */
  readonly retryAt?: number
}

/** One run of a schedule. */
export interface ScheduleRun {
  /** Counts the schedule's runs, from 1. */
  readonly sequence: number
  /** When the run started. */
  readonly startedAt: number
  /** When the run finished. */
  readonly finishedAt?: number
  /** Sources that succeeded. */
  readonly succeeded: number
  /** Sources that failed. */
  readonly failed: number
  /** Sources that were deleted during the run, or have no backup to test. */
  readonly skipped: number
  /** The first 10 failures, including those that will be retried. */
  readonly failures: readonly ScheduleFailure[]
}

/** Observed state of a schedule. */
export interface ScheduleStatus {
  /** When the next run is due; absent while suspended. */
  readonly nextRunAt?: number
  /** The run in progress. */
  readonly currentRun?: ScheduleRun
  /** The last finished run. */
  readonly lastRun?: ScheduleRun
  /** When a run last finished with at least one success and no failure. */
  readonly lastSuccessAt?: number
  /**
   * Number of sources that the schedule selects now. This and the next counts do not change during
   * a run.
   */
  readonly sourceCount: number
  /**
   * Snapshots or backups of VMs and volumes that are outside the retention rules already. The next
   * run deletes them.
   */
  readonly expiredCount: number
  /**
   * Expired snapshots or backups that are kept because they predate a restore of the cluster state,
   * which may have undone their pins. Absent for none.
   */
  readonly heldCount?: number
}

/**
 * A recurring snapshot, backup or restore test. A tenant's schedule selects its sources from that
 * tenant and its descendants; a schedule without a tenant selects from the whole cluster.
 */
export interface Schedule {
  /** Resource metadata. */
  readonly meta: ObjectMeta
  /** Desired state. */
  readonly spec: ScheduleSpec
  /** Observed state. */
  readonly status: ScheduleStatus
}

/** The backups of one VM, app or volume. Only Ready, undamaged backups in a Ready target count. */
export interface BackupCoverage {
  /** The source, such as "vm/web", "volume/data" or "app/tenant-shop/Postgres/db". */
  readonly subject: string
  /** Its tenant; empty for none. */
  readonly tenant: string
  /** Number of backups. */
  readonly backupCount: number
  /** Point in time of the newest backup. */
  readonly lastBackupAt?: number
  /** When one of the backups was last restored. */
  readonly lastRestoreAt?: number
  /** Whether a backup schedule selects the source. */
  readonly scheduled: boolean
  /**
   * Whether such a schedule has been due twice since the newest backup in its target. Without a
   * schedule, whether the newest backup is stale: 8 days old or more.
   */
  readonly overdue: boolean
  /** Further backups, whose target cannot be opened now. Absent for none. */
  readonly unavailableCount?: number
  /** When all data of one of the backups was last read from its target and found intact. */
  readonly lastFullReadAt?: number
  /** The source is an app whose backups have only its spec and passwords. */
  readonly specOnly?: boolean
}

/** Totals of the backup coverage. */
export interface BackupSummary {
  /** Number of VMs, apps and volumes. */
  readonly sources: number
  /** Sources without a backup. */
  readonly missing: number
  /** Sources whose backup is overdue or stale. */
  readonly overdue: number
  /** Sources that have backups, none of which has been restored. */
  readonly untested: number
  /** Point in time of the newest backup. */
  readonly lastBackupAt?: number
  /** When a backup was last restored. */
  readonly lastRestoreAt?: number
}
