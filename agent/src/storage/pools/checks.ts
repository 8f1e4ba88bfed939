/** Validation and errors shared by all storage drivers. Pure. */
import { KeelsonError } from '@keelson/shared/errors'
import { checkName, formatSize } from '@keelson/shared/model'
import {
  type PoolConfig,
  type PoolKind,
  roundVolumeSize,
  type SnapshotConfig,
  type SnapshotState,
  type VolumeConfig,
} from './driver.ts'

/**
 * Throws INVALID_ARGUMENT unless the UID is a DNS label, and so is safe to use in a file name.
 * `kind` names the object's type in the message, such as "volume".
 */
export function checkUid(kind: string, uid: string): void {
  checkName(`${kind} uid`, uid)
}

/** Validates a volume and returns it with its size rounded up. Throws INVALID_ARGUMENT. */
export function checkVolume(volume: VolumeConfig): VolumeConfig {
  checkUid('volume', volume.uid)
  checkName('volume', volume.name)

  const { sizeBytes } = volume
  if (!Number.isSafeInteger(sizeBytes) || sizeBytes <= 0) {
    const problem = `volume ${volume.name} cannot have ${sizeBytes} bytes`
    throw new KeelsonError('INVALID_ARGUMENT', problem)
  }

  return { ...volume, sizeBytes: roundVolumeSize(sizeBytes) }
}

/** Raises INVALID_ARGUMENT for names that cannot be file names. */
export function checkSnapshot(snapshot: SnapshotConfig): void {
  checkUid('snapshot', snapshot.uid)
  checkName('snapshot', snapshot.name)
  checkUid('volume', snapshot.volumeUid)
}

/** Returns the existing snapshot if it matches the request; otherwise throws ALREADY_EXISTS. */
export function requireSameSnapshot(
  existing: SnapshotState,
  requested: SnapshotConfig,
): SnapshotState {
  if (existing.volumeUid === requested.volumeUid && existing.name === requested.name) {
    return existing
  }

  const problem = `snapshot ${requested.uid} is ${existing.name} of volume ${existing.volumeUid}`
  throw new KeelsonError('ALREADY_EXISTS', problem)
}

/** Throws INVALID_ARGUMENT if the source snapshot is larger than the new volume. */
export function checkSource(
  volume: VolumeConfig,
  source: { readonly name: string; readonly sizeBytes: number },
): void {
  if (source.sizeBytes <= volume.sizeBytes) return
  throw new KeelsonError(
    'INVALID_ARGUMENT',
    `volume ${volume.name} of ${formatSize(volume.sizeBytes)} is smaller than its source, ` +
      `snapshot ${source.name} of ${formatSize(source.sizeBytes)}`,
  )
}

/** Throws FAILED_PRECONDITION, reason `in-use`, if the pool has volumes or snapshots. */
export function checkPoolEmpty(pool: PoolConfig, volumeCount: number, snapshotCount: number): void {
  if (volumeCount === 0 && snapshotCount === 0) return
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `pool ${pool.name} still holds ${volumeCount} volume(s) and ${snapshotCount} snapshot(s)`,
    { reason: 'in-use' },
  )
}

/**
 * Throws RESOURCE_EXHAUSTED if `neededBytes` would not fit in the pool even after emptying its
 * trash (deleted volumes and snapshots that still take space).
 */
export function checkSpace(
  pool: PoolConfig,
  purpose: string,
  neededBytes: number,
  space: { readonly freeBytes: number; readonly trashBytes: number },
): void {
  if (neededBytes <= space.freeBytes + space.trashBytes) return

  const trash = space.trashBytes > 0 ? ` and ${formatSize(space.trashBytes)} in its trash` : ''
  throw new KeelsonError(
    'RESOURCE_EXHAUSTED',
    `${purpose} needs ${formatSize(neededBytes)}, ` +
      `pool ${pool.name} has ${formatSize(space.freeBytes)} free${trash}`,
  )
}

/** The error for a volume whose data disappeared without being deleted. */
export function lostVolumeError(
  pool: PoolConfig,
  uid: string,
  recoveryHints: readonly string[],
): KeelsonError {
  return new KeelsonError(
    'DATA_LOSS',
    `the data of volume ${uid} is gone from pool ${pool.name}; it is not created again`,
    { details: recoveryHints },
  )
}

/** The error for a snapshot that is not in its pool. */
export function missingSnapshotError(pool: PoolConfig, uid: string): KeelsonError {
  return new KeelsonError('NOT_FOUND', `snapshot ${uid} is not in pool ${pool.name}`)
}

/** The kind of object that a pool's path names, for messages: `<noun> <path> has vanished`. */
export function poolPathNoun(kind: PoolKind): string {
  return POOL_PATH_NOUNS[kind]
}

const POOL_PATH_NOUNS: Readonly<Record<PoolKind, string>> = {
  FILE: 'pool directory',
  FILE_THIN: 'pool directory',
  LVM: 'volume group',
  LVM_THIN: 'thin pool',
  ZFS: 'dataset',
  ZFS_THIN: 'dataset',
}

/** The error for a previously prepared pool that is missing from its path. */
export function vanishedPoolError(pool: PoolConfig): KeelsonError {
  const problem = `${poolPathNoun(pool.kind)} ${pool.path} has vanished`
  return new KeelsonError('FAILED_PRECONDITION', problem, {
    details: [
      `pool ${pool.name} was prepared there, and its marker is gone`,
      'mount or restore its storage, or delete the pool with --lost; it is not recreated',
    ],
  })
}

/** The error for a volume that is not in its pool. */
export function missingVolumeError(pool: PoolConfig, uid: string): KeelsonError {
  return new KeelsonError('NOT_FOUND', `volume ${uid} is not in pool ${pool.name}`)
}

/** Whether storage that is marked with this pool UID and cluster ID belongs to the pool. */
export function isOwnedBy(pool: PoolConfig, uid?: string, clusterId?: string): boolean {
  return uid === pool.uid && (pool.adopted === true || clusterId === pool.clusterId)
}
