/** Reads a ZFS pool's capacity and the health of its zpool. */
import type { PoolConfig, PoolState } from '../driver.ts'
import { describeAddedDisks } from '../pool-disks.ts'
import type { ZfsPoolContents } from './contents.ts'
import type { ZfsContext } from './context.ts'
import { findLackingDisks } from './extend.ts'
import { listDatasets } from './listing.ts'
import { zpoolOf } from './names.ts'
import { trashBytes } from './trash.ts'
import { readZpool } from './zpool.ts'
import { type ZpoolFacts, zpoolWarnings } from './zpool-status.ts'

/** Reads the pool's state, given what is in it. */
export async function readPoolState(
  context: ZfsContext,
  pool: PoolConfig,
  contents: ZfsPoolContents,
): Promise<PoolState> {
  const zpool = await readZpool(context, zpoolOf(pool.path))
  const repair = zpool && describeAddedDisks(await findLackingDisks(context, pool, zpool))
  const freeBytes = contents.base.availableBytes
  return {
    totalBytes: zpool === undefined ? freeBytes : await readCapacity(context, zpool.facts),
    freeBytes,
    trashBytes: trashBytes(contents),
    filesystem: 'zfs',
    supportsReflink: true,
    sharedSpace: `zpool ${zpoolOf(pool.path)}`,
    ...(repair && { repair }),
    warnings: zpool === undefined ? [] : zpoolWarnings(zpool.facts, zpool.status),
  }
}

/**
 * What a zpool can hold, its own reserve and redundancy aside. It changes only with the disks,
 * whose sum every call reads anyway.
 */
async function readCapacity(context: ZfsContext, facts: ZpoolFacts): Promise<number> {
  const key = `${facts.guid}:${facts.rawBytes}`
  const known = context.capacities.get(key)
  if (known !== undefined) return known

  const [root] = await listDatasets(context.runner, [facts.name])
  const capacityBytes = (root?.usedBytes ?? 0) + (root?.availableBytes ?? 0)
  context.capacities.set(key, capacityBytes)
  return capacityBytes
}
