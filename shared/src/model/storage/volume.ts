/** The types of volumes and replicas, and the rules that derive a volume's phase. */

import type { DesiredTransfer } from '../../gen/model/agent.ts'
import type * as contract from '../../gen/model/volume.ts'
import { flatName } from '../scoped-names.ts'

/** A node that is attached, or has not acknowledged its detach. */
export interface PossibleWriter {
  readonly node: string
  /**
   * Waiting: not promoted until it is proven to read current data. Replaced: detached while it was
   * unreachable, so its peers are told to refuse it. CutOff: enough of them do.
   */
  readonly stage: 'Waiting' | 'Attached' | 'Detaching' | 'Replaced' | 'CutOff'
  /** It was promoted, but needs a new proof: after dual-primary mode, or a reboot without data. */
  readonly isUnconfirmed?: boolean
  /** The only replicas that a diskless node may connect to, until it is promoted. */
  readonly sources?: readonly string[]
  /** It was replaced and has lost quorum, so its node stops the guest. */
  readonly wasOutvoted?: boolean
}

/** One copy or diskless client of a volume on one node. */
export interface Replica extends contract.Replica {
  /** Sent to the node. It changes whenever the coordinator needs a new report. */
  readonly epoch?: number
  /** The epoch of the last report. */
  readonly reportedEpoch?: number
  /** The kernel had the configuration of that epoch. */
  readonly isConfigured?: boolean
  /** The disks that DRBD on the node requires for a write; unset for an agent of 0.5.0. */
  readonly enforcedCopies?: number
  /** The content that the node has to delete when it returns, because it missed a rollback. */
  readonly staleContentUid?: string
  /** What the replica will take in its pool once its first data has been copied. */
  readonly expectedBytes?: number
  /** The user has moved it here without the volume's snapshots, so healing does not add them. */
  readonly leavesSnapshots?: true
}

/** A transfer fails when one of its nodes has been unreachable for this long. */
export const TRANSFER_TIMEOUT_MS = 120_000

/** A move with the coordinator's bookkeeping, which the API does not show. */
export interface ReplicaMove extends contract.ReplicaMove {
  /** Data that the agents copy without DRBD. Absent once all of it is verified. */
  readonly transfer?: DesiredTransfer
  /** Pool that receives the transfer. */
  readonly transferPool?: string
  /** Bytes of an offline volume that have been copied. */
  readonly copiedBytes?: number
  /** The move was requested while the volume was attached on its source node. */
  readonly awaitsDetach?: boolean
  /** The VM that is migrating off the source node. The move is undone if that VM stays. */
  readonly followsVm?: string
}

/** A storage migration in progress. The API shows only its operation. */
export interface VolumeMigration {
  readonly operation: string
  readonly stage: 'Preparing' | 'Copying' | 'Switching' | 'Cleaning'
  /** Holds the new replicas until the switch, and the old ones afterwards. */
  readonly temporaryVolume: string
  readonly targetStorageName: string
  /** The volume's spec after the switch. */
  readonly spec: contract.VolumeSpec
  /** The node that copies. */
  readonly node: string
  /** That node keeps no replica, and has one of the new ones only in order to write the copy. */
  readonly isStaged?: boolean
  /** The running VM whose disk is copied; absent for an offline copy. */
  readonly vm?: string
  /** The target of the VM migration that this is a part of; empty for none. */
  readonly vmTargetNode: string
  /** 0 for no limit. */
  readonly bandwidthBytesPerSecond: number
  /** The agent keeps zeros from reaching the target of a live copy. */
  readonly isSparse?: boolean | undefined
  /** The most that the copy may allocate in each pool. */
  readonly limitBytes?: number | undefined
  /** As the node last reported. */
  readonly copyState?: 'Copying' | 'Mirrored' | 'Complete'
  readonly percent?: number
  readonly error?: string
}

