/**
 * The conformance suite of StorageDriver. The real drivers and the fake all run it, so tests on the
 * fake hold for real nodes.
 */
import { isThin, type StoragePoolKind } from '@keelson/shared/model'
import { afterEach, beforeEach, describe } from 'vitest'
import type { PoolConfig, StorageDriver } from '../driver.ts'
import type { StorageHarness } from './harness.ts'
import { describePools, describeVanishedPools } from './pools.ts'
import { describePreallocation } from './preallocation.ts'
import { describeRemoval } from './removal.ts'
import { describeRestoring, describeSnapshots } from './snapshots.ts'
import { describeLostVolumes, describeSizes, describeVolumes } from './volumes.ts'

export type { StorageHarness } from './harness.ts'

/** Runs the suite. `setup` creates the harness for one test, with a pool of `kind`. */
export function storageDriverConformance(
  name: string,
  kind: StoragePoolKind,
  setup: () => Promise<StorageHarness>,
): void {
  describe(`${name} as a storage driver`, () => {
    let h: StorageHarness
    let driver: StorageDriver
    let pool: PoolConfig
    beforeEach(async () => {
      h = await setup()
      pool = h.pool
      driver = h.createDriver()
    })
    afterEach(() => h.close())

    const current = () => ({ h, driver, pool })

    describeSizes(current)
    describeSnapshots(current)
    if (!isThin(kind)) describePreallocation(current)

    describePools(current)
    describeVanishedPools(current)
    describeVolumes(current)
    describeLostVolumes(current)
    describeRemoval(current)
    describeRestoring(current)
  })
}
