// Made of keelson/agent/v1/agent.proto by `make gen`.
import type * as words from '../../model/words.ts'
import { type ImportChunk } from './vm_import.ts'
import { type NoQuorumPolicy, type NodeReplication, type ReplicationProtocol, type ReplicationState } from './replication.ts'
import { type NodeHypervisor } from './node.ts'
import { type HardwareReadings } from './hardware.ts'
import { type PoolEncryption, type StoragePoolKind } from './storage_pool.ts'
import { type ReplicaRole } from './volume.ts'
import { type SnapshotMethod } from './snapshot.ts'

/** What an ArchiveWrite does. */
export type ArchiveAction = 'Append' | 'Stage' | 'Replace' | 'Delete'

/** Whether an item should be there. Absence from a document means nothing: only ABSENT removes. */
export type Intent = 'Present' | 'Absent'

/** What can be done to a disk. */
export type DiskTaskType = 'Locate' | 'Wipe'

/** How the replicas of a new volume become equal. */
export type FirstSync = 'Skip' | 'Full'

/** How an item fares on the host. */
export type ItemPhase = 'Pending' | 'Ready' | 'Failed' | 'Absent'

/** A chunk for a volume of the node. */
export interface ImportWrite {
  /** Identifies the write in its result. */
  readonly id: string
  /** UID of the volume. */
  readonly volumeUid: string
  /** The range and its data. */
  readonly chunk: ImportChunk
  /** Instead of a chunk: a range to hash, without extents. */
  readonly hashedRange?: ImportChunk
  /** The client's session. The node declines any but the one in its desired state. */
  readonly session?: string
}

/** The result of a write. */
export interface ImportWriteResult {
  /** From the write. */
  readonly id: string
  /** Whether the chunk is durable and verified. */
  readonly written: boolean
  /** Why the write failed; empty if it succeeded, or if the volume is not writable yet. */
  readonly error: string
  /** For a range to hash: the SHA-256 of each MiB, in hexadecimal. */
  readonly hashes?: readonly string[]
}

/** A request or answer, as shared/src/restic/relayed-files.ts defines them. */
export interface StateFileMessage {
  /** An answer has the ID of its request. */
  readonly id: string
  /** The operation or its result. */
  readonly json: string
  /** A chunk of an encrypted file. */
  readonly data: Uint8Array
}

/** The CAs of a node, by fingerprint. */
export interface NodeTrust {
  /** The CA that signed the node's certificate. */
  readonly issuer: string
  /** The CAs that the node trusts, oldest first. */
  readonly trusted: readonly string[]
}

/** The CAs that a node should have. An agent that has others renews its certificate. */
export interface TrustNotice {
  /** What a renewal would give the node. */
  readonly wanted: NodeTrust
  /** Whether to call ReportTrust even if no renewal is needed. */
  readonly wantsReport: boolean
}

/** A change of the node's archive of the commit log. The agent makes them in order. */
export interface ArchiveWrite {
  /** Comes back with the answer. */
  readonly id: number
  /** What to do. */
  readonly action: ArchiveAction
  /** Whole frames, as docs/reference/archive-format.md defines them. */
  readonly frames: Uint8Array
  /** For Stage and Replace, where the frames go in the next log. 0 begins that anew. */
  readonly offsetBytes: number
}

/** The outcome of an ArchiveWrite. */
export interface ArchiveAnswer {
  /** Of the write. */
  readonly id: number
  /** Why it failed; empty if it is durable. */
  readonly refusal: string
}

/** The log that a node has. */
export interface ArchiveFile {
  /** Store revision at its end. */
  readonly revision: number
  /** Size of the checkpoint with which it begins. */
  readonly checkpointBytes: number
  /** Its whole size. */
  readonly sizeBytes: number
}

/** The coordinators of the cluster. */
export interface CoordinatorAddresses {
  /** "host:port" of each. */
  readonly addresses: readonly string[]
}

/** How a node reaches the SSH port of one of its VMs. */
export interface SshTarget {
  /** UID of the network. */
  readonly networkUid: string
  /** Tunnel key of the network. */
  readonly networkKey: number
  /** MTU of the network. */
  readonly mtuBytes: number
  /** IP address of the VM. */
  readonly address: string
  /** MAC address of the VM. */
  readonly macAddress: string
  /** Unallocated address in the VM's subnet to connect from. */
  readonly sourceAddress: string
  /**
   * For a KubeVirt guest on the pod network, a volume that only it writes to. The agent finds the
   * guest's pod by that volume, and the other fields are empty.
   */
  readonly guestVolume?: string
}

