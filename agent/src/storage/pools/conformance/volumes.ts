/** Storage conformance tests for volume devices, sizes and lost data. */
import { dirname } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { isThin } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import {
  DATA,
  expectError,
  MIB,
  OTHER,
  OVERHEAD_BYTES,
  type StorageTestContext,
  TEXT,
} from './harness.ts'

/** Devices and their data. */
export function describeVolumes(current: StorageTestContext): void {
  describe('a volume', () => {
    it('reads as zeros when new, and stores written data', async () => {
      const { h, driver, pool } = current()
      await driver.preparePool(pool)

      const volume = await driver.ensureVolume(pool, DATA)
      expect(volume).toMatchObject({ ...DATA, ready: true })
      expect(volume.devicePath.endsWith('/data')).toBe(true)
      expect(volume.kernelDevice).toMatch(/^\/dev\//)

      const reserved = isThin(pool.kind) ? 0 : DATA.sizeBytes
      expect(volume.allocatedBytes).toBeGreaterThanOrEqual(reserved)
      expect(volume.allocatedBytes).toBeLessThan(reserved + OVERHEAD_BYTES)

      const last = DATA.sizeBytes - TEXT.length
      expect(await h.read(volume, last, 4)).toBe('\0\0\0\0')
      await h.write(volume, last, TEXT)
      expect(await h.read(volume, last, TEXT.length)).toBe(TEXT)
    })
    it('keeps its device and data when ensureVolume is repeated, even after an agent restart', async () => {
      const { h, driver, pool } = current()
      await driver.preparePool(pool)

      const volume = await driver.ensureVolume(pool, DATA)
      await h.write(volume, 4096, TEXT)

      const again = await driver.ensureVolume(pool, DATA)
      const restarted = await h.createDriver().ensureVolume(pool, DATA)
      for (const state of [again, restarted]) {
        expect(state).toMatchObject({ kernelDevice: volume.kernelDevice, ready: true })
      }

      expect(await h.read(restarted, 4096, TEXT.length)).toBe(TEXT)
      expect((await driver.listPool(pool)).volumes).toEqual([restarted])
    })
    it('is not ready after a reboot, until ensureVolume restores its device path with the data intact', async () => {
      const { h, driver, pool } = current()
      await driver.preparePool(pool)

      const before = await driver.ensureVolume(pool, DATA)
      await h.write(before, 0, TEXT)
      await h.reboot()

      const restarted = h.createDriver()
      await restarted.preparePool(pool)

      const [listed] = (await restarted.listPool(pool)).volumes
      expect(listed).toMatchObject({ uid: DATA.uid, ready: false })

      // Importing a zpool creates the devices of all its zvols.
      if (!pool.kind.startsWith('ZFS')) expect(listed?.kernelDevice).toBeUndefined()

      const after = await restarted.ensureVolume(pool, DATA)
      expect(after).toMatchObject({ devicePath: before.devicePath, ready: true })
      expect(await h.read(after, 0, TEXT.length)).toBe(TEXT)
    })
    it('can be created, snapshotted and removed concurrently with other volumes', async () => {
      const { h, pool } = current()
      await h.createDriver().preparePool(pool)

      const driver = h.createDriver()
      const numbers = Array.from({ length: 6 }, (_, index) => index)
      const lives = numbers.map(async (index) => {
        const wanted = { uid: `volume-${index}`, name: `data-${index}`, sizeBytes: MIB }
        const volume = await driver.ensureVolume(pool, wanted)
        await h.write(volume, 0, `volume ${index}`.padEnd(16))
        await driver.createSnapshot(pool, {
          uid: `snap-${index}`,
          name: 'x',
          volumeUid: wanted.uid,
        })
        await driver.reclaim(pool)
        if (index % 2 === 0) await driver.removeVolume(pool, wanted.uid)
        else expect(await h.read(volume, 0, 16)).toBe(`volume ${index}`.padEnd(16))
      })

      // Wait for all calls to settle before a failure ends the test.
      await Promise.allSettled(lives)
      await Promise.all(lives)

      const { volumes, snapshots, orphans } = await driver.listPool(pool)
      expect(volumes.map((volume) => volume.uid).sort()).toEqual([
        'volume-1',
        'volume-3',
        'volume-5',
      ])
      expect(new Set(volumes.map((volume) => volume.kernelDevice)).size).toBe(3)
      expect(snapshots).toHaveLength(6)
      expect(orphans).toEqual([])
    })
    it('is not created if the call is cancelled before it starts', async () => {
      const { driver, pool } = current()
      await driver.preparePool(pool)
      const signal = AbortSignal.abort(new KeelsonError('CANCELLED', 'enough'))
      await expectError(driver.ensureVolume(pool, DATA, { signal }), { code: 'CANCELLED' })
      expect((await driver.listPool(pool)).volumes).toEqual([])
    })
    it('gets a block device but no symlink for consumers when it backs a DRBD device', async () => {
      const { h, driver, pool } = current()
      await driver.preparePool(pool)

      const backing = await driver.ensureVolume(pool, { ...DATA, backing: true })
      expect(backing).toMatchObject({ sizeBytes: DATA.sizeBytes, ready: true })

      const other = await driver.ensureVolume(pool, OTHER)
      expect(dirname(backing.devicePath)).not.toBe(dirname(other.devicePath))
      await h.write(backing, 0, TEXT)
      expect((await driver.listPool(pool)).volumes).toContainEqual(
        expect.objectContaining({ uid: DATA.uid, ready: true, devicePath: backing.devicePath }),
      )
      expect(await h.read(backing, 0, TEXT.length)).toBe(TEXT)
      await driver.removeVolume(pool, DATA.uid)
    })
    it('cannot be renamed', async () => {
      const { driver, pool } = current()
      await driver.preparePool(pool)
      await driver.ensureVolume(pool, DATA)
      const renamed = driver.ensureVolume(pool, { ...DATA, name: 'renamed' })
      await expectError(renamed, { code: 'ALREADY_EXISTS' })
    })
  })
}

/** Sizes and names. */
export function describeSizes(current: StorageTestContext): void {
  describe('the size of a volume', () => {
    it('grows in place, keeps its data, and never shrinks', async () => {
      const { h, driver, pool } = current()
      await driver.preparePool(pool)

      const small = await driver.ensureVolume(pool, DATA)
      await h.write(small, 0, TEXT)

      const large = await driver.ensureVolume(pool, { ...DATA, sizeBytes: 32 * MIB })
      expect(large).toMatchObject({ sizeBytes: 32 * MIB, kernelDevice: small.kernelDevice })
      expect(await h.read(large, 0, TEXT.length)).toBe(TEXT)

      const end = 32 * MIB - TEXT.length
      expect(await h.read(large, end, 2)).toBe('\0\0')
      await h.write(large, end, TEXT)

      const kept = await driver.ensureVolume(pool, DATA)
      expect(kept.sizeBytes).toBe(32 * MIB)
      expect(await h.read(kept, end, TEXT.length)).toBe(TEXT)
    })
    it('is rounded up to a multiple of 4096 bytes', async () => {
      const { driver, pool } = current()
      await driver.preparePool(pool)
      const odd = await driver.ensureVolume(pool, { ...DATA, sizeBytes: MIB + 1 })
      expect(odd.sizeBytes).toBe(MIB + 4096)
      expect((await driver.ensureVolume(pool, { ...DATA, sizeBytes: MIB + 1 })).sizeBytes).toBe(
        MIB + 4096,
      )
    })
    it('is rejected unless it is a positive integer, and a volume name or UID that is a file path is rejected too', async () => {
      const { driver, pool } = current()
      await driver.preparePool(pool)

      for (const change of [
        { sizeBytes: 0 },
        { sizeBytes: -4096 },
        { sizeBytes: 0.5 },
        { sizeBytes: Number.POSITIVE_INFINITY },
        { name: '../data' },
        { uid: 'a/b' },
      ]) {
        await expectError(driver.ensureVolume(pool, { ...DATA, ...change }), {
          code: 'INVALID_ARGUMENT',
        })
      }

      expect((await driver.listPool(pool)).volumes).toEqual([])
    })
  })
}

/** Data that disappeared. */
export function describeLostVolumes(current: StorageTestContext): void {
  describe('a volume whose data is gone', () => {
    it('fails with DATA_LOSS instead of being recreated, until it is removed', async () => {
      const { h, driver, pool } = current()
      await driver.preparePool(pool)
      await h.destroyData(await driver.ensureVolume(pool, DATA))

      for (const again of [driver, h.createDriver()]) {
        await expectError(again.ensureVolume(pool, DATA), { code: 'DATA_LOSS' })
        expect(await again.listPool(pool)).toMatchObject({
          volumes: [],
          missingVolumes: [DATA.uid],
        })
      }

      await expectError(driver.removePool(pool), { code: 'FAILED_PRECONDITION', reason: 'in-use' })
      await driver.removeVolume(pool, DATA.uid)
      expect((await driver.listPool(pool)).missingVolumes).toEqual([])
      await driver.ensureVolume(pool, DATA)
    })
    it('fails with DATA_LOSS if the coordinator marks it as already provisioned, even if the node has no record of it', async () => {
      const { driver, pool } = current()
      await driver.preparePool(pool)

      const known = { ...DATA, provisioned: true }
      await expectError(driver.ensureVolume(pool, known), { code: 'DATA_LOSS' })
      expect(await driver.listPool(pool)).toMatchObject({ volumes: [], missingVolumes: [] })
      await driver.ensureVolume(pool, DATA)
      expect(await driver.ensureVolume(pool, known)).toMatchObject({ ready: true })
    })
  })
}