/** Where a volume is and how it fares. */
export interface VolumeStatus extends contract.VolumeStatus {
  readonly move?: ReplicaMove
  readonly migration?: VolumeMigration
  /** See `storageNameOf`. */
  readonly storageName?: string
  /** The volume whose migration this one is the temporary volume of. */
  readonly temporaryFor?: string
  /** Both ends of an interrupted move stayed in one failure domain; healing moves one away. */
  readonly crowdedNodes?: readonly string[]
  readonly writers?: readonly PossibleWriter[]
  /** Set from a second attachment until one of the two nodes has provably stopped writing. */
  readonly dualPrimary?: {
    /** The replicas that their peers refuse meanwhile. */
    readonly excludedNodes: readonly string[]
    /** The source and the target, once the source is known to wait for the target's disk. */
    readonly primaries?: readonly string[]
    /** The target, while only the source accepts it: before and during the source's grant. */
    readonly isolatedNode?: string
  }
  /** The disks that have each write, apart from sole copies; unset for two. */
  readonly copies?: number
  readonly replicas: readonly Replica[]
}

/** A block device with one or more copies of its data. */
export interface Volume extends contract.Volume {
  readonly status: VolumeStatus
}

/** Uid of the content its replicas have, or are to have. */
export function contentUidOf({ meta, status }: Volume): string {
  return status.contentUid ?? meta.uid
}

/**
 * The name of the volume's device link and DRBD resource. A migration changes it, because both
 * copies exist on one node, and a DRBD resource that is in use cannot be renamed.
 */
export function storageNameOf({ meta, status }: Volume): string {
  return status.storageName ?? flatName(meta.name)
}

/** Whether nodes still hold content that the volume's rollback discards. */
export function isClearingForRollback(volume: Volume): boolean {
  const { replicas, rollback } = volume.status
  if (!rollback || !replicas.some(({ phase }) => phase === 'Deleting')) return false
  return (rollback.leavingUid ?? contentUidOf(volume)) === contentUidOf(volume)
}

/** Snapshot that its present content began as a copy of; empty for none. */
export function sourceOf({ spec, status }: Volume): string {
  return status.rollback?.snapshot ?? spec.sourceSnapshot
}

/** Volume sizes are multiples of this, so that every backing store can make exactly the size. */
export const VOLUME_ALIGNMENT_BYTES = 4096

/**
 * Whether the node has ever reported the replica as created. It stays true: a missing replica keeps
 * its size, and must not be recreated empty.
 */
export function wasProvisioned(replica: Replica): boolean {
  return replica.sizeBytes > 0
}

/**
 * Whether the replica has been added by a move and does not count yet: the one it replaces is
 * still kept.
 */
export function isJoining({ status }: Volume, replica: Replica): boolean {
  const { move, replicas } = status
  if (move?.toNode !== replica.node) return false
  return replicas.some(({ node, phase }) => node === move.fromNode && phase !== 'Deleting')
}

/** Whether an unreplicated volume is being copied to another node, and is unusable on both. */
export function isMovingOffline({ status: { move } }: Volume): boolean {
  return move?.offline === true && move.transfer !== undefined
}

/** Label of a volume that the CSI driver made, with the name of its PersistentVolumeClaim. */
const CLAIM_LABEL = 'csi.keelson.io/claim-name'

/** Volumes of one tenant with the same value of this label are kept on common nodes. */
export const VOLUME_GROUP_LABEL = 'keelson.io/volume-group'

/** Whether a volume backs a Kubernetes PersistentVolume. */
export function isPersistentVolume({ meta }: Volume): boolean {
  const isNamedByProvisioner = /^pvc-[0-9a-f-]{36}$/.test(meta.name)
  return isNamedByProvisioner || CLAIM_LABEL in meta.labels || meta.kubernetes !== undefined
}

/** The replicas that make the volume what it is: all but one that a move has added. */
export function countedReplicas(volume: Volume): readonly Replica[] {
  return volume.status.replicas.filter((replica) => !isJoining(volume, replica))
}

