/** Conditions and predicates of storage pools: health, space, kind and encryption. */
import type {
  Condition,
  PoolEncryption,
  StoragePool,
  StoragePoolKind,
} from '../../gen/model/index.ts'
import { SOUND_CONDITION } from '../hardware/index.ts'

/** Reason of `SOUND_CONDITION`: a disk is about to fail, or has. */
export const DISK_FAILING = 'DiskFailing'
/** Reason of `SOUND_CONDITION`: a disk is not there any more. */
export const DISK_MISSING = 'DiskMissing'

/**
 * Why a pool gets nothing new although it could be used, and the command that opens it again;
 * undefined for an open pool. What closes one is a drain, also of a disk that only seemed to fail:
 * that nothing speaks against it any more does not open it by itself.
 */
export function whyPoolClosed({ meta, spec, status }: StoragePool): string | undefined {
  if (!spec.cordoned) return undefined

  const sound = status.conditions.find(({ type }) => type === SOUND_CONDITION)
  const since =
    sound?.status === 'True'
      ? ', though its disks are healthy again'
      : sound?.status === 'False'
        ? `: ${sound.message}`
        : ''

  return `closed to new volumes${since}; to open it: keelson pool resume ${spec.node}/${meta.name}`
}

/**
 * Condition of thin pools: whether writes to their volumes find space. It is absent as long as
 * there was always enough.
 */
export const HAS_SPACE = 'HasSpace'

/** Whether the kind takes space only as data is written. */
export function isThin(kind: StoragePoolKind): boolean {
  return kind === 'LVM_THIN' || kind === 'ZFS_THIN' || kind === 'FILE_THIN'
}

/** Whether the kind lives in a directory. */
export function isFile(kind: StoragePoolKind): boolean {
  return kind === 'FILE' || kind === 'FILE_THIN'
}

/** Capability of nodes that can encrypt pools, which simulated ones cannot. */
export const LUKS_CAPABILITY = 'luks'
/** Reason of the Ready condition while an encrypted pool is locked. */
export const POOL_LOCKED = 'PoolLocked'

/** Whether the pool's node has its disks, but has not unlocked them. */
export function isLocked({ status }: StoragePool): boolean {
  return status.conditions.some(({ reason }) => reason === POOL_LOCKED)
}

/** Whether the pool has a recovery key that has not been retrieved. */
export function hasUnsavedKey({ spec, status }: StoragePool): boolean {
  const isShown = status.recoveryKeyShownAt !== undefined
  return spec.encryption !== undefined && status.phase === 'Ready' && !isShown
}

/** "TPM", or "Tang" with the servers' URLs. */
export function describeUnlocking({ tang, tpm }: PoolEncryption): string {
  return tpm ? 'TPM' : `Tang (${tang.map(({ url }) => url).join(', ')})`
}

/** Whether the pool has ever been Ready: only then does it have a size, which it keeps. */
export function wasPoolProvisioned(status: StoragePool['status']): boolean {
  return status.totalBytes > 0 || isPoolAdopted(status)
}

/** The condition of a pool that existed before its record. */
export const POOL_ADOPTED = 'Adopted'

/** Whether the pool was taken over with its data, possibly from another cluster. */
export function isPoolAdopted({ conditions }: StoragePool['status']): boolean {
  return conditions.some(({ type }) => type === POOL_ADOPTED)
}

/** The agent lists and deletes the volumes that its desired state lacks. */
export const FOREIGN_DATA_CAPABILITY = 'foreign-data'

/** The share of a thin pool that is never provisioned. It covers metadata, and late reports. */
export const POOL_RESERVE_PERCENT = 5

/** What volumes may write until their pool has been scanned, and deletions have freed space. */
export const POOL_REACTION_BYTES = 8 * 2 ** 30

/** The reserve of a thin pool of this size. */
export function poolReserveBytes(totalBytes: number): number {
  return Math.ceil((totalBytes * POOL_RESERVE_PERCENT) / 100)
}

/**
 * Whether writes could use up a thin pool's reserve before anything can be deleted. `growthBytes`
 * is the most that its volumes can still allocate.
 */
export function isNearReserve(
  { freeBytes, totalBytes }: Pick<StoragePool['status'], 'freeBytes' | 'totalBytes'>,
  growthBytes: number,
): boolean {
  return freeBytes - Math.min(growthBytes, POOL_REACTION_BYTES) < poolReserveBytes(totalBytes)
}

/**
 * The condition ("Sound") that says whether the pool's disks are healthy. It is absent until one of
 * them first has a problem.
 */
export function poolDiskHealth({ status }: StoragePool): Condition | undefined {
  return status.conditions.find(({ type }) => type === SOUND_CONDITION)
}

/** "node/pool", or only the node if no pool is involved. */
export function placeName(node: string, pool: string): string {
  return pool === '' ? node : `${node}/${pool}`
}
