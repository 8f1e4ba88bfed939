/** Adopts an existing volume group or thin pool, or creates one from disks. */
import { KeelsonError } from '@keelson/shared/errors'
import { alignUp } from '@keelson/shared/model'
import type { CallOptions, PoolConfig } from '../driver.ts'
import type { LvmPoolContents } from './contents.ts'
import type { LvmContext } from './context.ts'
import { createVolumeGroup } from './disks.ts'
import { requirePoolLocation } from './open-pool.ts'
import type { VolumeGroup } from './report.ts'
import { addTagArgs, parseLvmTags, poolTags } from './tags.ts'

const KIB = 1024
const MIB = 1024 * KIB
const GIB = 1024 * MIB

/**
 * Sets up and tags a new pool's volume group, and its thin pool if it has one. They are created if
 * the pool's spec lists disks, and adopted otherwise. `existing` is the content of the volume
 * group, if the group exists. Can resume after a crash.
 */
export async function preparePoolLocation(
  context: LvmContext,
  pool: PoolConfig,
  existing: LvmPoolContents | undefined,
  options: CallOptions,
): Promise<void> {
  const location = requirePoolLocation(pool)
  const hasDisks = (pool.disks ?? []).length > 0
  checkCanCreateOrAdopt(pool, location.group, existing, { hasDisks })

  if (location.thinPool === undefined) {
    // A thick pool's ownership tags go on the volume group. The `made` tag records that Keelson
    // created the group for this pool, and may therefore delete it with the pool.
    const tags = { ...poolTags(pool), made: hasDisks ? pool.uid : undefined }
    if (existing === undefined) return createVolumeGroup(context, pool, tags, options)

    await context.change(location.group, ['vgchange', ...addTagArgs(tags), location.group], options)
  } else {
    // A thin pool's ownership tags go on the thin pool LV, so a new group gets no `pool` tag.
    if (existing === undefined) {
      const tags = { cluster: pool.clusterId, made: pool.uid }
      await createVolumeGroup(context, pool, tags, options)
    }

    if (existing?.thinPool === undefined) {
      await createThinPool(context, pool, /* mayCreate */ hasDisks, options)
    } else {
      const command = ['lvchange', ...addTagArgs(poolTags(pool)), pool.path]
      await context.change(location.group, command, options)
    }
  }

  context.step('pool marked')
}

/**
 * Throws FAILED_PRECONDITION if a new pool's spec does not fit the node. A spec with disks creates
 * its volume group, so the name must be free. A spec without disks needs a group to adopt.
 */
function checkCanCreateOrAdopt(
  pool: PoolConfig,
  groupName: string,
  existing: LvmPoolContents | undefined,
  { hasDisks }: { readonly hasDisks: boolean },
): void {
  if (existing === undefined) {
    if (hasDisks) return

    throw new KeelsonError('FAILED_PRECONDITION', `there is no volume group ${groupName}`, {
      details: ['specify disks to create it on, or name an existing volume group'],
    })
  }

  const { made: createdForPoolUid } = parseLvmTags(existing.group.tags)
  const isFromInterruptedAttempt = createdForPoolUid === pool.uid
  if (hasDisks && !isFromInterruptedAttempt) {
    throw new KeelsonError('FAILED_PRECONDITION', `volume group ${groupName} already exists`, {
      details: ['omit the disks to adopt it, or choose another volume group name'],
    })
  }
}

/**
 * Creates a thin pool from all free space in its volume group. `mayCreate` is false for an adopted
 * group: the call then fails with instructions for creating the thin pool manually.
 */
async function createThinPool(
  context: LvmContext,
  pool: PoolConfig,
  mayCreate: boolean,
  options: CallOptions,
): Promise<void> {
  const { group: groupName, thinPool = '' } = requirePoolLocation(pool)
  const group = await context.readGroup(groupName)
  if (!mayCreate || group === undefined) {
    throw new KeelsonError('FAILED_PRECONDITION', `there is no thin pool ${pool.path}`, {
      details: [`create it with: lvcreate --type thin-pool -l 90%FREE -n ${thinPool} ${groupName}`],
    })
  }

  // The caller found no thin pool of this name, so any LV that has it is of another type.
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
  const identity = ['--name', thinPool, ...addTagArgs(poolTags(pool))]
  const command = ['lvcreate', '--yes', '--type', 'thin-pool', ...identity, ...sizes, ...behaviour]
  await context.change(groupName, [...command, groupName], options)
  context.step('thin pool created')
}

/** Sizes of a thin pool. */
export interface ThinPoolLayout {
  readonly dataBytes: number
  readonly metadataBytes: number
  readonly chunkBytes: number
}

/** LVM's own limit is 15.81 GiB. */
const MAX_METADATA_BYTES = 15.75 * GIB
/** An allocated chunk needs about 50 bytes of metadata; twice that allows for snapshots. */
const METADATA_BYTES_PER_CHUNK = 128

/**
 * Divides the free space of a group into data, metadata, and a spare of the metadata for repairs.
 * Small chunks share more between snapshots but need more metadata, so the chunk size is doubled
 * only until the metadata fits. Pure.
 */
export function planThinPool(
  group: Pick<VolumeGroup, 'freeBytes' | 'extentBytes'>,
): ThinPoolLayout {
  const metadataBytesFor = (chunkBytes: number) =>
    Math.ceil(group.freeBytes / chunkBytes) * METADATA_BYTES_PER_CHUNK

  let chunkBytes = 64 * KIB
  while (metadataBytesFor(chunkBytes) > MAX_METADATA_BYTES) chunkBytes *= 2

  const wantedBytes = Math.max(metadataBytesFor(chunkBytes), 8 * MIB)
  const metadataBytes = alignUp(wantedBytes, group.extentBytes)
  const dataBytes = group.freeBytes - 2 * metadataBytes
  if (dataBytes > 0) return { dataBytes, metadataBytes, chunkBytes }
  throw new KeelsonError('RESOURCE_EXHAUSTED', 'the disks are too small for a thin pool')
}
