/** Reads a prepared ZFS pool and verifies its ownership. */
import { assert, KeelsonError } from '@keelson/shared/errors'
import { checkUid, vanishedPoolError } from '../checks.ts'
import type { PoolConfig } from '../driver.ts'
import { classifyDatasets, type ZfsPoolContents } from './contents.ts'
import type { ZfsContext } from './context.ts'
import { baseOf, checkPath, zpoolOf } from './names.ts'
import { readKernelState } from './zpool.ts'

/**
 * Reads a pool. Throws FAILED_PRECONDITION if it is missing or belongs to another pool, and
 * UNAVAILABLE if its zpool is suspended. Detects a missing or suspended zpool without starting a
 * process.
 */
export async function openPool(context: ZfsContext, pool: PoolConfig): Promise<ZfsPoolContents> {
  const contents = await findPool(context, pool)
  if (contents === undefined) throw vanishedPoolError(pool)
  return contents
}

/** Reads a pool; undefined if its zpool is not imported or has no managed dataset at the path. */
export async function findPool(
  context: ZfsContext,
  pool: PoolConfig,
): Promise<ZfsPoolContents | undefined> {
  checkPool(pool)
  const zpool = zpoolOf(pool.path)
  const state = await readKernelState(zpool)
  if (state === undefined) return undefined

  // Commands on a suspended zpool fail or hang.
  if (state === 'SUSPENDED') {
    throw new KeelsonError(
      'UNAVAILABLE',
      `zpool ${zpool} is suspended: its disks are not responding`,
      {
        details: [`reconnect the disks, then run: zpool clear ${zpool}`],
      },
    )
  }

  return classifyDatasets(pool, await context.listTree(baseOf(pool)))
}

/** Throws INVALID_ARGUMENT if the pool's UID or path is malformed. */
export function checkPool(pool: PoolConfig): void {
  assert(pool.kind === 'ZFS' || pool.kind === 'ZFS_THIN', `not a ZFS pool: ${pool.kind}`)
  checkUid('pool', pool.uid)
  checkPath(pool)
}
