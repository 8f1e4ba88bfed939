// Made of keelson/v1/backup.proto by `make gen`.
import { type ObjectMeta } from './common.ts'

/** Lifecycle phase of a backup. */
export type BackupPhase = 'Pending' | 'Running' | 'Ready' | 'Failed' | 'Deleting'

/** The type of a directory entry. */
export type BackupFileType = 'File' | 'Directory' | 'Link' | 'Other'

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
  /** When a restore last succeeded. A restore verifies all data that it writes. */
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

/** A file system on the disks of a backup. */
export interface BackupFilesystem {
  /** Such as "root:1" for a disk's first partition, or "vg/data" for a logical volume. */
  readonly name: string
  /** The disk that has it; empty for LVM and RAID. */
  readonly disk: string
  /** Such as "ext4" or "LUKS". */
  readonly type: string
  /** Where the guest's own tree has it; empty if it does not. */
  readonly mountPoint: string
  /** False for encrypted and unsupported types. */
  readonly isReadable: boolean
}

/** An entry of a directory. The guest has chosen all of its values. */
export interface BackupFile {
  /** `\xNN` stands for each byte of a control character, a backslash or invalid UTF-8. */
  readonly name: string
  /** What it is. */
  readonly type: BackupFileType
  /** Length of a file. */
  readonly sizeBytes: number
  /** When its content last changed. */
  readonly modifiedAt: number
  /** Unix permission bits. */
  readonly mode: number
  /** Numeric user of the guest. */
  readonly ownerUid: number
  /** Numeric group of the guest. */
  readonly ownerGid: number
  /** What a link points to, escaped like the name. */
  readonly linkTarget: string
}
