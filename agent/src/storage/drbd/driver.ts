/**
 * The one seam between the reconciler and replication. Like the storage driver it is
 * level-triggered: a call names the state that is wanted, may be repeated at will, and continues
 * what a crash interrupted. The kernel is the truth; what is known of it is kept up to date by its
 * own events, so that asking costs nothing.
 *
 * The caller serialises the calls for one resource; calls for different ones may overlap.
 */
import type { DesiredReplication, ReplicationState } from '@keelson/shared/model'

/** One replicated device as it is wanted on this host. */
export interface ResourceConfig {
  /** Uid of the volume. */
  readonly uid: string
  /** Name of the volume, which is the name of the resource. */
  readonly name: string
  /** Name of this host. */
  readonly node: string
  readonly nodeId: number
  readonly minor: number
  readonly port: number
  /** What consumers see, in bytes; the same on every host whatever its pool rounds to. */
  readonly sizeBytes: number
  /** The backing device; undefined for a replica without data. */
  readonly disk: string | undefined
  /** Size of a disk that nobody has written to: it needs no look before metadata is made. */
  readonly blankBytes?: number | undefined
  /** Size of the snapshot that its disk began as; undefined for none. */
  readonly snapshotBytes?: number | undefined
  /** Its disk takes no space for zeros: they are discarded there, not copied. Default false. */
  readonly discardsZeros?: boolean
  /** It was in use before, somebody remembers: its metadata must be there. Default false. */
  readonly provisioned?: boolean
  readonly replication: DesiredReplication
}

/** One replicated device as it is on this host. */
export interface ResourceState extends ReplicationState {
  readonly uid: string
  readonly name: string
  readonly minor: number
  readonly sizeBytes: number
  /** Such as `/dev/drbd1000`. */
  readonly kernelDevice: string
  /** The path consumers use; stays the same over restarts and reboots. */
  readonly devicePath: string
  /** What its configuration was when it was last brought in line; another one is to be applied. */
  readonly configHash: string
  /** `verifyToken` of the last comparison that began here; empty for none. */
  readonly verifyToken: string
  /** The initial sync is not confirmed yet, even if the disk is UpToDate. */
  readonly needsHandshake?: boolean
}

/** What replication on this host can do, read from the installed module and tools. */
export interface ReplicationAbilities {
  /** Such as `8.4.11`. */
  readonly moduleVersion: string
  /** Such as `9.22.0`. */
  readonly toolsVersion: string
  /** Data on at most so many hosts; 2 for the in-tree module. */
  readonly maximumReplicas: number
  /** Whether replicas without data (clients, tie-breakers) and quorum exist. */
  readonly quorum: boolean
  /** Sentences for the operator: what is limited on this host, and why. */
  readonly limits: readonly string[]
}

/** What any call accepts. */
export interface ResourceCallOptions {
  readonly signal?: AbortSignal | undefined
}

/** Keeps replicated devices. */
export interface ReplicationDriver {
  readonly abilities: ReplicationAbilities

  /** Bytes a backing device needs so that `sizeBytes` are left for data. */
  backingBytes(sizeBytes: number): number

  /**
   * What is there, by uid of the volume; undefined while the kernel has not told everything. What
   * is down is there too, with the disk `Unconfigured` and no peers: parked, or not yet brought up
   * since the host started.
   */
  list(): ReadonlyMap<string, ResourceState> | undefined

  /** One resource as the kernel says at this moment, which `list` may lag behind. */
  read(uid: string): Promise<ResourceState | undefined>

  /**
   * What `ensureResource` would do, in words that follow the resource's name, such as "it is not
   * connected to n2"; undefined when there is nothing to do. Pure: compares with `list()`.
   */
  lacks(config: ResourceConfig): string | undefined

  /**
   * Metadata, configuration, connections, first sync, role, size: whatever the resource still lacks
   * and can get now. What depends on another host is left for a later call; `lacks` says so again
   * when it can be done. Raises DATA_LOSS when it was in use before and its metadata is gone,
   * FAILED_PRECONDITION when the installed module cannot do what is wanted, `in-use` when it must
   * leave the primary role while somebody has it open.
   */
  ensureResource(config: ResourceConfig, options?: ResourceCallOptions): Promise<void>

  /**
   * Takes the resource down and forgets it; one that is not there counts as removed. The backing
   * device is left as it is. FAILED_PRECONDITION, reason `in-use`, while somebody has it open.
   */
  removeResource(uid: string, options?: ResourceCallOptions): Promise<void>

  /**
   * Holds back writes of several resources for at most `leaseMs`, then lets them go on by itself.
   * Resolves when the kernel confirms that I/O is suspended and every earlier write is on every
   * replica. Raises FAILED_PRECONDITION if a replica is disconnected or resyncing.
   */
  suspend(uids: readonly string[], leaseMs: number): Promise<SuspendLease>

  /** Stops following the kernel; resources stay as they are. */
  stop(): Promise<void>
}

/** Writes are held back. */
export interface SuspendLease {
  /** Lets writes go on; false when the lease had run out, or I/O was resumed meanwhile. */
  resume(): Promise<boolean>
}
