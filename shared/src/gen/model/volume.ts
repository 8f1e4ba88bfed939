// Made of keelson/v1/volume.proto by `make gen`.
import { type PlacementRules, type ReplicaRule } from './placement_demand.ts'
import { type ReplicationState, type TieBreakerMode } from './replication.ts'
import { type Condition, type ObjectMeta } from './common.ts'

/** Lifecycle phase of a volume, derived from its replicas. */
export type VolumePhase = 'Pending' | 'Ready' | 'Degraded' | 'Failed' | 'Deleting'

/** Role of a replica. */
export type ReplicaRole = 'Diskful' | 'Diskless' | 'TieBreaker'

/** Lifecycle phase of a replica on its node. */
export type ReplicaPhase = 'Pending' | 'Ready' | 'Failed' | 'Unknown' | 'Deleting'

/** How far a sole copy is from being replicated again. */
export type SoleCopyStage = 'Alone' | 'Ending' | 'Guarded'

/** How a copy of a foreign volume compares with the other copies that were found. */
export type CopyAge = 'Newest' | 'Older' | 'Undecided' | 'Inconsistent'

/** Desired state of a volume. */
export interface VolumeSpec {
  /** Usable size in bytes, a multiple of 4096. */
  readonly sizeBytes: number
  /**
   * Storage class whose rules apply; empty for none. A request that names no class, replica count or
   * nodes gets the class in the setting vm.storage-class.
   */
  readonly storageClass: string
  /** Only pools of this name; empty leaves it to the class. */
  readonly pool: string
  /**
   * Diskful replicas, 1 to 8; 0 in a request takes the class's number. Without a class, it takes
   * 1 if nodes are named, and otherwise up to 3, as the pools and DRBD allow.
   */
  readonly replicas: number
  /** Only these nodes; empty allows all. */
  readonly nodes: readonly string[]
  /** Snapshot the volume starts as a copy of; empty starts with zeros. */
  readonly sourceSnapshot: string
  /** Placement rules; optional. */
  readonly rules?: PlacementRules
  /** Rules for spreading replicas over failure domains, in addition to the class's rule. */
  readonly replicaRules?: readonly ReplicaRule[]
  /** Ignored: volumes have no tiebreakers. */
  readonly tieBreakerMode?: TieBreakerMode
  /** Image to create the volume from; optional. */
  readonly image?: string
  /** Whether deleting the volume is refused. ProtectVolume changes it. */
  readonly deletionProtection?: boolean
  /** Use only encrypted pools, even if the class does not require it. */
  readonly encrypted?: boolean
}

/** A data replica or diskless client of a volume on one node. */
export interface Replica {
  /** Node. */
  readonly node: string
  /** Pool on that node; empty for diskless roles. */
  readonly pool: string
  /** Role of the replica. */
  readonly role: ReplicaRole
  /** Lifecycle phase on its node. */
  readonly phase: ReplicaPhase
  /** Stable path of the block device on the node; empty until it exists. */
  readonly devicePath: string
  /** The kernel's name of the device at present, such as /dev/loop3; changes with reboots. */
  readonly kernelDevice: string
  /** Bytes it takes in the pool, as last reported. */
  readonly allocatedBytes: number
  /** Size it has reached, in bytes. */
  readonly sizeBytes: number
  /** Problem reported by the node, if any. */
  readonly message: string
  /** DRBD node id, unique within the volume; absent for a volume without replication. */
  readonly drbdNodeId?: number
  /** DRBD minor, unique on the node; absent without replication. */
  readonly drbdMinor?: number
  /** TCP port of DRBD, unique on the node; absent without replication. */
  readonly drbdPort?: number
  /** When the node last changed its report of it. */
  readonly reportedAt?: number
  /** DRBD state on the node; absent without replication or before the first report. */
  readonly replication?: ReplicationState
}

/** A replica move. The new replica is synchronized before the old one is removed. */
export interface ReplicaMove {
  /** Source node; empty while snapshots are copied to a replica that lacks them. */
  readonly fromNode: string
  /** Target node; empty if only snapshots move. */
  readonly toNode: string
  /** Name of the operation. */
  readonly operation: string
  /** Whether the volume is unreplicated, and therefore unusable until the move ends. */
  readonly offline?: boolean
}

/** Attachment of a volume to a node. */
export interface Attachment {
  /** Node. */
  readonly node: string
  /** Time of the request. */
  readonly attachedAt: number
  /** Expiry time of a second (dual-primary) attachment for live migration; absent for the first. */
  readonly expiresAt?: number
  /** The attach was forced while the node had no quorum. */
  readonly overridesQuorum?: boolean
}