/**
 * Something for the serial console of a machine. The first of an id opens it, and ends whoever had it
 * open before.
 */
export interface ConsoleInput {
  /** Of this opening; later ones of the session have larger ids. */
  readonly id: number
  /** UUID of the machine. */
  readonly machineUid: string
  /** What is typed. */
  readonly data: Uint8Array
  /** Whether it is closed now. */
  readonly closes: boolean
  /** Whether this is the VM's VNC display instead of its serial console. */
  readonly display?: boolean
  /**
   * Display output that the client has read since the last such message. The agent stops reading
   * from the VM while too much is unacknowledged.
   */
  readonly acknowledgedBytes?: number
  /** Set if this is a connection to the VM's SSH port. It has flow control like a display. */
  readonly ssh?: SshTarget
}

/** What a console says. */
export interface ConsoleOutput {
  /** Of the opening. */
  readonly id: number
  /** What it prints. */
  readonly data: Uint8Array
  /** Why it is over; empty while it is not. */
  readonly ended: string
  /** Whether it is over because the machine has stopped, or left for another host. */
  readonly stopped?: boolean
}

/** What does the screen of a machine show at this moment? */
export interface ScreenQuestion {
  /** Comes back with the answer. */
  readonly id: number
  /** UUID of the machine. */
  readonly machineUid: string
}

/** What the screen shows. */
export interface ScreenPicture {
  /** Of the question. */
  readonly id: number
  /** A picture in PNG; empty if there is none. */
  readonly png: Uint8Array
  /** Why there is none. */
  readonly refusal: string
}

/** Who uses volumes on the host at this moment? Asked before their data is replaced or removed. */
export interface HoldersQuestion {
  /** Comes back with the answer. */
  readonly id: number
  /** UUIDs of the volumes. */
  readonly volumeUids: readonly string[]
}

/** Who uses the volumes that were asked about. */
export interface HoldersAnswer {
  /** Of the question. */
  readonly id: number
  /** One sentence for each use, such as "mounted at /srv/db"; empty if nobody uses them. */
  readonly holders: readonly string[]
}

/** A problem with the file system of the agent's data directory. */
export interface SystemDiskProblem {
  /** Whether it is full or cannot be written. Otherwise it is nearly full. */
  readonly full: boolean
  /** The error or the free space, with the path. */
  readonly message: string
}

/** A transaction in the history of a cluster. An agent only stores and repeats it. */
export interface SealedPosition {
  /** Random ID of the leader's term that committed it. */
  readonly term: string
  /** Counts the cluster's transactions, also across restores. */
  readonly sequence: number
  /** Proves that a coordinator has issued this position. */
  readonly seal: string
  /** The nodes that were revoked or deleted until then, with a seal of their own. Only in a ledger. */
  readonly revocations?: string
}

/** First message of a stream. */
export interface Hello {
  /** Name of the host. */
  readonly node: string
  /** Version of the agent. */
  readonly agentVersion: string
  /** Generation of the document in the agent's ledger; 0 for none. */
  readonly ledgerGeneration: number
  /** Cluster the ledger belongs to; empty for none. Another cluster's host is refused. */
  readonly clusterId: string
  /** What the host can do, see NodeStatus.capabilities. */
  readonly capabilities: readonly string[]
  /** Boot id of the running kernel. */
  readonly bootId: string
  /** Operating system and kernel. */
  readonly os: string
  /** Whether the agent is a simulator. */
  readonly simulated: boolean
  /** Logical CPUs. */
  readonly cpuCount: number
  /** Memory in bytes. */
  readonly memoryBytes: number
  /** What replication can do here; absent if the agent drives none. */
  readonly replication?: NodeReplication
  /** Always true. Only coordinators of 0.5.0 read it. */
  readonly takesDeltas?: boolean
  /** Whether the agent answers a HoldersQuestion. */
  readonly tellsHolders?: boolean
  /**
   * Kinds of DesiredItem that the agent can make on this host at this moment, such as "bridge". It
   * leaves items of other kinds alone and reports nothing of them.
   */
  readonly itemKinds?: readonly string[]
  /** Whether the agent opens consoles of machines. */
  readonly opensConsoles?: boolean
  /** Whether the agent answers a ScreenQuestion. */
  readonly capturesScreens?: boolean
  /** Whether the agent supports ConsoleInput.display. */
  readonly opensDisplays?: boolean
  /** Whether the agent supports ConsoleInput.ssh. */
  readonly opensSsh?: boolean
  /** Whether the agent answers a GuestPasswordQuestion. */
  readonly setsGuestPasswords?: boolean
  /** IP address on which the agent serves transfers; absent if it does not support them. */
  readonly transferAddress?: string
  /** Absent until the agent has probed libvirt. */
  readonly hypervisor?: NodeHypervisor
  /** Absent if there is none. The agent opens a new session when this changes. */
  readonly systemDiskProblem?: SystemDiskProblem
  /** Of the desired state in the agent's ledger; absent if that has none. */
  readonly ledgerPosition?: SealedPosition
  /** Of the newest transaction in the node's archive; absent if it keeps none. */
  readonly archivePosition?: SealedPosition
  /** Absent unless the node has an intact archive, to which transactions can be appended. */
  readonly archiveFile?: ArchiveFile
  /** Whether ObservedState.stored has all replicas. Agents of 0.5.0 leave most of them out. */
  readonly summarizesLedger?: boolean
}

