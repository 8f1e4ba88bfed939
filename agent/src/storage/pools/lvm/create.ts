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
import { sizeOf, sizeTagOf, takenBytes } from './sizes.ts'
import type { LvmTags } from './tags.ts'
import { withSpace } from './trash.ts'
import { enableZeroing } from './zeroing.ts'

/** Creates a volume, from a snapshot where one is named; it is active afterwards. */
export async function createVolume(
  context: LvmContext,
  pool: PoolConfig,
  contents: LvmPoolContents,
  wanted: VolumeConfig,
  options: CallOptions,
): Promise<StoredItem> {
  if (wanted.provisioned || (await listRecords(context, pool)).includes(wanted.uid)) {
    throw lostVolumeError(pool, wanted.uid, rescueHints(contents, wanted.uid))
  }

  const source = findSource(pool, contents, wanted)
  const deviceBytes = alignUp(wanted.sizeBytes, contents.group.extentBytes)
  const marks: LvmTags = {
    pool: pool.uid,
    cluster: pool.clusterId,
    name: wanted.name,
    size: sizeTagOf(contents.group, wanted.sizeBytes),
    backing: wanted.backing ? 'yes' : undefined,
  }

  const name = volumeDeviceName(wanted.uid)
  const volume = { name, marks, deviceBytes }
  await enableZeroing(context, contents, options)

  const isThin = contents.thinPool !== undefined
  const request = { what: `volume ${wanted.name}`, neededBytes: isThin ? 0 : deviceBytes }
  return withSpace(context, pool, contents, request, async () => {
    if (isThin) return createThin(context, contents, wanted.uid, volume, source, options)

    await createThick(context, pool, contents, volume, source, options)
    return stored(wanted.uid, marks, { name, sizeBytes: deviceBytes })
  })
}

async function createThin(
  context: LvmContext,
  contents: LvmPoolContents,
  uid: string,
  volume: NewVolume,
  source: StoredItem | undefined,
  options: CallOptions,
): Promise<StoredItem> {
  const { name, marks, deviceBytes } = volume
  const poolName = contents.thinPool?.name
  if (source === undefined) {
    await createThinVolume(context, contents, volume, options)
    return stored(uid, marks, { name, sizeBytes: deviceBytes, poolName })
  }

  // Larger than its source it becomes like any other volume, by growing.
  const { sizeBytes } = source.volume
  const sourceMarks = { ...marks, size: sizeBytes === deviceBytes ? marks.size : source.marks.size }
  const shared = { name, marks: sourceMarks, isActive: true }
  await createThinSnapshot(context, contents, source.volume, shared, options)

  const dataShare = takenBytes(source) / sizeBytes
  return stored(uid, sourceMarks, { name, sizeBytes, poolName, dataShare })
}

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
    const copiedBytes = source?.volume.sizeBytes ?? 0
    if (source !== undefined) {
      await withActiveSnapshot(context, group, source.volume.name, (from) =>
        copyDevice(context, from, path, copiedBytes, options),
      )
    }

    const rest = { offsetBytes: copiedBytes, sizeBytes: volume.deviceBytes }
    await zeroDevice(context, path, rest, options)
  }

  await createFilledVolume(context, pool, contents, { ...volume, isActive: true }, fill, options)
}

function findSource(
  pool: PoolConfig,
  contents: LvmPoolContents,
  wanted: VolumeConfig,
): StoredItem | undefined {
  const uid = wanted.sourceSnapshotUid
  if (uid === undefined) return undefined

  const source = contents.snapshots.find((snapshot) => snapshot.uid === uid)
  if (source === undefined) {
    const problem = `volume ${wanted.name} starts from snapshot ${uid}`
    throw new KeelsonError('NOT_FOUND', `${problem}, which is not in pool ${pool.name}`)
  }

  const sizeBytes = sizeOf(contents.group, source)
  checkSource(wanted, { name: source.marks.name ?? uid, sizeBytes })
  return source
}

/** A volume that was removed in error can still be in the trash. */
function rescueHints({ group, trash }: LvmPoolContents, uid: string): string[] {
  const name = volumeDeviceName(uid)
  return trash
    .filter((item) => item.volume.name.endsWith(`.${name}`))
    .map((item) => `lvrename ${group.name} ${item.volume.name} ${name} brings its data back`)
}

/** What the next reading will show of a volume that was just made. */
function stored(
  uid: string,
  marks: LvmTags,
  facts: Pick<LogicalVolume, 'name' | 'sizeBytes'> & Partial<LogicalVolume>,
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
    ...facts,
  }

  return { uid, marks, volume }
}
