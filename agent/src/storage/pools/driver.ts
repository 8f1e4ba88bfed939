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

/** How a pool keeps its volumes. */
export type PoolKind = StoragePoolKind

/** A pool as the coordinator wants it. */
export interface PoolConfig {
  readonly uid: string
  readonly name: string
  readonly kind: PoolKind
  /**
   * Where it lives: an absolute directory for the file kinds, `group` for LVM, `group/pool` for
   * LVM_THIN, `pool` or `pool/dataset` for the ZFS kinds.
   */
  readonly path: string
  readonly clusterId: string
  /**
   * Disks it is made of; absent: `path` names what is there already. More of them make a pool
   * larger that was made of disks.
   */
  readonly disks?: readonly string[]
  /**
   * Whether foreign signatures on these disks may be destroyed when the pool is made. Disks that
   * are added later must be free. Default false.
   */
  readonly wipe?: boolean
  /** Encrypts the disks. Calls for a locked pool raise UNAVAILABLE with the reason `locked`. */
  readonly encryption?: PoolEncryption
  /** The coordinator has seen the pool, so it is never created, even by a reinstalled node. */
  readonly provisioned?: boolean
}

/** A pool as it is. */
export interface PoolState {
  /** Capacity of what the pool lives on, shared with whatever else lives there. */
  readonly totalBytes: number
  /** What can still be promised; space in the trash is not in it. */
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
  /** Newly allocated space may expose data from its previous user. */
  readonly unzeroed?: boolean
  /** The free space is unknown until `preparePool` activates the pool, as after a boot. */
  readonly inactive?: boolean
  /** What `preparePool` would add to a pool that works; absent when there is nothing. */
  readonly repair?: string
  /** Sentences for the operator: what works, but worse than it should. */
  readonly warnings: readonly string[]
}

/** A volume as the coordinator wants it. */
export interface VolumeConfig {
  readonly uid: string
  /** A DNS label; names the stable device path. Never changes. */
  readonly name: string
  /** Rounded up to VOLUME_ALIGNMENT_BYTES. A smaller size than the volume has is ignored. */
  readonly sizeBytes: number
  /** Snapshot of this pool whose content a volume that does not exist yet starts with. */
  readonly sourceSnapshotUid?: string
  /** Recorded as previously created, so missing data means data loss. Default false. */
  readonly provisioned?: boolean
  /**
   * It lies below a replicated device: consumers get no path to it, and `devicePath` is the device
   * itself. Default false.
   */
  readonly backing?: boolean
  /** It is being transferred: it has a kernel device but no stable path. Default false. */
  readonly unlinked?: boolean
}

/** Uid prefix of temporary volumes, which the agent removes when no transfer needs them. */
export const SCRATCH_PREFIX = 'scratch-'

/** A volume as it is. */
export interface VolumeState {
  readonly uid: string
  readonly name: string
  readonly sizeBytes: number
  /** Space it takes in the pool, blocks shared with snapshots included. */
  readonly allocatedBytes: number
  /** The path consumers use; stays the same over restarts and reboots. */
  readonly devicePath: string
  /** The volume's block device, such as `/dev/loop3`, even while `devicePath` is unlinked. */
  readonly kernelDevice: string | undefined
  /** Whether the device serves the whole volume under its path; `ensureVolume` sees to it. */
  readonly ready: boolean
  /**
   * What `ensureVolume` would put right although the device works; absent when there is nothing.
   */
  readonly repair?: string
  readonly warnings: readonly string[]
}

/** A snapshot as the coordinator wants it. */
export interface SnapshotConfig {
  readonly uid: string
  readonly name: string
  readonly volumeUid: string
}

/** A snapshot as it is; it never changes. */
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
  /** What is in the pool's place and is not ours: paths relative to it. Never touched. */
  readonly orphans: readonly string[]
}

/** How far a copy is. */
export interface CopyProgress {
  readonly copiedBytes: number
  readonly totalBytes: number
  /** What happens instead of copying, such as verification. */
  readonly note?: string
}

/** What any call accepts. */
export interface CallOptions {
  readonly signal?: AbortSignal | undefined
  /** Called now and then while data is copied. */
  readonly onProgress?: ((progress: CopyProgress) => void) | undefined
}

/** What `removePool` accepts. */
export interface RemovePoolOptions extends CallOptions {
  /** Forget a pool that has vanished. Changes nothing for a pool that is there. */
  readonly lost?: boolean
}

/** What `reclaim` gave back. */
export interface ReclaimResult {
  readonly removedCount: number
  readonly freedBytes: number
}

/** Keeps pools of one or more kinds. */
export interface StorageDriver {
  /**
   * Makes the pool usable, marks it as Keelson's, and adds any disks specified since its creation.
   * Rejects a location that belongs to another pool. A previously prepared pool that is missing is
   * never recreated: FAILED_PRECONDITION.
   */
  preparePool(pool: PoolConfig, options?: CallOptions): Promise<PoolState>

  /**
   * Undoes `preparePool`, leaving everything foreign. Refuses a pool that holds volumes or
   * snapshots: FAILED_PRECONDITION, reason `in-use`.
   */
  removePool(pool: PoolConfig, options?: RemovePoolOptions): Promise<void>

  /**
   * Reads the pool without persistent changes, and starts no process if the kernel has the data.
   */
  listPool(pool: PoolConfig, options?: CallOptions): Promise<PoolInventory>

  /**
   * Creates, grows, attaches: whatever the volume still lacks. Data is never lost by it. Raises
   * NOT_FOUND when the source snapshot is not there, INVALID_ARGUMENT when it is larger than the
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
   * Keeps the volume's content of one moment between call and return, as a power cut would leave
   * it. Raises NOT_FOUND when there is no such volume, and FAILED_PRECONDITION, reason `in-use`,
   * when only a copy is possible and the volume is being written.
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

  /** Puts the snapshot in the trash. One that is not there counts as removed. */
  removeSnapshot(pool: PoolConfig, uid: string, options?: CallOptions): Promise<void>

  /** Destroys what has been in the trash long enough, and what crashed calls left unfinished. */
  reclaim(pool: PoolConfig, options?: CallOptions): Promise<ReclaimResult>
}

/** The size a volume gets when `sizeBytes` is asked for. */
export function roundVolumeSize(sizeBytes: number): number {
  return alignUp(sizeBytes, VOLUME_ALIGNMENT_BYTES)
}
