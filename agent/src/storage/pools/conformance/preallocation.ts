/** Storage conformance tests for thick provisioning. */
import { describe, expect, it } from 'vitest'
import { DATA, expectError, OTHER, OVERHEAD_BYTES, type StorageTestContext } from './harness.ts'

/** Tests that apply only to thick pools. */
export function describePreallocation(current: StorageTestContext): void {
  describe('a preallocated volume', () => {
    it('is rejected if it does not fit, with an error that gives the needed and free sizes, and leaks no space', async () => {
      const { h, driver, pool } = current()
      const { freeBytes } = await driver.preparePool(pool)
      const huge = { ...DATA, sizeBytes: h.capacityBytes * 2 }
      const error = await expectError(driver.ensureVolume(pool, huge), {
        code: 'RESOURCE_EXHAUSTED',
      })

      expect(error.message).toMatch(/^volume data needs .*iB, pool local has .* free$/)
      await driver.ensureVolume(pool, OTHER)

      const growth = driver.ensureVolume(pool, { ...OTHER, sizeBytes: huge.sizeBytes })
      await expectError(growth, { code: 'RESOURCE_EXHAUSTED' })

      const { state, volumes } = await driver.listPool(pool)
      expect(volumes.map((volume) => [volume.uid, volume.sizeBytes, volume.ready])).toEqual([
        [OTHER.uid, OTHER.sizeBytes, true],
      ])
      expect(state.freeBytes).toBeGreaterThan(freeBytes - OTHER.sizeBytes - OVERHEAD_BYTES)
    })
    it('can use the space of a just-deleted volume, because the trash is emptied early when space is short', async () => {
      const { h, driver, pool } = current()
      const { freeBytes } = await driver.preparePool(pool)
      const large = { ...DATA, sizeBytes: Math.floor(freeBytes * 0.7) }
      await driver.ensureVolume(pool, large)
      await driver.removeVolume(pool, large.uid)

      const next = await driver.ensureVolume(pool, { ...large, uid: 'volume-c' })
      expect(next.ready).toBe(true)
      expect(await h.createDriver().reclaim(pool)).toEqual({ removedCount: 0, freedBytes: 0 })
    })
  })
}
