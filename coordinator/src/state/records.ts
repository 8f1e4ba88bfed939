/**
 * Defines the types of the objects (records) in the cluster store, and their keys, `<kind>/<id>`.
 * `schema-versions.ts` serializes them.
 */

import type {
  AuditEntry,
  DesiredDiskTask,
  Event,
  HardwareProfile,
  HardwareSection,
  JoinToken,
  NodeTrust,
  Operation,
  PlacementPolicy,
  PolicyScope,
  PoolEncryption,
  Rebalance,
  ReplicationSettings,
  SectionHistory,
  Snapshot,
  StorageClass,
  StoragePool,
  UserToken,
} from '@keelson/shared/model'
import type { NodeRecord } from './node-record.ts'
import type { VolumeRecord } from './replica-choice.ts'
import type { VmRecord } from './vm-record.ts'

export * from './replica-choice.ts'

/** The cluster's own record. */
export interface ClusterInfo {
  readonly clusterId: string
  readonly createdAt: number
  /** The schema versions of this cluster's stored records; absent while it is the first. */
  readonly forms?: StoredSchemaVersions
  /** When the last whole backup was handed out; absent if none is known. */
  readonly lastBackupAt?: number
  /** The engine that an administrator chose for new VMs; absent for "auto". */
  readonly vmEngine?: 'libvirt' | 'KubeVirt'
  /** The last report of the Kubernetes layer; absent if there was none. */
  readonly kubevirtInstalled?: boolean
  /** The phase of encryption in transit; absent while it is disabled. */
  readonly transitEncryption?: 'Enabling' | 'Enabled' | 'Disabling' | 'Removing'
  /** An administrator has turned encryption in transit off, or declined it. */
  readonly choosesPlainText?: true
  /** When a planned shutdown began; absent while the cluster runs. */
  readonly shutDownAt?: number
  /** When a coordinator last noticed that the store had been rolled back. */
  readonly rolledBackAt?: number
  /** The nodes that were deleted last, so that a restore of an older state cannot let them in. */
  readonly deletedNodes?: readonly { readonly uid: string; readonly deletedAt: number }[]
  /** The setting `vm.failover-after`; absent if it was never changed. */
  readonly failover?: {
    readonly afterMs: number
    /** Identifies this change of the setting. Nodes acknowledge it for each VM. */
    readonly revision: number
    /** The highest value so far, which a node may use until it acknowledges this one. */
    readonly longestMs: number
  }
  /** The CPU model of new VMs that name none; absent for "host-model". */
  readonly defaultCpuModel?: string
  /** Cluster settings that differ from their defaults and have no field of their own, by name. */
  readonly settings?: Readonly<Record<string, boolean | number | string>>
}

/** The schema versions of stored records; see `schema-versions.ts`. */
export interface StoredSchemaVersions {
  /** What is written has this one. */
  readonly written: number
  /** Nothing that is stored has an older one. */
  readonly oldest: number
}

/**
 * The cluster's certificate authority. Secret: it is in the store so that every coordinator has it.
 */
export interface CaRecord {
  readonly certificatePem: string
  readonly privateKeyPem: string
  /** The CA that will replace this one, during a rotation. */
  readonly next?: NextCa
  /** Present if this CA has replaced another. */
  readonly rotated?: {
    /** Of this CA. */
    readonly fingerprint: string
    /** HMAC key of the DRBD shared secrets, in hex. It outlives every CA. */
    readonly replicationKey: string
    /** See `NextCa`. */
    readonly archiveSecret?: string
  }
}

/** The new CA of a rotation. */
export interface NextCa {
  readonly certificatePem: string
  readonly privateKeyPem: string
  readonly fingerprint: string
  readonly stage: 'Trusting' | 'Reissuing'
  readonly startedAt: number
  /** Encrypts the archive from the start of the rotation on, in hex. The caller has chosen it. */
  readonly archiveSecret?: string
}

/** Before this schema version, a CA rotation leaves the key of the archive as it is. */
export const FIRST_SCHEMA_WITH_KEY_ROTATION = 29

