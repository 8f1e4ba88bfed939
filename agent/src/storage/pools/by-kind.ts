/**
 * A StorageDriver that dispatches each call to the file, LVM or ZFS driver, according to the pool's
 * type.
 */
import { type Code, KeelsonError } from '@keelson/shared/errors'
import type { PoolConfig, PoolKind, StorageDriver } from './driver.ts'
import { readPoolRecord } from './pool-record.ts'

/** Error codes of permanent failures, which a retry would not fix. */
const PERMANENT_ERROR_CODES: ReadonlySet<Code> = new Set<Code>([
  'FAILED_PRECONDITION',
  'INVALID_ARGUMENT',
  'PERMISSION_DENIED',
])

/**
 * Creates a driver that dispatches by pool kind. An unsupported kind throws FAILED_PRECONDITION.
 *
 * Removing a pool that was never created (it has no record in `stateDirectory`) ignores permanent
 * errors. Otherwise the obstacle to its creation, such as another pool at the same path, would also
 * block its deletion.
 */
export function createStorageByKind(
  drivers: ReadonlyMap<PoolKind, StorageDriver>,
  stateDirectory: string,
): StorageDriver {
  const driverFor = ({ kind, name }: PoolConfig): StorageDriver => {
    const driver = drivers.get(kind)
    if (driver) return driver
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `this node cannot provide pool ${name}: ${kind} is not supported`,
    )
  }

  return {
    preparePool: async (pool, options) => driverFor(pool).preparePool(pool, options),
    async removePool(pool, options) {
      try {
        await driverFor(pool).removePool(pool, options)
      } catch (error) {
        const { code, reason } = KeelsonError.from(error)
        // `in-use` has a permanent error's code, but lasts only until the storage is released.
        if (!PERMANENT_ERROR_CODES.has(code) || reason === 'in-use') throw error

        const wasPrepared = (await readPoolRecord(stateDirectory, pool)) !== undefined
        if (wasPrepared) throw error
      }
    },
    listPool: async (pool, options) => driverFor(pool).listPool(pool, options),
    ensureVolume: async (pool, volume, options) =>
      driverFor(pool).ensureVolume(pool, volume, options),
    removeVolume: async (pool, uid, options) => driverFor(pool).removeVolume(pool, uid, options),
    readVolume: async (pool, uid, read) => driverFor(pool).readVolume?.(pool, uid, read),
    createSnapshot: async (pool, snapshot, options) =>
      driverFor(pool).createSnapshot(pool, snapshot, options),
    readSnapshot: async (pool, uid, read) => driverFor(pool).readSnapshot(pool, uid, read),
    scanSnapshot: async (pool, uid, options) => driverFor(pool).scanSnapshot(pool, uid, options),
    removeSnapshot: async (pool, uid, options) =>
      driverFor(pool).removeSnapshot(pool, uid, options),
    reclaim: async (pool, options) => driverFor(pool).reclaim(pool, options),
  }
}
