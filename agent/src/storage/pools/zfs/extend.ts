/** Extends a zpool with the disks that were added to its pool's spec. */
import { realpath } from 'node:fs/promises'
import { KeelsonError } from '@keelson/shared/errors'
import { checkDisksFree } from '../disk-check.ts'
import type { CallOptions, PoolConfig } from '../driver.ts'
import { findAddedDisks } from '../pool-disks.ts'
import { runZfsTool } from './command.ts'
import type { ZfsContext } from './context.ts'
import { listDatasets } from './listing.ts'
import { zpoolOf } from './names.ts'
import { readZpool, type Zpool } from './zpool.ts'
import { disksOfVdevs, releaseDisks } from './zpool-disks.ts'
import { recordDisks, unfinishedDisks } from './zpool-record.ts'
import { redundantGroup } from './zpool-status.ts'

const ADD_TIMEOUT_MS = 10 * 60_000

/**
 * Returns the disks in the pool's spec that should be added to its zpool. Returns none while the
 * zpool is unhealthy, because a new disk may then be meant to replace a failed one.
 */
export async function findDisksToAdd(
  context: ZfsContext,
  pool: PoolConfig,
  { facts, status }: Zpool,
): Promise<string[]> {
  if ((pool.disks ?? []).length === 0 || facts.health !== 'ONLINE') return []

  const members = await disksOfVdevs(status.vdevs.map(({ name }) => name))
  const newDisks = await findAddedDisks(pool.disks ?? [], members)
  if (newDisks.length === 0) return []

  // Only a zpool that Keelson created for this pool is extended, never an adopted one.
  const [root] = await listDatasets(context.runner, [facts.name])
  return root?.marks.madeFor === pool.uid ? newDisks : []
}

/** Adds the spec's new disks, which must be empty. Returns whether the zpool was extended. */
export async function extendZpool(
  context: ZfsContext,
  pool: PoolConfig,
  { signal }: CallOptions,
): Promise<boolean> {
  const name = zpoolOf(pool.path)
  const zpool = await readZpool(context, name)
  const newDisks = zpool ? await findDisksToAdd(context, pool, zpool) : []
  if (zpool === undefined || newDisks.length === 0) return false

  checkKeepsRedundancy(zpool, newDisks)

  // An earlier attempt that crashed may have left ZFS partitions on the new disks. Remove them, or
  // the disks would not count as free.
  const newKernelPaths = await Promise.all(newDisks.map((disk) => realpath(disk)))
  const disksOfEarlierAttempt = await unfinishedDisks(context, pool)
  await releaseDisks(
    context.runner,
    disksOfEarlierAttempt.filter((disk) => newKernelPaths.includes(disk)),
  )

  // The record holds the disks' kernel paths, while ZFS gets the paths from the spec.
  const freeKernelPaths = await checkDisksFree(context.runner, newDisks, { wipe: false, signal })
  await recordDisks(context, pool, freeKernelPaths, zpool.facts.guid)
  context.step('new disks recorded')

  const args = ['add', '-o', 'ashift=12', name, ...newDisks]
  await runZfsTool(context.runner, 'zpool', args, { signal, timeoutMs: ADD_TIMEOUT_MS })
  context.step('zpool extended')
  return true
}

/** Refuses to add single disks to a redundant zpool: losing any top-level vdev loses the zpool. */
function checkKeepsRedundancy({ facts, status }: Zpool, newDisks: readonly string[]): void {
  const redundantVdev = redundantGroup(status)
  if (redundantVdev === undefined) return

  const problem = `zpool ${facts.name} would lose its redundancy by adding`
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `${problem} ${newDisks.join(', ')} beside ${redundantVdev}`,
    {
      details: [`add a redundant vdev manually, such as: zpool add ${facts.name} mirror DISK DISK`],
    },
  )
}
