/**
 * The StorageDriver interface between the volume reconciler and storage. It is level-triggered:
 * each call names the desired state, is idempotent, resumes after a crash and reads the disk again;
 * drivers keep only caches. The caller serializes the calls for one volume and its snapshots, and
 * `preparePool` and `removePool` with all calls for that pool. The agent's file lock ensures one
 * process per pool. All errors are KeelsonErrors. Any method may throw RESOURCE_EXHAUSTED (with
 * sizes), FAILED_PRECONDITION (a missing tool, file system feature or pool), and CANCELLED or the
 * signal's reason.
 */

import {
  alignUp,
  type PoolEncryption,
  type SnapshotMethod,
  type StoragePoolKind,
  VOLUME_ALIGNMENT_BYTES,
} from '@keelson/shared/model'
import type { ScanOptions, ScanResult } from '../../reconcile/index.ts'

/** A pool's backend (file, LVM or ZFS), and whether it is thick or thin. */
export type PoolKind = StoragePoolKind

/** The desired state of a pool. */
export interface PoolConfig {
  readonly uid: string
  readonly name: string
  readonly kind: PoolKind
  /**
   * The location: an absolute directory for the file kinds, `group` for LVM, `group/pool` for
   * LVM_THIN, `pool` or `pool/dataset` for the ZFS kinds.
   */
  readonly path: string
  readonly clusterId: string
  /**
   * Disks to create the pool on. If absent, the existing storage at `path` is adopted. Adding disks
   * extends a pool that Keelson created from disks.
   */
  readonly disks?: readonly string[]
  /**
   * Whether existing signatures on these disks may be erased when the pool is created. Disks that
   * are added later must be empty. Default false.
   */
  readonly wipe?: boolean
  /** Encrypts the disks. Calls for a locked pool raise UNAVAILABLE with the reason `locked`. */
  readonly encryption?: PoolEncryption
  /** The coordinator has seen the pool, so it is never created, even by a reinstalled node. */
  readonly provisioned?: boolean
  /** An administrator has taken the pool over by its UID, so its storage may name any cluster. */
  readonly adopted?: boolean
}

/** The observed state of a pool. */
export interface PoolState {
  /** Capacity of the backing storage, which may have other users. */
  readonly totalBytes: number
  /** Space available for new allocations, excluding the trash. */
  readonly freeBytes: number
  /** Held by removed volumes and snapshots until `reclaim`, sooner when space is needed. */
  readonly trashBytes: number
  /** Name of the file system, such as `xfs`; empty for pools that have none. */
  readonly filesystem: string
  /** Whether snapshots share blocks with their volume instead of copying them. */
  readonly supportsReflink: boolean
  /** Metadata capacity, for pools with a separate metadata area that can fill up. */
  readonly metadata?: { readonly totalBytes: number; readonly freeBytes: number }
  /** Identical for all pools on a node that share backing storage, such as one file system. */
  readonly sharedSpace?: string
  /** The logical sector size of its volumes, if they inherit that of the disks. Default: 512. */
  readonly sectorBytes?: number
  /** Newly allocated space may expose data from its previous user. */
  readonly unzeroed?: boolean
  /** The free space is unknown until `preparePool` activates the pool, as after a boot. */
  readonly inactive?: boolean
  /** A defect of a working pool that `preparePool` would fix, if there is one. */
  readonly repair?: string
  /** Messages for the administrator about degraded or risky conditions. */
  readonly warnings: readonly string[]
}

/** The desired state of a volume. */
export interface VolumeConfig {
  readonly uid: string
  /** A DNS label; names the stable device path. Never changes. */
  readonly name: string
  /** Rounded up to VOLUME_ALIGNMENT_BYTES. A smaller size than the volume has is ignored. */
  readonly sizeBytes: number
  /** A snapshot in this pool to create the volume from. Ignored once the volume exists. */
  readonly sourceSnapshotUid?: string
  /** Recorded as previously created, so missing data means data loss. Default false. */
  readonly provisioned?: boolean
  /**
   * The volume backs a DRBD device: it gets no link for consumers, and `devicePath` is the path for
   * DRBD to use. Default false.
   */
  readonly backing?: boolean
  /** The volume is being transferred: it has a kernel device but no stable path. Default false. */
  readonly unlinked?: boolean
}

/** Uid prefix of temporary volumes, which the agent removes when no transfer needs them. */
export const SCRATCH_PREFIX = 'scratch-'

/** The observed state of a volume. */
export interface VolumeState {
  readonly uid: string
  readonly name: string
  readonly sizeBytes: number
  /** Space used in the pool, including blocks shared with snapshots. */
  readonly allocatedBytes: number
  /** The path consumers use; stays the same over restarts and reboots. */
  readonly devicePath: string
  /** The volume's block device, such as `/dev/loop3`, even while `devicePath` is unlinked. */
  readonly kernelDevice: string | undefined
  /** Whether `devicePath` points to a device with the volume's full size. */
  readonly ready: boolean
  /** A defect of a working volume that `ensureVolume` would fix, if there is one. */
  readonly repair?: string
  readonly warnings: readonly string[]
}

/** The desired state of a snapshot. */
export interface SnapshotConfig {
  readonly uid: string
  readonly name: string
  readonly volumeUid: string
}