/** A volume's phase. A replica does not count while its node still has changes to discard. */
export function phaseOfVolume(volume: Volume): contract.VolumePhase {
  const { meta, spec, status } = volume
  const deleting = meta.deletionRequestedAt !== undefined
  const phase = volumePhase(deleting, countedReplicas(volume), spec.replicas)
  if ((phase === 'Ready' || phase === 'Degraded') && isRestoring(volume)) return 'Pending'

  const replicasDiffer =
    status.discardingNode !== undefined ||
    status.conditions.some(({ type }) => type === OUT_OF_SYNC)

  return phase === 'Ready' && replicasDiffer ? 'Degraded' : phase
}

/** The condition of a volume while one of its connected replicas has writes that another lacks. */
export const OUT_OF_SYNC = 'OutOfSync'

/** The condition of a volume while a backup is written to it. */
export const RESTORING = 'Restoring'

/** Whether the volume holds only a part of its backup so far. */
export function isRestoring({ status }: Volume): boolean {
  return status.conditions.some(({ type }) => type === RESTORING)
}

/** Whether the replica has left the volume, but keeps its data for now. */
export function isRetired({ status }: Volume, replica: Replica): boolean {
  const hasLeft = replica.phase === 'Deleting' && isDiskful(replica)
  return hasLeft && (status.retiredNodes?.includes(replica.node) ?? false)
}

/** Whether a replica holds data. */
export function isDiskful({ role }: Pick<Replica, 'role'>): boolean {
  return role === 'Diskful'
}

/** Whether a replica is usable and, as far as its node knows, connected to all these peers. */
function isWhole({ phase, replication }: Replica, others: readonly Replica[]): boolean {
  if (phase !== 'Ready') return false

  // A device is there a moment before it knows of any connection.
  if (replication?.peers.length === 0 && others.length > 1) return false

  // Those that have just met again still find out what differs: WFBitMapS, WFSyncUUID, …
  const apart =
    replication?.peers.filter(
      (peer) => peer.connection !== 'Connected' || peer.replication.startsWith('WF'),
    ) ?? []

  return !apart.some((peer) => others.some(({ node }) => node === peer.node))
}

/**
 * A volume's phase, derived from its replicas. Disconnected replicas make it Degraded, like a
 * missing one: writes to one do not reach the others. A diskless replica affects only its own node.
 * `wanted` is the desired replica count: a forgotten node leaves one replica missing.
 */
export function volumePhase(
  deleting: boolean,
  replicas: readonly Replica[],
  wanted = 0,
): contract.VolumePhase {
  if (deleting) return 'Deleting'

  const kept = replicas.filter(({ phase, role }) => phase !== 'Deleting' && role !== 'Diskless')
  // During a rollback to a snapshot, all replicas are deleted and recreated.
  if (replicas.length > 0 && kept.length === 0) return 'Pending'

  const copies = kept.filter(isDiskful)
  const isComplete = kept.length > 0 && copies.length >= wanted
  if (isComplete && kept.every((replica) => isWhole(replica, kept))) return 'Ready'
  if (copies.some((replica) => replica.phase === 'Ready')) return 'Degraded'
  return copies.some((replica) => replica.phase === 'Pending') ? 'Pending' : 'Failed'
}

/** Whether the volume of that name is a pool's copy of an image, which the coordinator manages. */
export function isImageCopy(name: string): boolean {
  return /^image-[0-9a-f]{8}-[0-9a-f]{8}$/.test(name)
}

/** Followed by a node's name, the condition of a volume that is to be detached from it. */
export const DETACHING_FROM = 'DetachingFrom.'

/** Whether a detach is pending. */
export function isDetaching({ status }: Volume): boolean {
  return status.conditions.some(({ type }) => type.startsWith(DETACHING_FROM))
}

/** Whether a move only copies snapshots to a replica that lacks them, and takes nothing away. */
export function isSnapshotRepair(move: contract.ReplicaMove | undefined): boolean {
  return move?.fromNode === ''
}
