/**
 * Reveals an encrypted pool's recovery key, or unlocks the pool with it. The key is the LUKS
 * passphrase that clevis seals.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { PoolConfig } from '../driver.ts'
import { type DriverOptions, driverContext } from '../driver-base.ts'
import { unsealKey } from './clevis.ts'
import { openDisk } from './cryptsetup.ts'
import { findLocked } from './members.ts'
import { type LuksRecord, loadRecord } from './record.ts'

/** Recovery key operations for administrators. */
export interface PoolKeys {
  /** Unseals the key. */
  reveal(pool: PoolConfig): Promise<string>
  /** Opens the locked disks without clevis. Raises INVALID_ARGUMENT for a wrong key. */
  unlock(pool: PoolConfig, recoveryKey: string): Promise<void>
}

/**
 * Creates the operations that reveal an encrypted pool's recovery key and unlock the pool with that
 * key. Pass the same options as to `withEncryption`, whose records these operations read.
 */
export function createPoolKeys(options: DriverOptions): PoolKeys {
  const context = driverContext(options)
  const { runner } = context

  async function requireRecord(pool: PoolConfig): Promise<LuksRecord> {
    const record = await loadRecord(context, pool)
    if (record) return record
    throw new KeelsonError('FAILED_PRECONDITION', `pool ${pool.name} has no encrypted disks`)
  }

  return {
    reveal: async (pool) => unsealKey(runner, (await requireRecord(pool)).sealedKey),
    async unlock(pool, recoveryKey) {
      for (const { disk, uuid } of await findLocked(runner, await requireRecord(pool))) {
        await openDisk(runner, disk, uuid, recoveryKey)
      }
    },
  }
}