/** What a node proves itself with when it enrolls again; only the hash is kept. */
export interface HostKey {
  readonly machineKeySha256: string
  /** The token that the node joined with, if it was issued for this name. */
  readonly joinTokenId?: string
  /** Certificates of a lower generation are revoked; absent if none ever was. */
  readonly certificateGeneration?: number
  /** Present from a revocation until the node is readmitted. */
  readonly revokedAt?: number
  /** The revoked nodes that this node is told to drop; absent if there are none. */
  readonly revokedPeers?: {
    readonly addresses: readonly string[]
    /** Why it cannot; empty if no failure is known. */
    readonly failure: string
  }
  /** Pools that were created with `wipe` before the last readmission, and must not wipe again. */
  readonly wipedPoolUids?: readonly string[]
  /** Encrypted pools that were deleted for a disk replacement and have not been created again. */
  readonly replacedPools?: readonly { readonly name: string; readonly encryption: PoolEncryption }[]
  /** The agent's last report; absent before the first CA rotation. */
  readonly trust?: NodeTrust
}

/** Something that a node is asked to do to a disk. */
export interface DiskTask extends DesiredDiskTask {
  readonly node: string
  readonly phase: 'Pending' | 'Done' | 'Failed'
  /** Why it failed. */
  readonly message: string
}

/** The generation of a node's desired state. It only grows, even across the node's deletion. */
export interface Generation {
  readonly generation: number
}

/** The newest entry that retention has deleted from a partition of the audit log. */
export type AuditExpiry = Pick<AuditEntry, 'sequence' | 'tenant' | 'time'>

/** How many versions of a scope's policy are kept. */
export const KEPT_POLICIES = 20

/** The policies a scope has had, the newest last; at most `KEPT_POLICIES`. */
export interface PolicyHistory {
  readonly versions: readonly PlacementPolicy[]
}

/** A rebalance with what its bandwidth still owes for the moves it has begun. */
export interface RebalanceRecord extends Rebalance {
  /** The bandwidth limit that its running copy has; absent for none. */
  readonly copyBytesPerSecond?: number
  /** ID of a drain plan that a user approved: moves go to its targets or not at all. */
  readonly approved?: string
  /** What a drain waits for before it begins its moves; absent once no pod is left. */
  readonly eviction?: {
    /** Absent before the first report. */
    readonly podsLeft?: number
    readonly message: string
  }
}

/**
 * The type of each record kind; see `recordKey` for IDs. A kind private to one module is declared
 * there.
 */
export interface RecordTypes {
  readonly cluster: ClusterInfo
  readonly authority: CaRecord
  readonly node: NodeRecord
  readonly generation: Generation
  /** Under the name that the first release gave it. */
  readonly machine: HostKey
  readonly inventory: HardwareSection
  readonly hardwareHistory: SectionHistory
  readonly hardwareProfile: HardwareProfile
  readonly diskTask: DiskTask
  readonly pool: StoragePool
  readonly class: StorageClass
  readonly volume: VolumeRecord
  readonly snapshot: Snapshot
  readonly virtualMachine: VmRecord
  readonly policy: PolicyHistory
  readonly rebalance: RebalanceRecord
  readonly settings: ReplicationSettings
  readonly operation: Operation
  readonly event: Event
  readonly securityAudit: AuditEntry
  readonly securityAuditExpiry: AuditExpiry
  readonly joinToken: JoinToken
  readonly userToken: UserToken
}

/** Name of a kind of record. */
export type RecordKind = keyof RecordTypes

/** A record written, or removed when `value` is undefined. */
export type Write = {
  readonly [K in RecordKind]: {
    readonly kind: K
    readonly id: string
    readonly value: RecordTypes[K] | undefined
  }
}[RecordKind]

/** Store key of a record. Ids are names, `<node>/<pool>`, `<node>/<section>` or a sequence. */
export function recordKey(kind: RecordKind, id: string): string {
  return `${kind}/${id}`
}

/** Id of a pool: names are unique on a node only. */
export function poolId(node: string, name: string): string {
  return `${node}/${name}`
}

export function diskTaskId({ id, node }: Pick<DiskTask, 'id' | 'node'>): string {
  return `${node}/${id}`
}

/** Id of the policies of a scope: "cluster", "class/<name>" or "tenant/<name>". */
export function policyId(scope: PolicyScope, name: string): string {
  if (scope === 'Cluster') return 'cluster'
  return `${scope === 'Tenant' ? 'tenant' : 'class'}/${name}`
}

/** Id of the settings of replication, the only ones there are. */
export const REPLICATION_SETTINGS = 'replication'

/** Id of an event; padded, so that the store's order is the order of events. */
export function eventId(sequence: number): string {
  return String(sequence).padStart(16, '0')
}
