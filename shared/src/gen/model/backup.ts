// Made of keelson/v1/backup.proto by `make gen`.
import { type ObjectMeta } from './common.ts'

/** Lifecycle phase of a backup. */
export type BackupPhase = 'Pending' | 'Running' | 'Ready' | 'Failed' | 'Deleting'

/** Desired state of a backup. Immutable. */
export interface BackupSpec {
  /** Backup target. May be empty in a request if only one target is writable. */
  readonly target: string
  /** Volume to back up; empty for another source. */
  readonly volume: string
  /** VM to back up, with all its disks, firmware state, spec and networks; empty for another source. */
  readonly virtualMachine: string
  /** Read all data, even if an incremental backup is possible. */
  readonly full: boolean
  /**
   * Managed app to back up, with its spec and passwords, such as "tenant-shop/Postgres/db"; absent
   * for another source.
   */
  readonly app?: string
}

/** One volume in a backup. */
export interface BackupDisk {
  /** Name of the VM's disk; "data" in the backup of a volume or app. */
  readonly name: string
  /** The source volume. */
  readonly volume: string
  /** Size of the volume. */
  readonly sizeBytes: number
  /** Node that read the data. */
  readonly node: string
  /**
   * Layers that a restore applies: 1 for a full backup, more for an incremental one, and 0 before
   * the upload has completed.
   */
  readonly layers: number
  /** Size of this backup's own layer, before compression and deduplication. */
  readonly layerBytes: number
}

/** Observed state of a backup. */
export interface BackupStatus {
  /** Lifecycle phase. */
  readonly phase: BackupPhase
  /** Progress or error message. */
  readonly message: string
  /** UID of the source. */
  readonly sourceUid: string
  /** The volumes in the backup. */
  readonly disks: readonly BackupDisk[]
  /** When the backup became Ready. Its data is from meta.created_at. */
  readonly completedAt?: number
  /** When a verification last succeeded. */
  readonly verifiedAt?: number
  /** When a restore last succeeded. A restore compares the checksums of all data. */
  readonly restoredAt?: number
  /**
   * The target lacks data of the backup, or has corrupt data. A scan clears it when missing data is
   * back, and a successful verification or restore always does.
   */
  readonly damaged: boolean
  /** When the cluster learned that the source had been deleted. */
  readonly sourceDeletedAt?: number
  /**
   * Replaces meta.created_at for ordering backups. Set only if an earlier backup has a later date,
   * because the clock was wrong.
   */
  readonly orderedAt?: number
  /**
   * The tenant that made a backup that now belongs to the administrator: one that was deleted, or
   * one of another cluster. See AssignBackup.
   */
  readonly formerTenant?: string
  /** UID of that tenant; absent in the backups of early releases. */
  readonly formerTenantUid?: string
  /** The app keeps data, but its kind is backed up with only its spec and passwords. */
  readonly lacksData?: boolean
}

/** A point-in-time copy of a volume, VM or managed app in a backup target. It outlives its source. */
export interface Backup {
  /** Resource metadata. The tenant is that of the source. */
  readonly meta: ObjectMeta
  /** Desired state. */
  readonly spec: BackupSpec
  /** Observed state. */
  readonly status: BackupStatus
}
