/**
 * Defines the dataset names and user properties of a ZFS pool. The name gives a dataset's role and
 * its properties give the owner. Both are set at creation and renames are atomic, so a crash leaves
 * no partial state.
 *
 *     <path>/keelson                               the pool: all datasets below it are scanned
 *     <path>/keelson/volume.<uid>                  a volume
 *     <path>/keelson/volume.<uid>@<snapshot uid>   a snapshot
 *     <path>/keelson/trash.<epoch ms>.<guid>.<uid> a removed volume
 *     <path>/keelson/husk.<guid>.<uid>             a removed volume, kept for its snapshots
 *     …@trash.<epoch ms>.<guid>                    a removed snapshot
 *
 * A dataset is managed only if it also has Keelson's property. Properties are inherited, so each
 * volume and snapshot carries its own UID, which an unmanaged sibling cannot inherit.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { parseVolumeDeviceName } from '../device-owner.ts'
import type { PoolConfig } from '../driver.ts'

/** Keelson's ZFS user properties, visible in `zfs get all`. */
export const PROPERTIES = {
  /** On the pool's dataset: uid, cluster, name and kind of the pool. */
  pool: 'keelson:pool',
  cluster: 'keelson:cluster',
  kind: 'keelson:kind',
  /** On the root of a zpool that Keelson created: the UID of the pool it was created for. */
  madeFor: 'keelson:made-for',
  /** Name of a pool, volume or snapshot. */
  name: 'keelson:name',
  /** Uid of a volume; on a snapshot, of the volume it was taken of. */
  volume: 'keelson:volume',
  /** Uid of a snapshot. */
  snapshot: 'keelson:snapshot',
  /** Size in bytes; the device is up to one block larger. */
  size: 'keelson:size',
  /** Epoch milliseconds. */
  created: 'keelson:created',
  /** `yes` for a DRBD backing volume. */
  backing: 'keelson:backing',
} as const

/** Allows for the longest child names; the ZFS limit is 255 bytes in total. */
const MAX_PATH_LENGTH = 80
const PATH = /^[A-Za-z][A-Za-z0-9_.:-]*(\/[A-Za-z0-9_.:-]+)*$/

/** Raises INVALID_ARGUMENT unless a pool's path is a zpool or a dataset of one. */
export function checkPath(pool: PoolConfig): void {
  if (PATH.test(pool.path) && pool.path.length <= MAX_PATH_LENGTH) return

  const path = JSON.stringify(pool.path)
  const problem = `pool path ${path} is not a ZFS pool or dataset of at most ${MAX_PATH_LENGTH} bytes`
  throw new KeelsonError('INVALID_ARGUMENT', problem)
}

/** The zpool a path is in. */
export function zpoolOf(path: string): string {
  return path.split('/', 1)[0] ?? path
}

/** The name of the pool's root dataset. */
export function baseOf(pool: PoolConfig): string {
  return `${pool.path}/keelson`
}

/** A zvol's name, which has the same form as an LVM volume's. */
export { volumeDeviceName as volumeName } from '../device-owner.ts'

/** The name of a deleted volume; `guid` distinguishes volumes that had the same UID. */
export function trashName(removedAt: number, guid: string, uid: string): string {
  return `trash.${removedAt}.${guid}.${uid}`
}

/**
 * The dataset name of a "husk": a deleted volume that ZFS must keep because it still has snapshots.
 */
export function huskName(guid: string, uid: string): string {
  return `husk.${guid}.${uid}`
}

/** Name, after the `@`, of a snapshot that was removed. */
export function trashSnapshotName(removedAt: number, guid: string): string {
  return `trash.${removedAt}.${guid}`
}

/** The role that a dataset's name encodes. `kept` means not deleted. */
export type NamedState =
  | { readonly state: 'kept'; readonly uid: string }
  | { readonly state: 'trash'; readonly removedAt: number; readonly uid?: string }
  | { readonly state: 'husk'; readonly uid: string }

const TRASH = /^trash\.(\d+)\.\d+\.([a-z0-9-]+)$/
const HUSK = /^husk\.\d+\.([a-z0-9-]+)$/
const SNAPSHOT = /^[a-z0-9-]+$/
const TRASH_SNAPSHOT = /^trash\.(\d+)\.\d+$/

/**
 * Parses the last component of a zvol's name into its state: `kept` (a live volume), `trash`
 * (deleted) or `husk` (deleted, but retained for its snapshots). Returns undefined for any other
 * name.
 */
export function parseVolumeName(name: string): NamedState | undefined {
  const liveUid = parseVolumeDeviceName(name)
  if (liveUid !== undefined) return { state: 'kept', uid: liveUid }

  const huskUid = HUSK.exec(name)?.[1]
  if (huskUid !== undefined) return { state: 'husk', uid: huskUid }

  const [, removedAt, uid] = TRASH.exec(name) ?? []
  return uid === undefined ? undefined : { state: 'trash', removedAt: Number(removedAt), uid }
}

/**
 * Parses the part of a snapshot's name after the `@` into its state: `kept` (live) or `trash`
 * (deleted). Returns undefined for any other name.
 */
export function parseSnapshotName(name: string): NamedState | undefined {
  if (SNAPSHOT.test(name)) return { state: 'kept', uid: name }

  const removedAt = TRASH_SNAPSHOT.exec(name)?.[1]
  return removedAt === undefined ? undefined : { state: 'trash', removedAt: Number(removedAt) }
}
