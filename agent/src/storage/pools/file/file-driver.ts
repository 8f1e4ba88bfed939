/**
 * The FILE and FILE_THIN driver: a pool is a directory, and a volume is a file attached as a loop
 * device. It needs only a file system, which suits evaluation, small nodes and tests, and is as
 * safe as the other drivers.
 */
import type { PoolConfig, ReclaimOptions, StorageDriver } from '../driver.ts'
import { assembleStorageDriver, type DriverOptions, driverContext } from '../driver-base.ts'
import { trashCutoff } from '../space.ts'
import { scanSnapshot } from './changed-ranges.ts'
import type { FileContext } from './context.ts'
import { openPoolDirectory } from './pool-directory.ts'
import { listPool, preparePool, removePool } from './pools.ts'
import { createSnapshot, readSnapshot, removeSnapshot } from './snapshots.ts'
import { emptyTrash } from './trash.ts'
import { ensureVolume, readVolume, removeVolume } from './volumes.ts'

/** Creates the driver for this node's FILE and FILE_THIN pools. */
export function createFileDriver(options: DriverOptions): StorageDriver {
  const context: FileContext = {
    ...driverContext(options),
    busy: new Set(),
    capabilities: new Map(),
  }

  return assembleStorageDriver(context, {
    preparePool,
    removePool,
    listPool,
    ensureVolume,
    removeVolume,
    readVolume,
    createSnapshot,
    readSnapshot,
    scanSnapshot,
    removeSnapshot,
    reclaim,
  })
}

/**
 * Destroys deleted volumes and snapshots that have been in the trash for `trashHoldMs` or longer.
 */
async function reclaim(context: FileContext, pool: PoolConfig, options: ReclaimOptions) {
  options.signal?.throwIfAborted()
  const directory = await openPoolDirectory(pool)
  const removedUntil = trashCutoff(context.clock.now(), context.trashHoldMs, options)
  return emptyTrash(context, pool, directory, removedUntil, options.signal)
}
