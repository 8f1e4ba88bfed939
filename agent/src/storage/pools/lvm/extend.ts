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

/** What `extendPool` would do, for `PoolState.repair`; undefined for nothing. */
export async function describeExtension(
  pool: PoolConfig,
  contents: LvmPoolContents,
): Promise<string | undefined> {
  const idle = idleDisks(pool, contents)
  if (idle.length > 0) {
    return `the thin pool does not use ${idle.map(({ path }) => path).join(', ')}`
  }

  return describeAddedDisks(await disksToAdd(pool, contents))
}

/** Adds the disks that the pool lacks, if they are free; returns what is there afterwards. */
export async function extendPool(
  context: LvmContext,
  pool: PoolConfig,
  contents: LvmPoolContents,
  options: CallOptions,
): Promise<LvmPoolContents> {
  const added = await disksToAdd(pool, contents)
  let current = contents
  if (added.length > 0) {
    await releasePendingDisks(context, pool)
    const { signal } = options
    const disks = await checkDisksFree(context.runner, added, { wipe: false, signal })
    await recordPendingDisks(context, pool, disks)
    context.step('new disks checked')

    const group = contents.group.name
    await context.change(group, ['vgextend', group, ...disks], options)
    context.step('volume group extended')
    current = await openPool(context, pool)
  }

  if (idleDisks(pool, current).length === 0) return current

  await extendThinPool(context, pool, current, options)
  return openPool(context, pool)
}

function isExtensible(pool: PoolConfig, { group }: LvmPoolContents): boolean {
  const isMade = parseLvmTags(group.tags).made === pool.uid
  return isMade && group.missingDiskCount === 0 && (pool.disks ?? []).length > 0
}

async function disksToAdd(pool: PoolConfig, contents: LvmPoolContents): Promise<string[]> {
  if (!isExtensible(pool, contents)) return []

  const members = contents.group.disks.map(({ path }) => path)
  return findAddedDisks(pool.disks ?? [], members)
}

/**
 * Disks of the group that its thin pool has not taken yet. It takes whole disks, but for the little
 * that its metadata needs elsewhere.
 */
function idleDisks(pool: PoolConfig, contents: LvmPoolContents): readonly GroupDisk[] {
  if (contents.thinPool === undefined || !isExtensible(pool, contents)) return []
  return contents.group.disks.filter(({ freeBytes, sizeBytes }) => freeBytes > sizeBytes / 2)
}

/** Metadata first, as much as the thin pool would have if it were made now; data gets the rest. */
async function extendThinPool(
  context: LvmContext,
  pool: PoolConfig,
  contents: LvmPoolContents,
  options: CallOptions,
): Promise<void> {
  const { group, thinPool } = contents

  const extend = async (option: string, bytes: number) => {
    const disks = idleDisks(pool, contents).map(({ path }) => path)
    const line = ['lvextend', option, `+${bytes}b`, pool.path, ...disks]
    await context.change(group.name, line, options)
  }

  const { extentBytes, sizeBytes } = group
  const { metadataBytes } = planThinPool({ freeBytes: sizeBytes, extentBytes })
  const addedBytes = metadataBytes - (thinPool?.metadataBytes ?? 0)
  if (addedBytes > 0) {
    await extend('--poolmetadatasize', addedBytes)
    context.step('metadata of the thin pool extended')
  }

  const left = idleDisks(pool, await openPool(context, pool))
  await extend(
    '--size',
    left.reduce((sum, { freeBytes }) => sum + freeBytes, 0),
  )
  context.step('thin pool extended')
}
