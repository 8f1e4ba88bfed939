/**
 * The ReplicationDriver interface between the volume reconciler and DRBD. It is level-triggered:
 * each call names the desired state, is idempotent and resumes after a crash. State comes from
 * kernel events, so reading it is free. The caller serializes the calls for one resource; calls for
 * different resources may overlap.
 */
import type { DesiredReplication, ReplicationState } from '@keelson/shared/model'

/** The desired state of one replicated device on this node. */
export interface ResourceConfig {
  /** Uid of the volume. */
  readonly uid: string
  /** Name of the volume, which is the name of the resource. */
  readonly name: string
  /** This node's name. */
  readonly node: string
  readonly nodeId: number
  readonly minor: number
  readonly port: number
  /** Usable size in bytes; the same on every node, regardless of pool rounding. */
  readonly sizeBytes: number
  /** The backing device; undefined for a diskless replica. */
  readonly disk: string | undefined
  /** Size of a disk that was never written, which needs no check before metadata is created. */
  readonly blankBytes?: number | undefined
  /** Size of the snapshot that the disk was restored from, if any. */
  readonly snapshotBytes?: number | undefined
  /** The disk is thin, so a resync discards zeros instead of writing them. Default false. */
  readonly discardsZeros?: boolean
  /** The replica is recorded as previously used, so its metadata must exist. Default false. */
  readonly provisioned?: boolean
  readonly replication: DesiredReplication
}

/** The part of a desired state that says with whom a resource replicates. */
export type ResourceMembership = Pick<ResourceConfig, 'uid' | 'name' | 'port' | 'replication'>

/** The observed state of one replicated device on this node. */
export interface ResourceState extends ReplicationState {
  readonly uid: string
  readonly name: string
  readonly minor: number
  readonly sizeBytes: number
  /** Such as `/dev/drbd1000`. */
  readonly kernelDevice: string
  /** The path consumers use; stays the same over restarts and reboots. */
  readonly devicePath: string
  /** Hash of the last applied configuration. A different desired hash causes a reconfiguration. */
  readonly configHash: string
  /** `verifyToken` of the last online verify that started here; empty for none. */
  readonly verifyToken: string
  /** The initial sync is not confirmed yet, even if the disk is UpToDate. */
  readonly needsHandshake?: boolean
  /** The node has not written to a complete disk of its own since it last depended on a resync. */
  readonly lacksOwnData?: boolean
  /** The disks per write that the kernel was last given. Absent for none, or while unknown. */
  readonly copies?: number
  /** The agent may have promoted the resource for a step of its own. No one else may use it. */
  readonly isPreparing?: boolean
}

/** The features of the installed DRBD module and tools. */
export interface ReplicationCapabilities {
  /** Such as `8.4.11`. */
  readonly moduleVersion: string
  /** Such as `9.22.0`. */
  readonly toolsVersion: string
  /** Maximum number of diskful replicas; 2 for the in-tree module. */
  readonly maximumReplicas: number
  /** Whether diskless replicas (clients, tiebreakers) and quorum are supported. */
  readonly quorum: boolean
  /** Messages for the administrator about this node's limitations and their causes. */
  readonly limits: readonly string[]
}

export interface ResourceCallOptions {
  readonly signal?: AbortSignal | undefined
}

/** Manages the DRBD resources of one node. */
export interface ReplicationDriver {
  readonly abilities: ReplicationCapabilities

  /** Bytes a backing device needs so that `sizeBytes` are left for data. */
  backingBytes(sizeBytes: number): number

  /**
   * Resources by volume UID; undefined until the kernel has reported its full state. Includes
   * resources that are down (retired, or not brought up since boot), with the disk `Unconfigured`
   * and no peers.
   */
  list(): ReadonlyMap<string, ResourceState> | undefined

  /** Reads one resource directly from the kernel. `list` may lag behind it. */
  read(uid: string): Promise<ResourceState | undefined>

  /**
   * What `ensureResource` would do, in words that follow the resource's name, such as "it is not
   * connected to n2"; undefined when there is nothing to do. Pure: compares with `list()`.
   */
  pendingChange(config: ResourceConfig): string | undefined

  /**
   * Whether the kernel had these peers, addresses and `copies` before `list()` got its state, and
   * enforces them; or whether the resource is down. Pure, and false while `list()` is undefined.
   */
  isConfigured(desired: ResourceMembership): boolean

  /**
   * Reconciles metadata, configuration, connections, initial sync, role and size as far as
   * currently possible. Steps that depend on another node wait for a later call; `pendingChange`
   * reports them once they can run. Throws DATA_LOSS if a previously used replica has lost its
   * metadata, FAILED_PRECONDITION if the installed module does not support the configuration, and
   * `in-use` if the device must be demoted while open.
   */
  ensureResource(config: ResourceConfig, options?: ResourceCallOptions): Promise<void>

  /**
   * Makes the resource Secondary and changes nothing else, so it works without a backing device.
   * Throws FAILED_PRECONDITION, reason `in-use`, while the device is open.
   */
  demoteResource(uid: string, options?: ResourceCallOptions): Promise<void>

  /**
   * Takes the resource down and forgets it; a missing one counts as removed. The backing device is
   * unchanged. Throws FAILED_PRECONDITION, reason `in-use`, while the device is open.
   */
  removeResource(uid: string, options?: ResourceCallOptions): Promise<void>

  /**
   * Suspends writes to several resources, and resumes them automatically after `leaseMs`.
   * Resolves when the kernel confirms that I/O is suspended and every earlier write is on every
   * replica. Raises FAILED_PRECONDITION if a replica is disconnected or resyncing.
   */
  suspend(uids: readonly string[], leaseMs: number): Promise<SuspendLease>

  /** Stops following the kernel; resources stay as they are. */
  stop(): Promise<void>
}

/** A time-limited suspension of writes. */
export interface SuspendLease {
  /** Resumes writes. Returns false if the lease had expired or I/O had already been resumed. */
  resume(): Promise<boolean>
}