/** Answer to Hello. */
export interface Welcome {
  /** UUID of the cluster. */
  readonly clusterId: string
  /** How often the agent sends a heartbeat, in milliseconds. */
  readonly heartbeatIntervalMs: number
  /** Hardware sections the coordinator holds, by name, with their hash; the agent sends the others. */
  readonly inventoryHashes: Readonly<Record<string, string>>
  /** The first full report should include `stored`. Set with `hold`. */
  readonly wantsStored?: boolean
  /**
   * The coordinator's history contains the positions of the Hello, or an administrator has given
   * them up. Without this, an agent that has a position takes no orders.
   */
  readonly confirmsHistory?: boolean
  /** Why the coordinator gives no orders in this session. It fails nothing over meanwhile. */
  readonly hold?: string
}

/** The agent lives. */
export interface Heartbeat {
  /** Volatile readings; absent when none were taken since the last. */
  readonly readings?: HardwareReadings
  /**
   * Generation of the document in the agent's ledger; 0 for none. Sent soon after a document was
   * stored, unless a report of its being carried out says so, so that the coordinator may send the
   * next one while this one is carried out.
   */
  readonly ledgerGeneration: number
  /** By the node's clock. Set in periodic heartbeats. */
  readonly sentAt?: number
  /** The systemd units of Keelson's timers whose last run has failed. Set in periodic heartbeats. */
  readonly failedJobs?: readonly string[]
}

/** Location and settings of an encrypted pool. */
export interface EncryptedPool {
  /** See StoragePoolSpec.path. */
  readonly path: string
  /** Disks to encrypt and create it on. */
  readonly disks: readonly string[]
  /** How it is unlocked. */
  readonly encryption: PoolEncryption
}

/** One pool of the host. */
export interface DesiredPool {
  /** UUID. */
  readonly uid: string
  /** Name, unique on the host. */
  readonly name: string
  /** How it stores volumes. */
  readonly kind: StoragePoolKind
  /** Where it lives, see StoragePoolSpec.path. */
  readonly path: string
  /** Whether it should be there. */
  readonly intent: Intent
  /** Disks to make it of. */
  readonly disks?: readonly string[]
  /** Whether what is on these disks may be destroyed. */
  readonly wipe?: boolean
  /**
   * Set for an encrypted pool. Its path and disks above are then empty, so that an agent that does
   * not know this field can neither create nor adopt a plain pool.
   */
  readonly encrypted?: EncryptedPool
  /**
   * The pool has been Ready before. If it is missing, it is lost or not mounted, and must not be
   * created again.
   */
  readonly provisioned?: boolean
  /** The pool was created by another cluster, whose ID is still on its storage. */
  readonly adopted?: boolean
}

/** Another host with a replica of the volume. */
export interface DesiredPeer {
  /** Its name. */
  readonly node: string
  /** Its DRBD node id. */
  readonly nodeId: number
  /** Its IP address for replication. */
  readonly address: string
  /** Its DRBD port. */
  readonly port: number
  /** Its DRBD minor. */
  readonly minor: number
  /** What its replica is for. */
  readonly role: ReplicaRole
}

