/**
 * A StorageDriver that dispatches each call to the file, LVM or ZFS driver, according to the pool's
 * type.
 */
import { type Code, KeelsonError } from '@keelson/shared/errors'
import type { PoolConfig, PoolKind, StorageDriver } from './driver.ts'
import { readPoolRecord } from './pool-record.ts'

/** Errors that say for certain why something cannot be, as one that may pass does not. */
const CERTAIN: ReadonlySet<Code> = new Set<Code>([
  'FAILED_PRECONDITION',
  'INVALID_ARGUMENT',
  'PERMISSION_DENIED',
])

/**
 * A driver that hands each call to the one for the pool's kind; FAILED_PRECONDITION for none.
 *
 * A pool that could not be made leaves nothing to remove: what kept it from being made, such as
 * another pool in its place, does not keep it from being removed. The directory has the records of
 * pools that were.
 */
export function createStorageByKind(
  drivers: ReadonlyMap<PoolKind, StorageDriver>,
  stateDirectory: string,
): StorageDriver {
  const of = ({ kind, name }: PoolConfig): StorageDriver => {
    const driver = drivers.get(kind)
    if (driver) return driver
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `this node cannot provide pool ${name}: ${kind} is not supported`,
    )
  }

  return {
    preparePool: async (pool, options) => of(pool).preparePool(pool, options),
    async removePool(pool, options) {
      try {
        await of(pool).removePool(pool, options)
      } catch (error) {
        const { code, reason } = KeelsonError.from(error)
        if (!CERTAIN.has(code) || reason === 'in-use') throw error
        if ((await readPoolRecord(stateDirectory, pool)) !== undefined) throw error
      }
    },
    listPool: async (pool, options) => of(pool).listPool(pool, options),
    ensureVolume: async (pool, volume, options) => of(pool).ensureVolume(pool, volume, options),
    removeVolume: async (pool, uid, options) => of(pool).removeVolume(pool, uid, options),
    createSnapshot: async (pool, snapshot, options) =>
      of(pool).createSnapshot(pool, snapshot, options),
    readSnapshot: async (pool, uid, read) => of(pool).readSnapshot(pool, uid, read),
    scanSnapshot: async (pool, uid, options) => of(pool).scanSnapshot(pool, uid, options),
    removeSnapshot: async (pool, uid, options) => of(pool).removeSnapshot(pool, uid, options),
    reclaim: async (pool, options) => of(pool).reclaim(pool, options),
  }
}