/** The observed state of a snapshot, which never changes. */
export interface SnapshotState {
  readonly uid: string
  readonly name: string
  readonly volumeUid: string
  readonly sizeBytes: number
  readonly allocatedBytes: number
  readonly method: SnapshotMethod
  /** Epoch milliseconds. */
  readonly createdAt: number
}

/** Everything in a pool. */
export interface PoolInventory {
  readonly state: PoolState
  readonly volumes: readonly VolumeState[]
  readonly snapshots: readonly SnapshotState[]
  /** Uids of volumes that were created here and not removed, but whose data is gone. */
  readonly missingVolumes: readonly string[]
  /** Unmanaged objects in the pool, as paths relative to it. They are never modified. */
  readonly orphans: readonly string[]
}

export interface CopyProgress {
  readonly copiedBytes: number
  readonly totalBytes: number
  /** Describes the current activity if it is not copying, such as verification. */
  readonly note?: string
}

/** Options common to driver calls. */
export interface CallOptions {
  readonly signal?: AbortSignal | undefined
  /** Called periodically while data is copied. */
  readonly onProgress?: ((progress: CopyProgress) => void) | undefined
}

export interface RemovePoolOptions extends CallOptions {
  /** Drop the node's records of a missing pool instead of failing. No effect on an intact pool. */
  readonly lost?: boolean
}

export interface ReclaimOptions extends CallOptions {
  /** The space is needed, so the whole trash counts as expired. */
  readonly isUrgent?: boolean
}

/** The number and total size of the objects that `reclaim` destroyed. */
export interface ReclaimResult {
  readonly removedCount: number
  readonly freedBytes: number
}

/** Manages pools of one or more kinds, with their volumes and snapshots. */
export interface StorageDriver {
  /**
   * Makes the pool usable, marks it as Keelson's, and adds any disks specified since its creation.
   * Rejects a location that belongs to another pool. A previously prepared pool that is missing is
   * never recreated: FAILED_PRECONDITION.
   */
  preparePool(pool: PoolConfig, options?: CallOptions): Promise<PoolState>

  /**
   * Undoes `preparePool`, leaving unmanaged objects alone. Refuses a pool that holds volumes or
   * snapshots: FAILED_PRECONDITION, reason `in-use`.
   */
  removePool(pool: PoolConfig, options?: RemovePoolOptions): Promise<void>

  /**
   * Reads the pool without persistent changes, and starts no process if the kernel has the data.
   */
  listPool(pool: PoolConfig, options?: CallOptions): Promise<PoolInventory>

  /**
   * Creates, grows and attaches the volume as needed, and never destroys its data. Throws
   * NOT_FOUND when the source snapshot is missing, INVALID_ARGUMENT when it is larger than the
   * volume, DATA_LOSS when the volume was created earlier (by the driver's own records or by
   * `provisioned`) and its data is gone.
   */
  ensureVolume(pool: PoolConfig, volume: VolumeConfig, options?: CallOptions): Promise<VolumeState>

  /**
   * Detaches the volume and puts its data in the trash. A volume that is not there counts as
   * removed; its snapshots stay. Refuses while the device is mounted, claimed or open:
   * FAILED_PRECONDITION, reason `in-use`, with the holders in the details.
   */
  removeVolume(pool: PoolConfig, uid: string, options?: CallOptions): Promise<void>

  /**
   * Calls `read` with the file or device of a volume that is not in the desired state, without
   * linking or changing it. Throws NOT_FOUND. Absent where volumes hold no bytes.
   */
  readVolume?(pool: PoolConfig, uid: string, read: (path: string) => Promise<void>): Promise<void>

  /**
   * Takes a crash-consistent snapshot at some point between call and return. Throws NOT_FOUND if
   * the volume does not exist, and FAILED_PRECONDITION, reason `in-use`, if the pool must copy the
   * volume and concurrent writes prevent that.
   */
  createSnapshot(
    pool: PoolConfig,
    snapshot: SnapshotConfig,
    options?: CallOptions,
  ): Promise<SnapshotState>

  /**
   * Calls `read` with a file or device that holds the snapshot's data and must not be written.
   * Needs no free space. Raises NOT_FOUND when there is no such snapshot.
   */
  readSnapshot(pool: PoolConfig, uid: string, read: (path: string) => Promise<void>): Promise<void>

  /**
   * Reports a snapshot's allocated or changed ranges. Call it during `readSnapshot`, which keeps
   * the pool active. Throws UNIMPLEMENTED if the pool does not support this, or NOT_FOUND.
   */
  scanSnapshot(pool: PoolConfig, uid: string, options: ScanOptions): Promise<ScanResult>

  /** Moves the snapshot to the trash. Succeeds if the snapshot does not exist. */
  removeSnapshot(pool: PoolConfig, uid: string, options?: CallOptions): Promise<void>

  /** Destroys expired trash, and incomplete objects left by crashed calls. */
  reclaim(pool: PoolConfig, options?: ReclaimOptions): Promise<ReclaimResult>
}

/** Rounds a requested size up to the volume alignment. */
export function roundVolumeSize(sizeBytes: number): number {
  return alignUp(sizeBytes, VOLUME_ALIGNMENT_BYTES)
}
