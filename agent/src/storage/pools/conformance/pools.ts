/** Storage conformance tests for preparing, listing and removing pools, and for missing pools. */
import { describe, expect, it } from 'vitest'
import { poolPathNoun } from '../checks.ts'
import { DATA, expectError, OTHER, SNAP, type StorageTestContext, TEXT } from './harness.ts'

/** Preparing, listing and removing. */
export function describePools(current: StorageTestContext): void {
  describe('a pool', () => {
    it('is prepared idempotently, and starts empty', async () => {
      const { h, driver, pool } = current()
      const state = await driver.preparePool(pool)
      expect(state.totalBytes).toBeGreaterThanOrEqual(state.freeBytes)
      expect(state.freeBytes).toBeGreaterThan(h.capacityBytes / 2)

      // A pool's own metadata may take up space shortly after preparation.
      const same = { ...state, freeBytes: expect.closeTo(state.freeBytes, -6) }
      expect(await h.createDriver().preparePool(pool)).toEqual(same)
      expect(await driver.listPool(pool)).toEqual({
        state: same,
        volumes: [],
        snapshots: [],
        missingVolumes: [],
        orphans: [],
      })
    })
    it('serves a pool of another cluster once it is adopted, and reads its volumes', async () => {
      const { driver, pool } = current()
      await driver.preparePool(pool)
      await driver.ensureVolume(pool, DATA)

      const adopted = { ...pool, clusterId: 'cluster-z', adopted: true, provisioned: true }
      await driver.preparePool(adopted)
      expect((await driver.listPool(adopted)).volumes).toMatchObject([{ uid: DATA.uid }])
      await driver.readVolume?.(adopted, DATA.uid, async (path) => expect(path).toContain(DATA.uid))
      await expectError(driver.listPool({ ...adopted, uid: 'pool-z' }), {
        code: 'FAILED_PRECONDITION',
      })
    })
    it('copies a volume of an adopted pool, and keeps the copy when that is deleted', async () => {
      const { driver, h, pool } = current()
      await driver.preparePool(pool)
      await h.write(await driver.ensureVolume(pool, DATA), 4096, TEXT)

      const adopted = { ...pool, clusterId: 'cluster-z', adopted: true, provisioned: true }
      await driver.preparePool(adopted)
      await driver.createSnapshot(adopted, SNAP)
      const copy = await driver.ensureVolume(adopted, { ...OTHER, sourceSnapshotUid: SNAP.uid })

      await driver.removeSnapshot(adopted, SNAP.uid)
      await driver.removeVolume(adopted, DATA.uid)
      expect(await h.read(copy, 4096, TEXT.length)).toBe(TEXT)
    })
    it.each([
      ['uid', { uid: 'pool-z' }],
      ['cluster', { clusterId: 'cluster-z' }],
    ])(
      'rejects calls that use its path but give a different %s, because the storage belongs to another pool',
      async (_, other) => {
        const { driver, pool } = current()
        await driver.preparePool(pool)
        const foreign = { ...pool, ...other }
        for (const attempt of [
          () => driver.preparePool(foreign),
          () => driver.listPool(foreign),
          () => driver.ensureVolume(foreign, DATA),
          () => driver.removePool(foreign),
        ]) {
          await expectError(attempt(), {
            code: 'FAILED_PRECONDITION',
            message: expect.stringMatching(/belongs to pool/),
          })
        }
      },
    )
    it('lists unmanaged objects as orphans and never deletes them', async () => {
      const { h, driver, pool } = current()
      await driver.preparePool(pool)

      const orphan = await h.addForeign()
      await driver.ensureVolume(pool, DATA)
      await driver.removeVolume(pool, DATA.uid)
      h.advance(h.trashHoldMs)
      await driver.reclaim(pool)
      expect((await driver.listPool(pool)).orphans).toEqual([orphan])
      await driver.removePool(pool)
      expect(await h.foreignIsUntouched()).toBe(true)
    })
    it('cannot be removed while it has volumes or snapshots, and its path can hold a new pool after removal', async () => {
      const { driver, pool } = current()
      await driver.preparePool(pool)
      await driver.ensureVolume(pool, DATA)
      await driver.createSnapshot(pool, SNAP)

      const refusal = { code: 'FAILED_PRECONDITION', reason: 'in-use' }
      await expectError(driver.removePool(pool), refusal)
      await driver.removeVolume(pool, DATA.uid)
      await expectError(driver.removePool(pool), refusal)
      await driver.removeSnapshot(pool, SNAP.uid)
      await driver.removePool(pool)
      await driver.removePool(pool)
      await driver.preparePool({ ...pool, uid: 'pool-next' })
      await driver.removePool({ ...pool, uid: 'pool-next' })
    })
  })
}

/** Tests for a prepared pool whose storage is missing. */
export function describeVanishedPools(current: StorageTestContext): void {
  describe('a pool whose storage has vanished', () => {
    it('fails every call and is not recreated, and works again once its storage returns', async () => {
      const { h, driver, pool } = current()
      await driver.preparePool(pool)

      const volume = await driver.ensureVolume(pool, DATA)
      await h.write(volume, 0, TEXT)

      const bringBack = await h.hidePool()
      for (const again of [driver, h.createDriver()]) {
        for (const attempt of [
          () => again.preparePool(pool),
          () => again.listPool(pool),
          () => again.ensureVolume(pool, DATA),
          () => again.ensureVolume(pool, OTHER),
          () => again.removeVolume(pool, DATA.uid),
          () => again.removePool(pool),
        ]) {
          await expectError(attempt(), {
            code: 'FAILED_PRECONDITION',
            message: `${poolPathNoun(pool.kind)} ${pool.path} has vanished`,
          })
        }
      }

      await bringBack()
      await driver.preparePool(pool)

      const back = await driver.ensureVolume(pool, DATA)
      expect(await h.read(back, 0, TEXT.length)).toBe(TEXT)
    })
    it('is not recreated if the coordinator marks it as already provisioned, even if the node has no record of it', async () => {
      const { driver, pool } = current()
      const known = { ...pool, provisioned: true }
      const vanished = { code: 'FAILED_PRECONDITION', message: expect.stringMatching(/vanished/) }

      await expectError(driver.preparePool(known), vanished)
      await expectError(driver.listPool(known), vanished)

      await driver.removePool(known, { lost: true })
      await driver.preparePool(pool)
      await driver.preparePool(known)
    })
    it('can be removed if the caller declares it lost', async () => {
      const { h, driver, pool } = current()
      await driver.preparePool(pool)

      const bringBack = await h.hidePool()
      await driver.removePool(pool, { lost: true })
      await driver.removePool(pool)
      await bringBack()
    })
  })
}