/** A rollback to a snapshot. */
export interface VolumeRollback {
  /** Name of the snapshot. */
  readonly snapshot: string
  /** Name of the operation. */
  readonly operation: string
  /**
   * UUID of the content being discarded. Once content_uid differs, the new content is being
   * created.
   */
  readonly leavingUid?: string
}

/** A comparison of all replicas, block by block. */
export interface VolumeVerification {
  /** Name of the operation. */
  readonly operation: string
  /** When it began. */
  readonly startedAt: number
  /** Completion time; absent while in progress. */
  readonly finishedAt?: number
  /** Bytes that differ. */
  readonly outOfSyncBytes: number
  /** Nodes that are done. */
  readonly comparedNodes: readonly string[]
}

/** A grant to write without a second disk, which is recorded before the node may use it. */
export interface SoleCopy {
  /** The writer. */
  readonly node: string
  /** When the grant was recorded. */
  readonly grantedAt: number
  /** Whether the node still writes without quorum. */
  readonly stage: SoleCopyStage
  /** The node has no data of its own, so its writes are on whichever replicas it reached. */
  readonly remote?: boolean
}

/** Placement and observed state of a volume. */
export interface VolumeStatus {
  /** Lifecycle phase of the volume. */
  readonly phase: VolumePhase
  /** "Ready" and its reason. */
  readonly conditions: readonly Condition[]
  /** Data replicas and diskless clients, in order of creation. */
  readonly replicas: readonly Replica[]
  /** Size every replica has reached, in bytes; below spec.size_bytes while growing. */
  readonly actualSizeBytes: number
  /** Replica move in progress, if any. */
  readonly move?: ReplicaMove
  /** Nodes to which the volume is attached. Unreplicated volumes need no attachment. */
  readonly attachments?: readonly Attachment[]
  /** Whether the initial sync has finished. Afterwards only up-to-date replicas are resync sources. */
  readonly initialized?: boolean
  /** Uid of its present content; empty for the first. A rollback gives another. */
  readonly contentUid?: string
  /** Rollback in progress, if any. */
  readonly rollback?: VolumeRollback
  /** Latest online verify, if any. */
  readonly verification?: VolumeVerification
  /** Split-brain victim whose changes are being discarded; empty if none. */
  readonly discardingNode?: string
  /** Whether an administrator has paused the volume's resyncs. */
  readonly resyncPaused?: boolean
  /** Resync priority; higher values go first. */
  readonly resyncPriority?: number
  /** File system it was given; empty for none. */
  readonly filesystem?: string
  /** Nodes with a queued resync. */
  readonly resyncWaitingNodes?: readonly string[]
  /**
   * Nodes that may have written to fewer than two disks. Other replicas count as current only once
   * DRBD has compared them with these.
   */
  readonly soleCopies?: readonly SoleCopy[]
  /** Nodes whose replica has left, and keeps its data until the others are proven current. */
  readonly retiredNodes?: readonly string[]
}

/** A block device with one or more replicas. */
export interface Volume {
  /** Resource metadata. */
  readonly meta: ObjectMeta
  /** Desired state. */
  readonly spec: VolumeSpec
  /** Placement and observed state. */
  readonly status: VolumeStatus
}

/** One node's copy of a foreign volume. */
export interface ForeignCopy {
  /** Name of the node. */
  readonly node: string
  /** Name of the pool. */
  readonly pool: string
  /** Size of the data in bytes. */
  readonly sizeBytes: number
  /** Bytes that it takes in the pool. */
  readonly allocatedBytes: number
  /** How it compares with the other copies. */
  readonly age: CopyAge
  /** DRBD's current UUID; empty for an unreplicated volume. */
  readonly generation: string
  /** Number of its snapshots in the pool. */
  readonly snapshots: number
  /** What has its device open; empty for nothing. */
  readonly holder: string
}

/** Volume data in the pools that no record describes. */
export interface ForeignVolume {
  /** UUID under which the data is stored. */
  readonly uid: string
  /** Name under which the data is stored. A tenant's volume is called TENANT--NAME. */
  readonly name: string
  /** The best copy is first. */
  readonly copies: readonly ForeignCopy[]
  /** Why copies are undecided; empty if none is. */
  readonly doubt: string
  /** The volume that was adopted from it; empty for none. */
  readonly adoptedAs: string
  /** The volume that a restore has left without this data; empty for none. */
  readonly formerVolume: string
}
