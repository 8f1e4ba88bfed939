/**
 * The types in which backups, restores, jobs and target secrets are stored. Their table names must
 * sort after "cluster", hence the prefix.
 */
import type { BackupLayer, ReadPeriod } from '@keelson/shared/backup-format'
import type { Backup, BackupTarget, RunPolicy } from '@keelson/shared/model'
import type { ItemPart, ItemSpec } from '@keelson/shared/node-items'

declare module '../../../state/records.ts' {
  interface RecordTypes {
    readonly dataBackup: BackupRecord
    readonly dataBackupTarget: TargetRecord
    /** By the name of the target. */
    readonly dataBackupSecret: BackupSecrets
    /** By `<owner>/<step>`. */
    readonly dataBackupJob: BackupJob
    /** By the name of its operation. */
    readonly dataBackupRestore: RestoreRecord
  }
}

/** Its value is the flat name of the schedule whose retention rules apply. */
export const SCHEDULE_LABEL = 'keelson.io/schedule'

/** Kept apart from the target, so that no listing can contain them. */
export interface BackupSecrets {
  readonly recoveryKey: string
  readonly accessKeyId: string
  readonly secretAccessKey: string
}

/** What a scan does besides the usual. */
export interface ScanOptions {
  /** Read all data instead of a sample: of every repository, or of these. */
  readonly readData?: boolean | readonly string[] | undefined
  readonly takeOver?: boolean | undefined
  /** A user asked for it, so it reads the whole backlog and a larger sample. */
  readonly isRequested?: boolean | undefined
}

/** A scan in progress. */
export interface Scan extends ScanOptions {
  /** The part of the cycle that it reads. Removed if its node turns out not to support that. */
  readonly period?: ReadPeriod | undefined
  /** Set once its node has opened the target, while the other nodes check it. */
  readonly opened?: { readonly node: string; readonly repositories: number } | undefined
}

/** How far the scans have read a target; see `full-read.ts`. */
export interface ReadCursor {
  /** Where the last period ended. */
  readonly position: number
  /** The position at which the current round through all packs began. */
  readonly roundStart: number
  /** The last complete round has read every pack that existed at this time. */
  readonly readSince?: number
}

/** What one node has found of a target. */
export interface NodeAccess {
  readonly nodeUid: string
  /** Absent if a check is due. */
  readonly checkedAt?: number | undefined
  /** Why the node cannot open the target. */
  readonly fault?: string | undefined
  readonly writeError?: string | undefined
  /** The directory is on one of the node's own disks. */
  readonly isLocal?: boolean | undefined
  /** The node has another copy of the target, in which no other node would find its backups. */
  readonly isSeparate?: boolean | undefined
}

/** A target, with the fields that the API does not show. */
export interface TargetRecord extends BackupTarget {
  /** Of the running scan. */
  readonly scan?: Scan | undefined
  readonly nextScanAt?: number
  /** Repositories with corrupt data, which the next scan reads in full. */
  readonly suspects?: readonly string[] | undefined
  /** The last scan was completed, and no further node has lost the target since. */
  readonly isScanCurrent?: boolean
  readonly readCursor?: ReadCursor
  /** By the name of the node. */
  readonly nodes?: Readonly<Record<string, NodeAccess>>
  /** The file that the last scan left in the target; see `backup-target/node-checks.ts`. */
  readonly token?: string | undefined
}

/** A backup, with the fields that the API does not show. */
export interface BackupRecord extends Backup {
  readonly repository: string
  /** The manifest's `record`; see `backup/source.ts`. */
  readonly source: Readonly<Record<string, unknown>>
  /** In the order of `status.disks`. Empty for a backup that a scan imported. */
  readonly uploads: readonly DiskUpload[]
  /** This cluster made it, although it has no uploads: its source is an app without a volume. */
  readonly hasNoDisks?: true
  /** The target may hold data of this backup, which a failure or deletion has to remove. */
  readonly hasData: boolean
  /** An imported backup's owner is proven or assigned. Earlier releases went by the name. */
  readonly hasCheckedOwner?: true
  /**
   * Set if its own layers were read back: to that time, or for an incremental backup to the last
   * full read of its base, which is 0 if there was none.
   */
  readonly readAt?: number
  /** Its repository has damage, so the next backup must be a full one. */
  readonly endsChain?: true
  /**
   * Describes `status.damaged`, and defaults to Corrupt. Any check can clear Missing, one that
   * reads all data can clear Corrupt, and only a verification or restore can clear Invalid.
   */
  readonly defect?: 'Missing' | 'Corrupt' | 'Invalid'
  /** What counts against its tenant's quota; by default, its own layers. See `backup/quota.ts`. */
  readonly chargedBytes?: number
  /** An administrator's schedule created it, so no quota stops it. */
  readonly ignoresQuota?: true
  /** See `interrupted.ts`. */
  readonly isInterrupted?: true
}

/** How one disk gets into the target. */
export interface DiskUpload {
  readonly snapshot: string
  readonly snapshotOperation: string
  /** The disk's chain; set if the snapshot can be the base of the next backup. */
  readonly layers?: readonly BackupLayer[] | undefined
}

/** A task that one node runs against a target, with the node's last report. */
export interface BackupJob {
  readonly id: string
  readonly uid: string
  readonly node: string
  readonly target: string
  /** Contains secrets. */
  readonly spec: ItemSpec<'backupJob'>
  /** A cancelled job remains until its node confirms that it has stopped. */
  readonly phase: 'Pending' | 'Ready' | 'Failed' | 'Cancelled'
  readonly message: string
  readonly status: ItemPart<'backupJob', 'status'>
  readonly updatedAt: number
  /** The store's revision at its start. Its report says nothing about later backups. */
  readonly startRevision?: number
}

/** A restore in progress. After a failure it remains until its objects are being deleted. */
export interface RestoreRecord {
  readonly operation: string
  readonly backup: string
  readonly volumes: readonly RestoredVolume[]
  /** See `interrupted.ts`. */
  readonly isInterrupted?: true
  /** The VM whose existing volumes are written. Its rollback undoes a failure. */
  readonly overwrites?: string
  readonly vm?: { readonly name: string; readonly runPolicy: RunPolicy }
  readonly app?: RestoredApp
}

/** An app that the Kubernetes layer creates once its volume is written. */
export interface RestoredApp {
  readonly id: string
  readonly labels: Readonly<Record<string, string>>
  readonly isForTenant: boolean
  /** The layer may have begun, so the volume must not be deleted unless it reports a failure. */
  readonly isDue?: true
  /** The layer's last report. */
  readonly result?: AppRestoreResult
}

/** What has come of an attempt to create a restored app. */
export interface AppRestoreResult {
  readonly isWaiting: boolean
  /** Empty if the app was created. */
  readonly message: string
  readonly claim: string
  readonly claimUid: string
}

/** A volume, and the node that writes a disk of the backup to it. */
export interface RestoredVolume {
  readonly disk: string
  readonly name: string
  readonly uid: string
  readonly node: string
}
