// Made of keelson/v1/backup_target.proto by `make gen`.
import { type ObjectMeta } from './common.ts'

/** Lifecycle phase of a backup target. */
export type BackupTargetPhase = 'Pending' | 'Ready' | 'Failed'

/** Desired state of a backup target. It contains no secrets. */
export interface BackupTargetSpec {
  /**
   * An S3 URL such as "https://s3.example.com/bucket/prefix", or the absolute path of a directory
   * that all nodes share. Immutable once the target has been Ready, and hidden from tenants.
   */
  readonly location: string
  /** S3 region; empty for the server's default. */
  readonly region: string
  /** Bandwidth limit of each job in bytes per second; 0 for none. */
  readonly bandwidthBytesPerSecond: number
  /** Jobs that one node runs against this target at a time; 0 means 2. */
  readonly maxJobsPerNode: number
  /**
   * Refuse to create or delete backups, as for a target that another cluster writes to.
   * Clearing it takes the target over from that cluster.
   */
  readonly readOnly: boolean
}

/** Observed state of a backup target. */
export interface BackupTargetStatus {
  /** Lifecycle phase. */
  readonly phase: BackupTargetPhase
  /** What the target waits for, or the problem that the last check or scan found. */
  readonly message: string
  /** Whether a node is checking the target or listing its backups. */
  readonly scanning: boolean
  /** When the last scan completed; absent before the first. */
  readonly scannedAt?: number
  /** Why the last write failed, as when the target is full. Hidden from tenants. */
  readonly writeError?: string
  /**
   * ID of another cluster that writes to the target. This cluster can then only read it, until it
   * takes the target over. Hidden from tenants.
   */
  readonly otherWriter?: string
  /** When the scans last finished reading all stored data, which takes them 28 days. */
  readonly fullyReadAt?: number
  /**
   * The node on whose own disk the directory is, so that the backups would be lost with that node.
   * Hidden from tenants.
   */
  readonly localTo?: string
}

/** An S3 bucket or a directory that holds encrypted backups. */
export interface BackupTarget {
  /** Resource metadata. */
  readonly meta: ObjectMeta
  /** Desired state. */
  readonly spec: BackupTargetSpec
  /** Observed state. */
  readonly status: BackupTargetStatus
}
