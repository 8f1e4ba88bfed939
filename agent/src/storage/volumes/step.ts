/**
 * The steps of a storage plan, as data: action, item and reason. A step carries the full desired
 * configuration, never a delta, so it is safe to repeat.
 */
import type { Filesystem } from '@keelson/shared/model'
import type { ResourceConfig } from '../drbd/index.ts'
import type { PoolConfig, SnapshotConfig, VolumeConfig } from '../pools/driver.ts'
import type { ReceiveRequest } from '../transfer/index.ts'

/** The key of a node item: "pool/<uid>", "replica/<uid>", "snapshot/<uid>", "reclaim/<uid>". */
export type ItemKey = `${'pool' | 'replica' | 'snapshot' | 'reclaim'}/${string}`

interface BaseStep {
  readonly item: ItemKey
  /** Why the step is needed, such as "it is not attached". */
  readonly reason: string
}

interface BaseStorageStep extends BaseStep {
  readonly pool: PoolConfig
}

/** Makes a pool usable. */
export interface PreparePool extends BaseStorageStep {
  readonly type: 'PreparePool'
}

/** Removes an empty pool. */
export interface RemovePool extends BaseStorageStep {
  readonly type: 'RemovePool'
  /** No desired item is in the pool, so it may be forgotten if its storage has vanished. */
  readonly lost: boolean
}

/** Creates, grows or attaches a replica. */
export interface EnsureReplica extends BaseStorageStep {
  readonly type: 'EnsureReplica'
  readonly volume: VolumeConfig
  /** Whether the volume does not exist yet. */
  readonly creates: boolean
  /** Set if the volume is attached and only needs to grow. */
  readonly grows?: boolean
}

export interface RemoveReplica extends BaseStorageStep {
  readonly type: 'RemoveReplica'
  readonly volumeUid: string
}

/** Takes a snapshot. */
export interface CreateSnapshot extends BaseStorageStep {
  readonly type: 'CreateSnapshot'
  readonly snapshot: SnapshotConfig
}

/** Copies a snapshot or a volume from another node. */
export interface Receive extends BaseStorageStep, ReceiveRequest {
  readonly type: 'Receive'
}

export interface RemoveSnapshot extends BaseStorageStep {
  readonly type: 'RemoveSnapshot'
  readonly snapshotUid: string
  readonly volumeUid: string
}

/** Destroys the expired contents of a pool's trash. */
export interface Reclaim extends BaseStorageStep {
  readonly type: 'Reclaim'
  /** The space is needed, so the rest of the trash is destroyed too. */
  readonly isUrgent?: boolean
}

/** Reconciles a DRBD resource with its desired configuration. */
export interface EnsureResource extends BaseStep {
  readonly type: 'EnsureResource'
  readonly resource: ResourceConfig
}

/** Makes a DRBD resource Secondary, without the backing device that `EnsureResource` needs. */
export interface DemoteResource extends BaseStep {
  readonly type: 'DemoteResource'
  /** Uid of the volume. */
  readonly uid: string
}

/** Takes a DRBD resource down. */
export interface RemoveResource extends BaseStep {
  readonly type: 'RemoveResource'
  /** Uid of the volume. */
  readonly uid: string
}

/** Formats an empty volume; succeeds if the volume already has the requested file system. */
export interface MakeFilesystem extends BaseStep {
  readonly type: 'MakeFilesystem'
  /** Uid of the volume. */
  readonly uid: string
  readonly device: string
  readonly filesystem: Filesystem
  /** The DRBD configuration to apply afterwards, which undoes the promotion for formatting. */
  readonly resource?: ResourceConfig
}

/** A step on a replicated device. */
export type ResourceStep = EnsureResource | DemoteResource | RemoveResource | MakeFilesystem

/** A step on a pool or on something in it. */
export type StorageStep =
  | PreparePool
  | RemovePool
  | EnsureReplica
  | RemoveReplica
  | CreateSnapshot
  | Receive
  | RemoveSnapshot
  | Reclaim

export type Step = StorageStep | ResourceStep

/** Whether the step works on a pool. */
export function isStorageStep(step: Step): step is StorageStep {
  return 'pool' in step
}

/** The locks that a step holds while it runs. */
export interface StepLocks {
  /** The step's pool, if it has one. */
  readonly poolUid: string | undefined
  /** A step on a whole pool locks it exclusively; other steps share the pool. */
  readonly poolExclusive: boolean
  readonly keys: readonly string[]
}

