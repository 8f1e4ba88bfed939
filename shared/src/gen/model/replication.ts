// Made of keelson/v1/replication.proto by `make gen`.

/** DRBD protocol, which defines when a write completes. */
export type ReplicationProtocol = 'A' | 'B' | 'C'

/** Whether writes require quorum. */
export type QuorumMode = 'Auto' | 'Majority' | 'Off'

/** What happens to writes without quorum. */
export type NoQuorumPolicy = 'SuspendIO' | 'IOError'

/** Accepted from older clients and manifests, and ignored: volumes have no tiebreakers. */
export type TieBreakerMode = 'Auto' | 'Never'

/** State of a resync. */
export type ResyncState = 'Running' | 'Waiting' | 'Paused'

/** Progress of encryption in transit. */
export type TransitEncryptionPhase = 'Disabled' | 'Enabling' | 'Enabled' | 'Disabling' | 'Removing'

/** How the volumes of a class are replicated. */
export interface ReplicationPolicy {
  /** Whether single-replica volumes also use DRBD, so that they can move online and gain replicas. */
  readonly always?: boolean
  /** DRBD protocol, which defines when a write completes. */
  readonly protocol?: ReplicationProtocol
  /** Whether writes require quorum. */
  readonly quorum?: QuorumMode
  /** What happens to writes without quorum. */
  readonly onNoQuorum?: NoQuorumPolicy
  /** Options of DRBD by section and name, such as "net.ping-int"; checked by the nodes' own tools. */
  readonly options?: Readonly<Record<string, string>>
  /** Ignored: volumes have no tiebreakers. */
  readonly tieBreakerMode?: TieBreakerMode
}

/** DRBD state of a peer, as seen from one node. */
export interface PeerState {
  /** The other node. */
  readonly node: string
  /** State of the connection, such as "Connected". */
  readonly connection: string
  /** "Primary", "Secondary" or "Unknown". */
  readonly role: string
  /** State of its disk, such as "UpToDate". */
  readonly disk: string
  /**
   * Replication state: "Established", "SyncSource", "SyncTarget", "PausedSyncS", "VerifyS", "Off",
   * and others.
   */
  readonly replication: string
  /** Bytes that differ, as far as is known. */
  readonly outOfSyncBytes: number
}

/** DRBD state of a volume on one node. */
export interface ReplicationState {
  /** "Primary" or "Secondary". */
  readonly role: string
  /** State of the local disk: "UpToDate", "Inconsistent", "Outdated", "Diskless", and others. */
  readonly disk: string
  /** Why I/O is suspended: "user", "quorum", "no-data", "fencing"; empty if it is not. */
  readonly suspended: readonly string[]
  /** Whether the node has quorum; absent if its DRBD lacks quorum support. */
  readonly quorum?: boolean
  /** DRBD peers. */
  readonly peers: readonly PeerState[]
}

/** DRBD capabilities of a node. */
export interface NodeReplication {
  /** IP address for replication. */
  readonly address: string
  /** Version of the kernel module, such as "8.4.11". */
  readonly moduleVersion: string
  /** Version of the tools, such as "9.22.0". */
  readonly toolsVersion: string
  /** Maximum number of diskful replicas per volume. */
  readonly maximumReplicas: number
  /** Whether quorum and diskless clients are supported. */
  readonly quorum: boolean
  /** What is limited on this node, and why. */
  readonly limits: readonly string[]
}

/** Settings for automatic replica replacement and resyncs. */
export interface ReplicationSettings {
  /** Whether lost replicas are replaced. */
  readonly heal: boolean
  /** How long a node must be offline before its replicas are replaced, in milliseconds. */
  readonly healAfterMs: number
  /** Replacement pauses while more than this percentage of nodes is offline. */
  readonly healMaximumOfflinePercent: number
  /** Maximum concurrent resyncs per node; 0 means 2. */
  readonly resyncsPerNode: number
  /** Whether all resyncs are paused. */
  readonly resyncPaused: boolean
  /** Whether pools on failing disks are evacuated automatically. */
  readonly evacuateFailingDisks: boolean
}

/** A running or queued resync. */
export interface Resync {
  /** Volume. */
  readonly volume: string
  /** Resync target. */
  readonly toNode: string
  /** Resync source. */
  readonly fromNode: string
  /** State of the resync. */
  readonly state: ResyncState
  /** Bytes still to copy. */
  readonly remainingBytes: number
  /** Bytes a second, over the last minute; 0 if not known. */
  readonly rateBytes: number
  /** When it will be done at this rate; absent if not known. */
  readonly expectedAt?: number
  /** Priority; higher values go first. Defaults to 0. */
  readonly priority: number
}

/** A node's WireGuard tunnel, as it last reported. */
export interface NodeTransitEncryption {
  /** Name of the node. */
  readonly node: string
  /** Its replication address. */
  readonly address: string
  /** Its public key in base64; empty until it has one, and for a simulated node. */
  readonly publicKey: string
  /** Whether it sends DRBD and overlay traffic only through WireGuard. */
  readonly encrypted: boolean
  /** Why its tunnel does not work; empty if it does. */
  readonly problem: string
}

/** Encryption of DRBD and overlay traffic with WireGuard. */
export interface TransitEncryption {
  /** Phase of the cluster. */
  readonly phase: TransitEncryptionPhase
  /** Nodes in order of name; empty while encryption is disabled. */
  readonly nodes: readonly NodeTransitEncryption[]
}
