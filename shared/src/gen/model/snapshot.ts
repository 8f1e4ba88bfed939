// Made of keelson/v1/snapshot.proto by `make gen`.
import { type Condition, type ObjectMeta } from './common.ts'

/** Lifecycle phase of a snapshot. */
export type SnapshotPhase = 'Pending' | 'Ready' | 'Failed' | 'Deleting'

/** How the data of a snapshot was kept. */
export type SnapshotMethod = 'Reflink' | 'Copy'

/** Stage of a coordinated snapshot. */
export type SnapshotStage = 'Holding' | 'Taking' | 'Releasing' | 'Taken'

/** Desired state of a snapshot. */
export interface SnapshotSpec {
  /** Name of the volume. */
  readonly volume: string
}

/** A snapshot on one node. */
export interface SnapshotReplica {
  /** Node. */
  readonly node: string
  /** Pool on that node. */
  readonly pool: string
  /** Lifecycle phase on that node. */
  readonly phase: SnapshotPhase
  /** How the data was kept; not set until it was taken, and kept when the data is lost. */
  readonly method?: SnapshotMethod
  /** Bytes it takes in the pool, as last reported. */
  readonly allocatedBytes: number
  /** Bytes copied so far while Pending; 0 for reflinks. */
  readonly copiedBytes: number
  /** Problem reported by the node, if any. */
  readonly message: string
  /** Operation that is transferring this copy. The copy cannot be restored while this is set. */
  readonly transferOperation?: string
}

/** A consistency group: snapshots of several replicas or volumes, taken while writes are suspended. */
export interface SnapshotMoment {
  /** UUID. */
  readonly uid: string
  /** Current stage. */
  readonly stage: SnapshotStage
  /** Names of all snapshots in the group. */
  readonly snapshots: readonly string[]
  /** How long each node suspended writes, in milliseconds; 0 while they are still suspended. */
  readonly heldMs: Readonly<Record<string, number>>
  /** Primary nodes whose kernel confirmed that I/O stayed suspended while the snapshots were taken. */
  readonly confirmedNodes?: readonly string[]
  /**
   * Whether the snapshot is known to be identical on all nodes. Otherwise a restore or rollback
   * resyncs all replicas from one of them.
   */
  readonly replicasEqual?: boolean
  /** Node that pauses a VM to suspend writes to its unreplicated volumes, if any. */
  readonly pausedNode?: string
}

/** Observed state. */
export interface SnapshotStatus {
  /** Lifecycle phase of the snapshot. */
  readonly phase: SnapshotPhase
  /** "Ready" and its reason. */
  readonly conditions: readonly Condition[]
  /** Its copies. After a move, a snapshot may have fewer copies than its volume has replicas. */
  readonly replicas: readonly SnapshotReplica[]
  /** Size of the volume when it was taken, in bytes. */
  readonly sizeBytes: number
  /** Consistency group; absent if one node takes the snapshot alone. */
  readonly moment?: SnapshotMoment
  /** Uid of the volume's content it was taken of. */
  readonly contentUid?: string
  /** VM snapshot that it is part of, if any. It is deleted only with that snapshot. */
  readonly vmSnapshot?: string
}

/** A point-in-time snapshot of a volume. */
export interface Snapshot {
  /** Resource metadata. */
  readonly meta: ObjectMeta
  /** Desired state. */
  readonly spec: SnapshotSpec
  /** Observed state. */
  readonly status: SnapshotStatus
}