/** How a replica is kept equal with the others. */
export interface DesiredReplication {
  /** IP address of this host for replication. */
  readonly address: string
  /** The other hosts. */
  readonly peers: readonly DesiredPeer[]
  /** Shared secret of the hosts of this volume. */
  readonly secret: string
  /** When a write counts as done. */
  readonly protocol: ReplicationProtocol
  /** Whether `copies` is set and the node runs DRBD 9. Agents of 0.5.0 then require a majority. */
  readonly quorum: boolean
  /** What happens to writes without quorum. */
  readonly onNoQuorum: NoQuorumPolicy
  /** Options of DRBD by section and name. */
  readonly options: Readonly<Record<string, string>>
  /** On one host of a new volume: how all become equal for the first time. */
  readonly firstSync?: FirstSync
  /** Whether the device may be used here. */
  readonly primary: boolean
  /** Until when another host may use it too; absent if it may not. */
  readonly twoPrimariesUntil?: number
  /** Whether copying waits for its turn. */
  readonly syncPaused: boolean
  /** Its data is kept, and it takes no part: the replica is retired. */
  readonly parked: boolean
  /** Another value than before begins to compare all replicas; empty for never. */
  readonly verifyToken: string
  /** Whether the changes here are given up after the replicas went apart. */
  readonly discardChanges: boolean
  /** Whether its data may be used although another host has newer, which is given up. */
  readonly useOldData: boolean
  /** Promote this node even without quorum. Each value is used for one promotion only. */
  readonly quorumOverride?: string
  /** Changes when the coordinator needs a new report of this replica, which repeats the value. */
  readonly epoch?: number
  /** The node may reach only stale data. It is promoted only if connected to every data replica. */
  readonly unconfirmed?: boolean
  /**
   * All data replicas are Outdated but in sync. A diskful node marks their data UpToDate, and a
   * diskless primary steps down to allow that.
   */
  readonly clearOutdated?: boolean
  /**
   * The UpToDate disks, its own included, without which this node completes no write. Absent if it
   * may write to a single disk.
   */
  readonly copies?: number
  /**
   * With discard_changes: the peer's disk is intact. If DRBD 8.4 refuses this node's data as
   * unrelated, the node may erase its metadata for a full resync.
   */
  readonly mayReset?: boolean
  /**
   * Another node may be primary beside this one, as during a live migration and until its other
   * end has stepped down. DRBD must then not demote this node by itself.
   */
  readonly hasSecondPrimary?: boolean
}

/** One replica on the host. */
export interface DesiredReplica {
  /** UUID of the volume. */
  readonly volumeUid: string
  /** Name of the volume. */
  readonly volume: string
  /** UUID of the pool; empty for diskless roles. */
  readonly poolUid: string
  /** What it is for. */
  readonly role: ReplicaRole
  /** Size in bytes. */
  readonly sizeBytes: number
  /** UUID of the snapshot it starts as a copy of; empty for zeros. */
  readonly sourceSnapshotUid: string
  /** Whether it should be there. */
  readonly intent: Intent
  /**
   * Whether the host reported it made before. Its data must then be there: a host that does not
   * find it reports that, and never makes an empty one in its place.
   */
  readonly provisioned: boolean
  /** DRBD node id within the volume; absent without replication. */
  readonly drbdNodeId?: number
  /** DRBD minor on the host; absent without replication. */
  readonly drbdMinor?: number
  /** DRBD port on the host; absent without replication. */
  readonly drbdPort?: number
  /** How it is kept equal with the others; absent without replication. */
  readonly replication?: DesiredReplication
  /** File system to make on it, once, while it is empty: "ext4" or "xfs"; empty for none. */
  readonly filesystem?: words.Filesystem
  /** The volume's own name, if a storage migration has given its storage another one in `volume`. */
  readonly alias?: string
  /** An unreplicated volume is being copied, and has no device link meanwhile. */
  readonly offline?: boolean
}

/** One snapshot on the host. */
export interface DesiredSnapshot {
  /** UUID. */
  readonly uid: string
  /** Name. */
  readonly name: string
  /** UUID of the volume. */
  readonly volumeUid: string
  /** UUID of the pool. */
  readonly poolUid: string
  /** Whether it should be there. */
  readonly intent: Intent
  /**
   * Whether the host reported it taken before. A host that does not find it then reports that, and
   * never takes it again: that would pass today's data off as that of back then.
   */
  readonly provisioned: boolean
  /**
   * Whether no host has leave to write to the volume. One that had it may not have heard of its end
   * yet, and others take their part of the moment only when it is not primary any more.
   */
  readonly quiet?: boolean
  /** Its volume is foreign data that is being adopted, and is not in the desired state. */
  readonly ofForeignData?: boolean
}

