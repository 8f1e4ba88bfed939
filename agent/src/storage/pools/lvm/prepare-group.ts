/** Adopts an existing volume group or thin pool, or creates one from disks. */
import { KeelsonError } from '@keelson/shared/errors'
import { alignUp } from '@keelson/shared/model'
import type { CallOptions, PoolConfig } from '../driver.ts'
import type { LvmPoolContents } from './contents.ts'
import type { LvmContext } from './context.ts'
import { createVolumeGroup } from './disks.ts'
import { requirePoolLocation } from './open-pool.ts'
import type { VolumeGroup } from './report.ts'
import { addTags, parseLvmTags, poolMarks } from './tags.ts'

const KIB = 1024
const MIB = 1024 * KIB
const GIB = 1024 * MIB

/** Tags the pool's location once it exists. Resumes after a crash. */
export async function preparePoolLocation(
  context: LvmContext,
  pool: PoolConfig,
  found: LvmPoolContents | undefined,
  options: CallOptions,
): Promise<void> {
  const place = requirePoolLocation(pool)
  const hasDisks = (pool.disks ?? []).length > 0
  const isOwn = found !== undefined && parseLvmTags(found.group.tags).made === pool.uid
  if (hasDisks && found !== undefined && !isOwn) {
    throw new KeelsonError('FAILED_PRECONDITION', `volume group ${place.group} already exists`, {
      details: ['omit the disks to adopt it, or choose another volume group name'],
    })
  }

  if (!hasDisks && found === undefined) {
    throw new KeelsonError('FAILED_PRECONDITION', `there is no volume group ${place.group}`, {
      details: ['specify disks to create it on, or name an existing volume group'],
    })
  }

  if (place.thinPool === undefined) {
    const marks = { ...poolMarks(pool), made: hasDisks ? pool.uid : undefined }
    if (found === undefined) return createVolumeGroup(context, pool, marks, options)

    await context.change(place.group, ['vgchange', ...addTags(marks), place.group], options)
  } else {
    if (found === undefined) {
      const marks = { cluster: pool.clusterId, made: pool.uid }
      await createVolumeGroup(context, pool, marks, options)
    }

    if (found?.thinPool === undefined) {
      await makeThinPool(context, pool, hasDisks, options)
    } else {
      const line = ['lvchange', ...addTags(poolMarks(pool)), pool.path]
      await context.change(place.group, line, options)
    }
  }

  context.step('pool marked')
}

/** A thin pool that takes all of its group. */
async function makeThinPool(
  context: LvmContext,
  pool: PoolConfig,
  isWanted: boolean,
  options: CallOptions,
): Promise<void> {
  const { group: groupName, thinPool = '' } = requirePoolLocation(pool)
  const group = await context.readGroup(groupName)
  if (!isWanted || group === undefined) {
    throw new KeelsonError('FAILED_PRECONDITION', `there is no thin pool ${pool.path}`, {
      details: [`create it with: lvcreate --type thin-pool -l 90%FREE -n ${thinPool} ${groupName}`],
    })
  }

  if (group.volumes.some((volume) => volume.name === thinPool)) {
    throw new KeelsonError('FAILED_PRECONDITION', `${pool.path} is not a thin pool`)
  }

  const layout = planThinPool(group)
  const sizes = [
    '--size',
    `${layout.dataBytes}b`,
    '--chunksize',
    `${layout.chunkBytes}b`,
    '--poolmetadatasize',
    `${layout.metadataBytes}b`,
    '--poolmetadataspare',
    'y',
  ]

  const behaviour = ['--zero', 'y', '--discards', 'passdown']
  const identity = ['--name', thinPool, ...addTags(poolMarks(pool))]
  const line = ['lvcreate', '--yes', '--type', 'thin-pool', ...identity, ...sizes, ...behaviour]
  await context.change(groupName, [...line, groupName], options)
  context.step('thin pool created')
}

/** Sizes of a thin pool. */
export interface ThinPoolLayout {
  readonly dataBytes: number
  readonly metadataBytes: number
  readonly chunkBytes: number
}

/** LVM's own limit is 15.81 GiB. */
const MOST_METADATA_BYTES = 15.75 * GIB
/** An allocated chunk needs about 50 bytes of metadata; twice that allows for snapshots. */
const RECORD_BYTES = 128

/**
 * Divides the free space of a group into data, metadata, and a spare of the metadata for repairs.
 * Small chunks share more between snapshots, but need more records: they grow when the records
 * would not fit otherwise. Pure.
 */
export function planThinPool(
  group: Pick<VolumeGroup, 'freeBytes' | 'extentBytes'>,
): ThinPoolLayout {
  const recordBytes = (chunkBytes: number) => Math.ceil(group.freeBytes / chunkBytes) * RECORD_BYTES
  let chunkBytes = 64 * KIB
  while (recordBytes(chunkBytes) > MOST_METADATA_BYTES) chunkBytes *= 2
  const wantedBytes = Math.max(recordBytes(chunkBytes), 8 * MIB)
  const metadataBytes = alignUp(wantedBytes, group.extentBytes)
  const dataBytes = group.freeBytes - 2 * metadataBytes
  if (dataBytes > 0) return { dataBytes, metadataBytes, chunkBytes }
  throw new KeelsonError('RESOURCE_EXHAUSTED', 'the disks are too small for a thin pool')
}
