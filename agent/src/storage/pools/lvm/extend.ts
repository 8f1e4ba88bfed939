/**
 * Extends an LVM pool with disks added to its spec, if Keelson created the volume group. Nothing is
 * added while a disk is missing: the new disk could be that one, with a damaged label and intact
 * data.
 */
import { checkDisksFree } from '../disk-check.ts'
import type { CallOptions, PoolConfig } from '../driver.ts'
import { describeAddedDisks, findAddedDisks } from '../pool-disks.ts'
import type { LvmPoolContents } from './contents.ts'
import type { LvmContext } from './context.ts'
import { recordPendingDisks, releasePendingDisks } from './disks.ts'
import { openPool } from './open-pool.ts'
import { planThinPool } from './prepare-group.ts'
import type { GroupDisk } from './report.ts'
import { parseLvmTags } from './tags.ts'

/**
 * Describes why the pool needs extending: its thin pool does not cover a disk of the volume group,
 * or a disk in its spec is not in the group yet. Returns undefined if neither applies.
 */
export async function describeExtension(
  pool: PoolConfig,
  contents: LvmPoolContents,
): Promise<string | undefined> {
  const unused = unusedDisks(pool, contents)
  if (unused.length > 0) {
    return `the thin pool does not use ${unused.map(({ path }) => path).join(', ')}`
  }

  return describeAddedDisks(await disksToAdd(pool, contents))
}

/** Adds the spec's new disks, which must be empty, and returns the pool's updated contents. */
export async function extendPool(
  context: LvmContext,
  pool: PoolConfig,
  contents: LvmPoolContents,
  options: CallOptions,
): Promise<LvmPoolContents> {
  const newDisks = await disksToAdd(pool, contents)
  let current = contents
  if (newDisks.length > 0) {
    // An earlier attempt that crashed may have left PV labels, which would fail the check below.
    await releasePendingDisks(context, pool)
    const { signal } = options
    const disks = await checkDisksFree(context.runner, newDisks, { wipe: false, signal })
    await recordPendingDisks(context, pool, disks)
    context.step('new disks checked')

    const group = contents.group.name
    await context.change(group, ['vgextend', group, ...disks], options)
    context.step('volume group extended')
    current = await openPool(context, pool)
  }

  // A thin pool must also grow onto the added disks, including any added just before a crash.
  if (unusedDisks(pool, current).length === 0) return current

  await extendThinPool(context, pool, current, options)
  return openPool(context, pool)
}

/**
 * Whether Keelson may add disks to the volume group. It must have created the group for this pool
 * (the `made` tag). No disk may be missing, because a disk that looks new could be the missing one,
 * with a damaged label and intact data.
 */
function isExtensible(pool: PoolConfig, { group }: LvmPoolContents): boolean {
  const wasCreatedForPool = parseLvmTags(group.tags).made === pool.uid
  return wasCreatedForPool && group.missingDiskCount === 0 && (pool.disks ?? []).length > 0
}

/**
 * The disks in the pool's spec that are not in its volume group yet; none if the group may not be
 * extended.
 */
async function disksToAdd(pool: PoolConfig, contents: LvmPoolContents): Promise<string[]> {
  if (!isExtensible(pool, contents)) return []

  const members = contents.group.disks.map(({ path }) => path)
  return findAddedDisks(pool.disks ?? [], members)
}

/**
 * Disks of the volume group that the thin pool has not been extended onto. Its data takes whole
 * disks and its metadata is small, so a disk that is more than half free counts as unused.
 */
function unusedDisks(pool: PoolConfig, contents: LvmPoolContents): readonly GroupDisk[] {
  if (contents.thinPool === undefined || !isExtensible(pool, contents)) return []
  return contents.group.disks.filter(({ freeBytes, sizeBytes }) => freeBytes > sizeBytes / 2)
}

/**
 * Grows a thin pool onto the disks of its volume group that it does not use yet. First grows the
 * metadata to the size that a new thin pool on the whole group would get, then gives the remaining
 * space to the data.
 */
async function extendThinPool(
  context: LvmContext,
  pool: PoolConfig,
  contents: LvmPoolContents,
  options: CallOptions,
): Promise<void> {
  const { group, thinPool } = contents

  const extend = async (sizeOption: string, bytes: number) => {
    const disks = unusedDisks(pool, contents).map(({ path }) => path)
    const command = ['lvextend', sizeOption, `+${bytes}b`, pool.path, ...disks]
    await context.change(group.name, command, options)
  }

  const { extentBytes, sizeBytes: groupBytes } = group
  const { metadataBytes: wantedBytes } = planThinPool({ freeBytes: groupBytes, extentBytes })
  const addedMetadataBytes = wantedBytes - (thinPool?.metadataBytes ?? 0)
  if (addedMetadataBytes > 0) {
    await extend('--poolmetadatasize', addedMetadataBytes)
    context.step('metadata of the thin pool extended')
  }

  // Read the group again, because the metadata may have taken some of the free space.
  const remainingDisks = unusedDisks(pool, await openPool(context, pool))
  const remainingBytes = remainingDisks.reduce((sum, { freeBytes }) => sum + freeBytes, 0)
  await extend('--size', remainingBytes)
  context.step('thin pool extended')
}
