/**
 * The storage driver for ZFS and ZFS_THIN pools. A pool is a dataset in a zpool, and a volume is a
 * zvol below it. Snapshots and clones share blocks. The zpool is either adopted unchanged, or
 * created from disks and destroyed with the pool.
 */
import { createKeyedQueue } from '@keelson/shared/runtime'
import { coalesceCalls } from '../coalesce-calls.ts'
import type { PoolConfig, ReclaimOptions, StorageDriver } from '../driver.ts'
import { assembleStorageDriver, type DriverOptions, driverContext } from '../driver-base.ts'
import { trashCutoff } from '../space.ts'
import { scanSnapshot } from './changed-ranges.ts'
import type { ZfsContext } from './context.ts'
import { listTree } from './listing.ts'
import { listPool, preparePool, removePool } from './pools.ts'
import { createSnapshot, readSnapshot, removeSnapshot } from './snapshots.ts'
import { emptyTrash } from './trash.ts'
import { ensureVolume, readVolume, removeVolume } from './volumes.ts'

/** Creates the driver for ZFS and ZFS_THIN pools. Needs OpenZFS 2.1 or later. */
export function createZfsStorage(options: DriverOptions): StorageDriver {
  const context: ZfsContext = {
    ...driverContext(options),
    listTree: coalesceCalls((name) => listTree(options.runner, name)),
    trashQueue: createKeyedQueue(/* concurrency */ Number.POSITIVE_INFINITY),
    cloneQueue: createKeyedQueue(/* concurrency */ Number.POSITIVE_INFINITY),
    readers: new Map(),
    knownDevices: new Map(),
    capacities: new Map(),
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
async function reclaim(context: ZfsContext, pool: PoolConfig, options: ReclaimOptions) {
  const removedUntil = trashCutoff(context.clock.now(), context.trashHoldMs, options)
  return emptyTrash(context, pool, removedUntil, options.signal)
}