/** Writes to hold back, so that several hosts can take snapshots of one moment. */
export interface DesiredHold {
  /** UUID of the moment. */
  readonly uid: string
  /** UUIDs of the volumes. */
  readonly volumeUids: readonly string[]
  /** After this long writes go on by themselves, in milliseconds. */
  readonly leaseMs: number
  /** Whether they are still to be held back. Absent: let them go on and say how long they waited. */
  readonly intent: Intent
}

/** Something to do to a disk. */
export interface DesiredDiskTask {
  /** UUID. */
  readonly id: string
  /** Uid of the disk, see PhysicalDisk.uid. */
  readonly diskUid: string
  /** What to do. */
  readonly type: DiskTaskType
  /** Until when, by the host's clock. What is not done by then is not done any more. */
  readonly until: number
}

/**
 * One thing on the host. An agent that does not know its kind keeps the item and leaves the thing
 * alone.
 */
export interface DesiredItem {
  /** What it is, such as "bridge". */
  readonly kind: string
  /** UUID. */
  readonly uid: string
  /** Whether it should be there. */
  readonly intent: Intent
  /** What it should be, in the words of its kind. */
  readonly spec: object
}

/** One end of a transfer. */
export interface TransferPeer {
  /** Name of the node. */
  readonly node: string
  /** UUID of the node, which its certificate must name. */
  readonly uid: string
  /** IP address. */
  readonly address: string
}

/**
 * A copy of snapshots, and optionally of their unreplicated volume, from one node to another.
 * Both nodes get the same message. The target connects to the source.
 */
export interface DesiredTransfer {
  /** Name of the operation. */
  readonly id: string
  /** Node that has the data. */
  readonly source: TransferPeer
  /** Node that receives the data. */
  readonly target: TransferPeer
  /** UUIDs of the snapshots, in copy order. The target receives them instead of taking them. */
  readonly snapshotUids: readonly string[]
  /** UUID of the volume to copy after the snapshots. Neither node offers its device meanwhile. */
  readonly volumeUid?: string
  /** Size of each snapshot's data in bytes, which excludes DRBD metadata. */
  readonly snapshotSizesBytes: readonly number[]
  /** Whether the snapshots are of a DRBD backing device. Otherwise whole devices are copied. */
  readonly replicated: boolean
  /** The most that the target may receive; absent for no limit. */
  readonly bytesPerSecond?: number
}

/**
 * Everything one host should be, in one document. Names, minors and ports are decided: the agent
 * makes no choices.
 */
export interface DesiredState {
  /** UUID of the cluster. */
  readonly clusterId: string
  /** Name of the host. */
  readonly node: string
  /** Grows with every change; an agent refuses a smaller one than it has stored. */
  readonly generation: number
  /** Pools. */
  readonly pools: readonly DesiredPool[]
  /** Replicas of volumes. */
  readonly replicas: readonly DesiredReplica[]
  /** Snapshots. */
  readonly snapshots: readonly DesiredSnapshot[]
  /** Writes to hold back for a moment. */
  readonly holds?: readonly DesiredHold[]
  /** What is to be done to disks. */
  readonly diskTasks?: readonly DesiredDiskTask[]
  /** Things of all other kinds, in any order. */
  readonly items?: readonly DesiredItem[]
  /** Transfers that this node sends or receives. */
  readonly transfers?: readonly DesiredTransfer[]
  /** Of the cluster state that this derives from; absent while older coordinators may lead. */
  readonly position?: SealedPosition
}

/** What turns the document sent before into the next one. */
export interface DesiredDelta {
  /** Generation of the document sent before. */
  readonly baseGeneration: number
  /**
   * The next document, with only those pools, replicas, snapshots and items that are new or
   * different.
   */
  readonly next: DesiredState
  /**
   * UUIDs of pools, volumes, snapshots and items that the next document does not name any more.
   * This removes nothing from the host: only ABSENT does.
   */
  readonly unnamed: readonly string[]
}

/** Sets the password of an account in a guest. */
export interface GuestPasswordQuestion {
  /** Comes back with the answer. */
  readonly id: number
  /** UUID of the VM. */
  readonly vmUid: string
  /** Name of the account. */
  readonly user: string
  /** The new password. */
  readonly password: string
}

