// Made of keelson/v1/volume.proto by `make gen`.
import { type PlacementRules, type ReplicaRule } from './placement_demand.ts'
import { type ReplicationState, type TieBreakerMode } from './replication.ts'
import { type Condition, type ObjectMeta } from './common.ts'

/** Life of a volume, derived from its replicas. */
export type VolumePhase = 'Pending' | 'Ready' | 'Degraded' | 'Failed' | 'Deleting'

/** What a replica is for. */
export type ReplicaRole = 'Diskful' | 'Diskless' | 'TieBreaker'

/** Life of a replica on its host. */
export type ReplicaPhase = 'Pending' | 'Ready' | 'Failed' | 'Unknown' | 'Deleting'

/** What is wanted of a volume. */
export interface VolumeSpec {
  /** Usable size in bytes, a multiple of 4096. */
  readonly sizeBytes: number
  /** Storage class whose rules apply; empty for none. */
  readonly storageClass: string
  /** Only pools of this name; empty leaves it to the class. */
  readonly pool: string
  /** Diskful replicas, 1 to 8; 0 in a request takes the class's number, or 1 without a class. */
  readonly replicas: number
  /** Only these hosts; empty allows all. */
  readonly nodes: readonly string[]
  /** Snapshot the volume starts as a copy of; empty starts with zeros. */
  readonly sourceSnapshot: string
  /** Where it may live, and beside what; absent binds it to nothing. */
  readonly rules?: PlacementRules
  /** How its replicas stand to failure domains, besides the rule of the class. */
  readonly replicaRules?: readonly ReplicaRule[]
  /** Whether it gets a tie-breaker. */
  readonly tieBreakerMode?: TieBreakerMode
  /** Image that it begins with; absent for none. */
  readonly image?: string
}

/** One copy (or witness) of a volume on one host. */
export interface Replica {
  /** Host. */
  readonly node: string
  /** Pool on that host; empty for diskless roles. */
  readonly pool: string
  /** What it is for. */
  readonly role: ReplicaRole
  /** Life on its host. */
  readonly phase: ReplicaPhase
  /** Stable path of the block device on the host; empty until it exists. */
  readonly devicePath: string
  /** The kernel's name of the device at present, such as /dev/loop3; changes with reboots. */
  readonly kernelDevice: string
  /** Bytes it takes in the pool, as last reported. */
  readonly allocatedBytes: number
  /** Size it has reached, in bytes. */
  readonly sizeBytes: number
  /** What the host says, when it is not well. */
  readonly message: string
  /** DRBD node id, unique within the volume; absent for a volume without replication. */
  readonly drbdNodeId?: number
  /** DRBD minor, unique on the host; absent without replication. */
  readonly drbdMinor?: number
  /** TCP port of DRBD, unique on the host; absent without replication. */
  readonly drbdPort?: number
  /** When the host last changed its report of it. */
  readonly reportedAt?: number
  /** How the host sees its replicated device; absent without replication or before the first report. */
  readonly replication?: ReplicationState
}

/** A replica on its way: it is added and made equal in the new place before it leaves the old one. */
export interface ReplicaMove {
  /** Host it leaves. */
  readonly fromNode: string
  /** Node it goes to; empty if only snapshots leave from_node. */
  readonly toNode: string
  /** Name of the operation. */
  readonly operation: string
  /** Whether the volume is unreplicated, and therefore unusable until the move ends. */
  readonly offline?: boolean
}

/** Leave to use a volume on a host. */
export interface Attachment {
  /** Host. */
  readonly node: string
  /** When it was given. */
  readonly attachedAt: number
  /** When it ends by itself; absent for the first. The second one is for moving a running machine. */
  readonly expiresAt?: number
  /** The attach was forced while the node had no quorum. */
  readonly overridesQuorum?: boolean
}

/** A volume on its way back to a snapshot. */
export interface VolumeRollback {
  /** Name of the snapshot. */
  readonly snapshot: string
  /** Name of the operation. */
  readonly operation: string
  /** UUID of the content that goes; once the volume has another one, that is being made. */
  readonly leavingUid?: string
}

/** A comparison of all replicas, block by block. */
export interface VolumeVerification {
  /** Name of the operation. */
  readonly operation: string
  /** When it began. */
  readonly startedAt: number
  /** When it ended; absent while it goes on. */
  readonly finishedAt?: number
  /** Bytes that differ. */
  readonly outOfSyncBytes: number
  /** Hosts that are done. */
  readonly comparedNodes: readonly string[]
}

/** Where a volume is and how it fares. */
export interface VolumeStatus {
  /** Life of the volume. */
  readonly phase: VolumePhase
  /** "Ready" and its reason. */
  readonly conditions: readonly Condition[]
  /** Copies and witnesses, in order of creation. */
  readonly replicas: readonly Replica[]
  /** Size every replica has reached, in bytes; below spec.size_bytes while growing. */
  readonly actualSizeBytes: number
  /** The replica on its way to another host; absent unless one is. */
  readonly move?: ReplicaMove
  /** Hosts on which the volume may be used. Without replication it may be used where it is. */
  readonly attachments?: readonly Attachment[]
  /** Whether its replicas were equal once: from then on data is only copied from equal ones. */
  readonly initialized?: boolean
  /** Uid of its present content; empty for the first. A rollback gives another. */
  readonly contentUid?: string
  /** The return to a snapshot; absent unless one is under way. */
  readonly rollback?: VolumeRollback
  /** The last comparison of all replicas; absent if there was none. */
  readonly verification?: VolumeVerification
  /** Host whose changes are being given up after the replicas went apart; empty if none. */
  readonly discardingNode?: string
  /** Whether its copies are held by an operator. */
  readonly resyncPaused?: boolean
  /** Place of its copies in the queue, larger ones first. */
  readonly resyncPriority?: number
  /** File system it was given; empty for none. */
  readonly filesystem?: string
  /** Hosts whose copies wait for their turn. */
  readonly resyncWaitingNodes?: readonly string[]
}

/** A block device with one or more copies of its data. */
export interface Volume {
  /** Identity. */
  readonly meta: ObjectMeta
  /** What is wanted. */
  readonly spec: VolumeSpec
  /** Where it is and how it fares. */
  readonly status: VolumeStatus
}
