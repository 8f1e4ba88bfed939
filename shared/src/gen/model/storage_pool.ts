// Made of keelson/v1/storage_pool.proto by `make gen`.
import { type Condition, type ObjectMeta } from './common.ts'

/** How a pool stores its volumes. */
export type StoragePoolKind = 'LVM' | 'LVM_THIN' | 'ZFS' | 'ZFS_THIN' | 'FILE' | 'FILE_THIN'

/** Lifecycle phase of a pool. */
export type StoragePoolPhase = 'Pending' | 'Ready' | 'Failed' | 'Deleting'

/** A Tang server. */
export interface TangServer {
  /** Its URL, such as "http://tang.example.com". */
  readonly url: string
  /** SHA-256 thumbprint of its signing key, as printed by tang-show-keys. */
  readonly thumbprint: string
}

/** How a node unlocks an encrypted pool. Set exactly one field. */
export interface PoolEncryption {
  /** Seal the key to the node's TPM 2.0. */
  readonly tpm: boolean
  /** Seal the key to up to three Tang servers, any one of which can unlock the pool. */
  readonly tang: readonly TangServer[]
}

/** Desired state of a pool. */
export interface StoragePoolSpec {
  /** Node that has the pool. */
  readonly node: string
  /** How it stores volumes. */
  readonly kind: StoragePoolKind
  /**
   * Where it lives on the node: an absolute directory for FILE and FILE_THIN, "group" for LVM,
   * "group/pool" for LVM_THIN, "pool" or "pool/dataset" for ZFS and ZFS_THIN. Empty with disks: a
   * name is made of the pool's.
   */
  readonly path: string
  /**
   * Overcommit limit of a thin pool in percent (200 = twice its size). 0 means 100, with which every
   * volume can be written in full. Always 100 for thick pools. SetStoragePoolOvercommit changes it.
   */
  readonly overcommitPercent: number
  /** Disks to create the pool on, such as "/dev/nvme1n1"; empty adopts the existing storage at path. */
  readonly disks?: readonly string[]
  /**
   * Whether the disks may be wiped. Disks in use are still rejected, and disks added later are
   * never wiped.
   */
  readonly wipe?: boolean
  /** Whether the pool is closed to new replicas. */
  readonly cordoned?: boolean
  /** Encrypts the disks with LUKS2; absent for a plain pool. Requires disks, and cannot be changed. */
  readonly encryption?: PoolEncryption
}

/** Free space of a pool at one time. */
export interface SpaceSample {
  /** Sample time. */
  readonly time: number
  /** Bytes free then. */
  readonly freeBytes: number
}

/** Observed state of a pool. */
export interface StoragePoolStatus {
  /** Lifecycle phase of the pool. */
  readonly phase: StoragePoolPhase
  /**
   * "Ready", and "Sound" for disk health. A pool that is not Sound takes no new replicas.
   * While an encrypted pool is locked, "Ready" has the reason "PoolLocked".
   */
  readonly conditions: readonly Condition[]
  /** Bytes the pool has in total; 0 until the node reported it. */
  readonly totalBytes: number
  /** Bytes free, as last reported; reported again when it moves by 1 % of total_bytes. */
  readonly freeBytes: number
  /** The sizes of all replicas in the pool plus what its snapshots reserve, in bytes. */
  readonly promisedBytes: number
  /** Replicas placed here. */
  readonly replicaCount: number
  /** Whether snapshots are reflinks (instant, sharing space) rather than copies. */
  readonly reflink: boolean
  /** Files found in the pool's directory that are not Keelson's; never touched. */
  readonly foreignFiles: readonly string[]
  /** Size of the pool's metadata area in bytes; 0 if it has none. */
  readonly metadataTotalBytes?: number
  /** Free metadata space in bytes. */
  readonly metadataFreeBytes?: number
  /**
   * Why nothing new is placed here, and the command that opens the pool again; empty for one that is
   * not cordoned.
   */
  readonly closed?: string
  /**
   * Whether newly allocated space may contain old data. Replicas in such a pool need a full initial
   * sync.
   */
  readonly unzeroed?: boolean
  /**
   * Free space samples from 30 to 60 minutes ago, oldest first, for estimating how fast a thin pool
   * fills.
   */
  readonly earlierSpace?: readonly SpaceSample[]
  /** Maximum size of a new replica, in bytes. */
  readonly availableBytes?: number
  /** When the recovery key of an encrypted pool was shown; absent until then. */
  readonly recoveryKeyShownAt?: number
  /** Used endurance of its most worn disk, in percent; absent if no disk has reported it. */
  readonly wearPercent?: number
  /** Set while the pool's node is offline. The other fields then hold its last report. */
  readonly nodeOffline?: boolean
  /**
   * Whether an administrator has asked for the overcommit limit. Pools of releases up to 0.5.0 got
   * 200 without asking.
   */
  readonly overcommitChosen?: boolean
  /** Logical sector size of the pool's volumes in bytes; absent until the node has reported it. */
  readonly sectorBytes?: number
}

/** A storage pool on one node. Names are unique per node; a volume can select all pools of one name. */
export interface StoragePool {
  /** Identity; labels take part in the pool selectors of classes. */
  readonly meta: ObjectMeta
  /** Desired state. */
  readonly spec: StoragePoolSpec
  /** Observed state. */
  readonly status: StoragePoolStatus
}

/** Planned action for one disk of a new pool. */
export interface DiskPlan {
  /** The disk as named in the request. */
  readonly disk: string
  /** What it is, such as "Samsung PM9A3, 3.5 TiB, serial S64…". */
  readonly description: string
  /** Size in bytes. */
  readonly sizeBytes: number
  /** What will be done, such as "becomes a physical volume of keelson-fast". */
  readonly action: string
  /** Why it cannot be used; empty if it can. */
  readonly problem: string
}
