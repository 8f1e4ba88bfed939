/**
 * The FILE and FILE_THIN driver: a pool is a directory, a volume a file of it attached as a loop
 * device. It needs nothing but a file system, which makes it the driver of first steps, of small
 * hosts and of tests; it is no less careful with data than the others.
 */
import type { CallOptions, PoolConfig, StorageDriver } from '../driver.ts'
import { type DriverOptions, driverContext, driverOf } from '../driver-base.ts'
import { scanSnapshot } from './changed-ranges.ts'
import type { FileContext } from './context.ts'
import { openPoolDirectory } from './pool-directory.ts'
import { listPool, preparePool, removePool } from './pools.ts'
import { createSnapshot, readSnapshot, removeSnapshot } from './snapshots.ts'
import { emptyTrash } from './trash.ts'
import { ensureVolume, removeVolume } from './volumes.ts'

/** A driver of this host's FILE and FILE_THIN pools. */
export function createFileDriver(options: DriverOptions): StorageDriver {
  const context: FileContext = {
    ...driverContext(options),
    busy: new Set(),
    capabilities: new Map(),
  }
  return driverOf(context, {
    preparePool,
    removePool,
    listPool,
    ensureVolume,
    removeVolume,
    createSnapshot,
    readSnapshot,
    scanSnapshot,
    removeSnapshot,
    reclaim,
  })
}

async function reclaim(context: FileContext, pool: PoolConfig, call: CallOptions) {
  call.signal?.throwIfAborted()
  const directory = await openPoolDirectory(pool)
  const removedUntil = context.clock.now() - context.trashHoldMs
  return emptyTrash(context, pool, directory, removedUntil, call.signal)
}