/** The outcome of a GuestPasswordQuestion. */
export interface GuestPasswordAnswer {
  /** Of the question. */
  readonly id: number
  /** Why the request failed; empty on success. */
  readonly refusal: string
}

/** Asks for a pool's recovery key, or unlocks the pool with it. */
export interface PoolKeyQuestion {
  /** Comes back with the answer. */
  readonly id: number
  /** UUID of the pool. */
  readonly poolUid: string
  /** The key to unlock the pool with; absent asks for the key. */
  readonly recoveryKey?: string
}

/** The outcome of a PoolKeyQuestion. */
export interface PoolKeyAnswer {
  /** Of the question. */
  readonly id: number
  /** The key, if it was asked for. */
  readonly recoveryKey: string
  /** Why the request failed; empty on success. */
  readonly refusal: string
}

/** Asks for the volumes in the node's pools that its desired state lacks, or deletes one of them. */
export interface ForeignDataQuestion {
  /** Comes back with the answer. */
  readonly id: number
  /** UUID of the volume to delete, with its snapshots; absent only asks. */
  readonly deleteUid?: string
}

/** What DRBD's metadata says about the age of a copy. UUIDs are hexadecimal, without the role bit. */
export interface DataGeneration {
  /** The current UUID. */
  readonly current: string
  /** The bitmap and history UUIDs, which name the generations that this one follows. */
  readonly ancestors: readonly string[]
  /** False if a resync to it was not finished. */
  readonly consistent: boolean
  /** DRBD knew that a peer had newer data. */
  readonly outdated: boolean
  /** The node was Primary when it stopped. */
  readonly wasPrimary: boolean
  /** Number of replicas that the metadata tracks, with this one. */
  readonly replicas: number
}

/** A volume in a pool that the desired state lacks. */
export interface FoundCopy {
  /** UUID under which the data is stored. */
  readonly uid: string
  /** Name under which the data is stored. */
  readonly name: string
  /** UUID of the pool. */
  readonly poolUid: string
  /** Size of the data, without DRBD's metadata. */
  readonly sizeBytes: number
  /** Space that it takes in the pool. */
  readonly allocatedBytes: number
  /** Number of its snapshots in the pool. */
  readonly snapshots: number
  /** Its device link or DRBD resource exists, so its name is taken on the node. */
  readonly holdsName: boolean
  /** What has its device open; empty for nothing. */
  readonly holder: string
  /** Absent if it has no DRBD metadata. */
  readonly generation?: DataGeneration
}

/** The outcome of a ForeignDataQuestion. */
export interface ForeignDataAnswer {
  /** Of the question. */
  readonly id: number
  /** Empty after a deletion. */
  readonly copies: readonly FoundCopy[]
  /** What could not be read or deleted, one sentence each. */
  readonly problems: readonly string[]
}

/** How a pool fares. */
export interface ObservedPool {
  /** UUID. */
  readonly uid: string
  /** How it fares. */
  readonly phase: ItemPhase
  /** Why, when it is not well. */
  readonly message: string
  /** Bytes in all. */
  readonly totalBytes: number
  /** Bytes free. */
  readonly freeBytes: number
  /** Whether snapshots are reflinks. */
  readonly reflink: boolean
  /** Things in the pool that no document names; reported, never removed. */
  readonly orphans: readonly string[]
  /** Bytes for the pool's own records where they have a room of their own. */
  readonly metadataTotalBytes?: number
  /** Bytes free of them. */
  readonly metadataFreeBytes?: number
  /** Whether space that volumes get may read as what was written there before. */
  readonly unzeroed?: boolean
  /** Whether its encrypted disks are present but not unlocked. */
  readonly locked?: boolean
  /** Logical sector size of its volumes in bytes; absent while it is unknown. */
  readonly sectorBytes?: number
}

/** A replica's peers in its node's desired state. Unlike DRBD's state, they are known right after a boot. */
export interface KnownPeers {
  /** Epoch of that desired state; 0 if it has none. */
  readonly epoch: number
  /** Names of the peers' nodes. */
  readonly nodes: readonly string[]
  /** Whether that desired state has a data replica on the reporting node itself. */
  readonly hasDisk: boolean
}

