/** Reads a ZFS pool's capacity and the health of its zpool. */
import type { PoolConfig, PoolState } from '../driver.ts'
import { describeAddedDisks } from '../pool-disks.ts'
import type { ZfsPoolContents } from './contents.ts'
import type { ZfsContext } from './context.ts'
import { findDisksToAdd } from './extend.ts'
import { listDatasets } from './listing.ts'
import { zpoolOf } from './names.ts'
import { trashBytes } from './trash.ts'
import { readZpool } from './zpool.ts'
import { type ZpoolSummary, zpoolWarnings } from './zpool-status.ts'

/** Reads a pool's capacity and warnings, given its contents. */
export async function readPoolState(
  context: ZfsContext,
  pool: PoolConfig,
  contents: ZfsPoolContents,
): Promise<PoolState> {
  // Undefined only if the zpool has been exported or destroyed since `contents` was read.
  const zpool = await readZpool(context, zpoolOf(pool.path))

  // Disks in the spec that the zpool lacks are reported as a repair for `preparePool` to make.
  const repair = zpool && describeAddedDisks(await findDisksToAdd(context, pool, zpool))
  const freeBytes = contents.base.availableBytes
  return {
    totalBytes: zpool === undefined ? freeBytes : await readCapacity(context, zpool.facts),
    freeBytes,
    trashBytes: trashBytes(contents),
    filesystem: 'zfs',
    supportsReflink: true, // Snapshots share blocks with their volume.
    // Pools with the same value here draw on the same free space.
    sharedSpace: `zpool ${zpoolOf(pool.path)}`,
    ...(repair && { repair }),
    warnings: zpool === undefined ? [] : zpoolWarnings(zpool.facts, zpool.status),
  }
}

/**
 * A zpool's usable capacity, excluding redundancy and ZFS's own reserve. Cached by the raw size,
 * which every call reads anyway, because the capacity changes only with the disks.
 */
async function readCapacity(context: ZfsContext, zpool: ZpoolSummary): Promise<number> {
  const key = `${zpool.guid}:${zpool.rawBytes}`
  const cached = context.capacities.get(key)
  if (cached !== undefined) return cached

  const [root] = await listDatasets(context.runner, [zpool.name])
  const capacityBytes = (root?.usedBytes ?? 0) + (root?.availableBytes ?? 0)
  context.capacities.set(key, capacityBytes)
  return capacityBytes
}
