// Made of keelson/v1/snapshot.proto by `make gen`.
import { type Condition, type ObjectMeta } from './common.ts'

/** Life of a snapshot. */
export type SnapshotPhase = 'Pending' | 'Ready' | 'Failed' | 'Deleting'

/** How the data of a snapshot was kept. */
export type SnapshotMethod = 'Reflink' | 'Copy'

/** Where the taking of a moment stands. */
export type SnapshotStage = 'Holding' | 'Taking' | 'Releasing' | 'Taken'

/** What is wanted of a snapshot. */
export interface SnapshotSpec {
  /** Name of the volume. */
  readonly volume: string
}

/** A snapshot on one host. */
export interface SnapshotReplica {
  /** Host. */
  readonly node: string
  /** Pool on that host. */
  readonly pool: string
  /** Life on that host. */
  readonly phase: SnapshotPhase
  /** How the data was kept; not set until it was taken, and kept when the data is lost. */
  readonly method?: SnapshotMethod
  /** Bytes it takes in the pool, as last reported. */
  readonly allocatedBytes: number
  /** Bytes copied so far while Pending; 0 for reflinks. */
  readonly copiedBytes: number
  /** What the host says, when it is not well. */
  readonly message: string
  /** Operation that is transferring this copy. The copy cannot be restored while this is set. */
  readonly transferOperation?: string
}

/** One moment, the same for several replicas and volumes: writes are held back while it is taken. */
export interface SnapshotMoment {
  /** UUID. */
  readonly uid: string
  /** Where it stands. */
  readonly stage: SnapshotStage
  /** Names of all snapshots of the moment. */
  readonly snapshots: readonly string[]
  /** Hosts that hold writes back, by name, with how long they did in milliseconds; 0 while they do. */
  readonly heldMs: Readonly<Record<string, number>>
  /** Primary nodes whose kernel confirmed that I/O stayed suspended while the snapshots were taken. */
  readonly confirmedNodes?: readonly string[]
  /**
   * Whether the snapshot is known to be identical on all nodes. Otherwise a restore or rollback
   * resyncs all replicas from one of them.
   */
  readonly replicasEqual?: boolean
}

/** What was made. */
export interface SnapshotStatus {
  /** Life of the snapshot. */
  readonly phase: SnapshotPhase
  /** "Ready" and its reason. */
  readonly conditions: readonly Condition[]
  /** Its copies. After a move, a snapshot may have fewer copies than its volume has replicas. */
  readonly replicas: readonly SnapshotReplica[]
  /** Size of the volume when it was taken, in bytes. */
  readonly sizeBytes: number
  /** The moment it shares with others; absent where one host takes it by itself. */
  readonly moment?: SnapshotMoment
  /** Uid of the volume's content it was taken of. */
  readonly contentUid?: string
}

/** A point in time of a volume. */
export interface Snapshot {
  /** Identity. */
  readonly meta: ObjectMeta
  /** What is wanted. */
  readonly spec: SnapshotSpec
  /** What was made. */
  readonly status: SnapshotStatus
}