/**
 * The locks that a step holds while it runs: its pool (exclusively, if it prepares or removes the
 * pool), and a key for each volume and snapshot that it reads or changes.
 */
export function locksOf(step: Step): StepLocks {
  const poolUid = isStorageStep(step) ? step.pool.uid : undefined
  const poolExclusive = step.type === 'PreparePool' || step.type === 'RemovePool'
  return { poolUid, poolExclusive, keys: lockKeysOf(step) }
}

/** A lock key for each object that the step uses. Steps that share a key never run together. */
function lockKeysOf(step: Step): readonly string[] {
  switch (step.type) {
    case 'PreparePool':
    case 'RemovePool':
      // These steps need no keys, because `locksOf` gives them the whole pool exclusively.
      return []
    case 'EnsureReplica': {
      // A restore also locks its source snapshot, so that it is not removed during the copy.
      const sourceSnapshotUid = step.creates ? step.volume.sourceSnapshotUid : undefined
      const keys = [`volume/${step.volume.uid}`]
      return sourceSnapshotUid ? [...keys, `snapshot/${sourceSnapshotUid}`] : keys
    }
    case 'RemoveReplica':
      return [`volume/${step.volumeUid}`]
    case 'CreateSnapshot': {
      const { uid, volumeUid } = step.snapshot
      return [`volume/${volumeUid}`, `snapshot/${uid}`]
    }
    case 'Receive':
      return [`volume/${step.volume.uid}`]
    case 'RemoveSnapshot':
      return [`volume/${step.volumeUid}`, `snapshot/${step.snapshotUid}`]
    case 'Reclaim':
      return [`reclaim/${step.pool.uid}`]
    case 'EnsureResource':
      return [`volume/${step.resource.uid}`]
    case 'DemoteResource':
    case 'RemoveResource':
    case 'MakeFilesystem':
      return [`volume/${step.uid}`]
  }
}

/**
 * Steps of one class do not delay those of another. `Copy` may copy a whole volume and take hours.
 * `Return` reactivates existing volumes, which drivers batch. `Transfer` copies from other nodes.
 * `Zero` fills new thick logical volumes. `Work` is everything else.
 */
export type ConcurrencyClass = 'Copy' | 'Return' | 'Transfer' | 'Work' | 'Zero'

/**
 * The group whose concurrency limit applies to a step, so that slow steps do not delay fast ones.
 * `Copy` may copy a whole volume, `Transfer` copies from another node, `Zero` fills a new thick LVM
 * volume, `Return` reactivates or updates an existing volume, and `Work` is everything else.
 */
export function concurrencyClassOf(step: Step): ConcurrencyClass {
  if (step.type === 'CreateSnapshot') return 'Copy'
  if (step.type === 'Receive') return 'Transfer'
  if (step.type === 'EnsureResource') return step.resource.provisioned ? 'Return' : 'Work'
  if (step.type !== 'EnsureReplica') return 'Work'
  if (!step.creates) return 'Return'
  if (step.volume.sourceSnapshotUid !== undefined) return 'Copy'
  return step.pool.kind === 'LVM' ? 'Zero' : 'Work'
}

/** Whether the step grows a thick logical volume, which can take hours of zeroing. */
export function isSlowGrowth(step: Step | undefined): boolean {
  return step?.type === 'EnsureReplica' && step.grows === true && step.pool.kind === 'LVM'
}

/** Whether `next` lets a primary write alone, which the `earlier` step does not allow. */
export function liftsQuorumOf(next: EnsureResource, earlier: Step): boolean {
  if (earlier.type !== 'EnsureResource') return false

  const [before, after] = [earlier.resource.replication, next.resource.replication]
  const staysPrimary = before.primary && after.primary
  return staysPrimary && before.copies !== undefined && after.copies === undefined
}

/** Whether the step creates or maintains its item, which is pointless once removal is requested. */
export function isProvisioningStep(step: Step): boolean {
  return !['RemovePool', 'RemoveReplica', 'RemoveSnapshot', 'RemoveResource', 'Reclaim'].includes(
    step.type,
  )
}

/**
 * A string that is equal for two steps if one is a retry of the other. The step's reason is
 * ignored, except for DRBD, where only the reason tells apart successive steps towards one
 * configuration.
 */
export function stepFingerprint(step: Step): string {
  return JSON.stringify(step.type === 'EnsureResource' ? step : { ...step, reason: '' })
}