/** How a replica fares. */
export interface ObservedReplica {
  /** UUID of the volume. */
  readonly volumeUid: string
  /** How it fares. */
  readonly phase: ItemPhase
  /** Why, when it is not well. */
  readonly message: string
  /** Stable path of the block device. */
  readonly devicePath: string
  /** The kernel's name of it at present. */
  readonly kernelDevice: string
  /** Size in bytes. */
  readonly sizeBytes: number
  /** Bytes it takes in the pool. */
  readonly allocatedBytes: number
  /** How the host sees its replicated device; absent without replication. */
  readonly replication?: ReplicationState
  /** File system on it, if it was to get one. */
  readonly filesystem?: string
  /** Token of the last comparison that ended. */
  readonly verifiedToken?: string
  /** Its DRBD port, when another program has it: the coordinator chooses another one. */
  readonly takenPort?: number
  /** Bytes that a running transfer has copied. */
  readonly copiedBytes?: number
  /** Id of the transfer that has filled, flushed and verified the replica. */
  readonly receivedTransfer?: string
  /**
   * Epoch of the desired state under which a replicated volume was observed; 0 if it has none, or
   * if work for an earlier epoch may still take effect. Agents before 0.5.0 leave it out.
   */
  readonly epoch?: number
  /** Only agents of 0.5.0 set it, and nothing reads it. */
  readonly knownPeers?: KnownPeers
  /**
   * The kernel had the peers and `copies` of this epoch before the state was read, or the resource
   * is down.
   */
  readonly configured?: boolean
  /** The `copies` that the kernel was last given; 0 for none. Agents of 0.5.0 leave it out. */
  readonly copies?: number
}

/** How a snapshot fares. */
export interface ObservedSnapshot {
  /** UUID. */
  readonly uid: string
  /** How it fares. */
  readonly phase: ItemPhase
  /** Why, when it is not well. */
  readonly message: string
  /** How its data was kept. */
  readonly method?: SnapshotMethod
  /** Size of the volume when it was taken, in bytes. */
  readonly sizeBytes: number
  /** Bytes it takes in the pool. */
  readonly allocatedBytes: number
  /** Bytes copied so far, while Pending. */
  readonly copiedBytes: number
}

/** How the holding back of writes fares. */
export interface ObservedHold {
  /** UUID of the moment. */
  readonly uid: string
  /**
   * Ready: held back. Absent: they go on again, as told. Failed: could not be held back, or went on
   * before they were told to; what was taken meanwhile is not of one moment.
   */
  readonly phase: ItemPhase
  /** Why, when it failed. */
  readonly message: string
  /** How long they were held back, in milliseconds. */
  readonly heldMs: number
  /**
   * With phase Absent: the kernel reported I/O as suspended before and after the snapshot, with all
   * replicas in sync.
   */
  readonly confirmed?: boolean
}

/** How something to do to a disk fares. */
export interface ObservedDiskTask {
  /** UUID. */
  readonly id: string
  /**
   * Ready: the LED is lit, or the disk has no signatures any more. Failed: it could not be done and
   * is not tried again. Absent: the time is over, and the LED is off.
   */
  readonly phase: ItemPhase
  /** Why, when it failed. */
  readonly message: string
}

/** How one thing on the host fares. */
export interface ObservedItem {
  /** What it is, such as "bridge". */
  readonly kind: string
  /** UUID. */
  readonly uid: string
  /** How it fares. */
  readonly phase: ItemPhase
  /** Why, when it is not as it should be; also what a thing that is Ready lacks. */
  readonly message: string
  /** What else there is to say, in the words of its kind. */
  readonly status: object
}

/**
 * Items whose state changed since the last report of the stream; the first report of a stream has
 * all of them.
 */
export interface ObservedState {
  /** Generation the agent has stored and tried to carry out. */
  readonly appliedGeneration: number
  /** Whether these are all items. */
  readonly full: boolean
  /** Pools. */
  readonly pools: readonly ObservedPool[]
  /** Replicas. */
  readonly replicas: readonly ObservedReplica[]
  /** Snapshots. */
  readonly snapshots: readonly ObservedSnapshot[]
  /** When it was seen, by the host's clock. */
  readonly observedAt: number
  /** Writes that are or were held back. */
  readonly holds?: readonly ObservedHold[]
  /** What is or was done to disks. */
  readonly diskTasks?: readonly ObservedDiskTask[]
  /** Things of all other kinds that the agent can make. */
  readonly items?: readonly ObservedItem[]
  /**
   * The desired state that the agent has stored, without secrets or user data. Set only in the
   * first report, and only if the Welcome asked for it.
   */
  readonly stored?: DesiredState
}
