/** Creates a volume in an LVM pool, empty or from a snapshot. */
import { KeelsonError } from '@keelson/shared/errors'
import { alignUp } from '@keelson/shared/model'
import { checkSource, lostVolumeError } from '../checks.ts'
import { volumeDeviceName } from '../device-owner.ts'
import type { CallOptions, PoolConfig, VolumeConfig } from '../driver.ts'
import { listRecords } from '../volume-records.ts'
import { withActiveSnapshot } from './activation.ts'
import {
  createFilledVolume,
  createThinSnapshot,
  createThinVolume,
  type NewVolume,
} from './allocate.ts'
import type { LvmPoolContents, StoredItem } from './contents.ts'
import type { LvmContext } from './context.ts'
import { copyDevice, zeroDevice } from './device.ts'
import type { LogicalVolume } from './report.ts'
import { allocatedBytesOf, requestedSizeOf, sizeTagOf } from './sizes.ts'
import type { LvmTags } from './tags.ts'
import { withSpace } from './trash.ts'
import { enableZeroing } from './zeroing.ts'

/** Creates an active volume, either empty or from its source snapshot. */
export async function createVolume(
  context: LvmContext,
  pool: PoolConfig,
  contents: LvmPoolContents,
  desired: VolumeConfig,
  options: CallOptions,
): Promise<StoredItem> {
  // If the coordinator (`provisioned`) or the node's records say that the volume has existed, its
  // data is lost. An empty replacement would hide that loss.
  if (desired.provisioned || (await listRecords(context, pool)).includes(desired.uid)) {
    throw lostVolumeError(pool, desired.uid, recoveryHints(contents, desired.uid))
  }

  const source = findSource(pool, contents, desired)
  const deviceBytes = alignUp(desired.sizeBytes, contents.group.extentBytes)
  const tags: LvmTags = {
    pool: pool.uid,
    cluster: pool.clusterId,
    name: desired.name,
    size: sizeTagOf(contents.group, desired.sizeBytes),
    backing: desired.backing ? 'yes' : undefined,
  }

  const name = volumeDeviceName(desired.uid)
  const volume = { name, marks: tags, deviceBytes }
  await enableZeroing(context, contents, options)

  // A thin volume takes no space until it is written.
  const isThin = contents.thinPool !== undefined
  const request = { what: `volume ${desired.name}`, neededBytes: isThin ? 0 : deviceBytes }
  return withSpace(context, pool, contents, request, async () => {
    if (isThin) return createThin(context, contents, desired.uid, volume, source, options)

    await createThick(context, pool, contents, volume, source, options)
    return describeNewVolume(desired.uid, tags, { name, sizeBytes: deviceBytes })
  })
}

/** Creates a thin volume: empty, or as a writable clone of the snapshot `source`. */
async function createThin(
  context: LvmContext,
  contents: LvmPoolContents,
  uid: string,
  volume: NewVolume,
  source: StoredItem | undefined,
  options: CallOptions,
): Promise<StoredItem> {
  const { name, marks: tags, deviceBytes } = volume
  const poolName = contents.thinPool?.name
  if (source === undefined) {
    await createThinVolume(context, contents, volume, options)
    return describeNewVolume(uid, tags, { name, sizeBytes: deviceBytes, poolName })
  }

  // A clone starts at its source's size. If that is not the requested size, the clone also keeps
  // the source's size tag, and `ensureVolume` grows it afterwards.
  const { sizeBytes } = source.volume
  const hasRequestedSize = sizeBytes === deviceBytes
  const cloneTags = { ...tags, size: hasRequestedSize ? tags.size : source.marks.size }
  const clone = { name, marks: cloneTags, isActive: true }
  await createThinSnapshot(context, contents, source.volume, clone, options)

  const allocatedFraction = allocatedBytesOf(source) / sizeBytes
  return describeNewVolume(uid, cloneTags, {
    name,
    sizeBytes,
    poolName,
    dataShare: allocatedFraction,
  })
}

/**
 * Creates a thick volume. Copies the snapshot `source` into it, if there is one, and zeroes the
 * rest so that no data of deleted volumes is exposed.
 */
async function createThick(
  context: LvmContext,
  pool: PoolConfig,
  contents: LvmPoolContents,
  volume: NewVolume,
  source: StoredItem | undefined,
  options: CallOptions,
): Promise<void> {
  const group = contents.group.name

  const fill = async (path: string) => {
    const sourceBytes = source?.volume.sizeBytes ?? 0
    if (source !== undefined) {
      await withActiveSnapshot(context, group, source.volume.name, (sourcePath) =>
        copyDevice(context, sourcePath, path, sourceBytes, options),
      )
    }

    // `sizeBytes` is where the zeroing ends, not its length.
    const remainder = { offsetBytes: sourceBytes, sizeBytes: volume.deviceBytes }
    await zeroDevice(context, path, remainder, options)
  }

  await createFilledVolume(context, pool, contents, { ...volume, isActive: true }, fill, options)
}

/**
 * Finds the snapshot that a new volume is restored from; undefined for an empty volume. Throws if
 * the snapshot is missing or larger than the volume.
 */
function findSource(
  pool: PoolConfig,
  contents: LvmPoolContents,
  desired: VolumeConfig,
): StoredItem | undefined {
  const uid = desired.sourceSnapshotUid
  if (uid === undefined) return undefined

  const source = contents.snapshots.find((snapshot) => snapshot.uid === uid)
  if (source === undefined) {
    const problem = `volume ${desired.name} starts from snapshot ${uid}`
    throw new KeelsonError('NOT_FOUND', `${problem}, which is not in pool ${pool.name}`)
  }

  const sizeBytes = requestedSizeOf(contents.group, source)
  checkSource(desired, { name: source.marks.name ?? uid, sizeBytes })
  return source
}

/** Recovery hints for a volume that was deleted by mistake and is still in the trash. */
function recoveryHints({ group, trash }: LvmPoolContents, uid: string): string[] {
  const name = volumeDeviceName(uid)
  return trash
    .filter((item) => item.volume.name.endsWith(`.${name}`))
    .map((item) => `lvrename ${group.name} ${item.volume.name} ${name} restores its data`)
}

/** Describes a volume that was just created, without reading the volume group again. */
function describeNewVolume(
  uid: string,
  tags: LvmTags,
  attributes: Pick<LogicalVolume, 'name' | 'sizeBytes'> & Partial<LogicalVolume>,
): StoredItem {
  const volume: LogicalVolume = {
    tags: [],
    isActive: true,
    skipsActivation: true,
    isThinPool: false,
    poolName: undefined,
    origin: undefined,
    dataShare: undefined,
    metadataShare: undefined,
    metadataBytes: 0,
    ranges: [],
    errorsWhenFull: false,
    zeroes: false,
    problems: [],
    ...attributes,
  }

  return { uid, marks: tags, volume }
}
