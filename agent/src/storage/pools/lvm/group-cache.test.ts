import { createFakeClock } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import { createVolumeGroupCache } from './group-cache.ts'
import type { LogicalVolume, VolumeGroup } from './report.ts'

/** A cache whose reports carry their sequence number in `sizeBytes`. */
function counted() {
  const clock = createFakeClock()
  let count = 0
  const readings = createVolumeGroupCache(
    clock,
    async () => ({ sizeBytes: ++count, volumes: [] as unknown }) as VolumeGroup,
  )

  const recent = async () => (await readings.recent('fast'))?.sizeBytes
  return { clock, readings, recent }
}

describe('the cached report of a volume group', () => {
  it('is reused until it expires', async () => {
    const { clock, recent } = counted()
    expect([await recent(), await recent()]).toEqual([1, 1])
    await clock.advance(31_000)
    expect(await recent()).toBe(2)
  })

  it('is invalidated by a change to the group, even a failed one', async () => {
    const { readings, recent } = counted()
    await recent()
    await readings.whileChanging('fast', async () => undefined)
    expect(await recent()).toBe(2)

    const broken = readings.whileChanging('fast', () => Promise.reject(new Error('broken')))
    await expect(broken).rejects.toThrow('broken')
    expect(await recent()).toBe(3)
  })

  it('is updated without rereading LVM after an LV is created, but is discarded if the creation fails', async () => {
    const { readings, recent } = counted()
    const adds = { name: 'snap' } as LogicalVolume
    await recent()
    await readings.whileChanging('fast', async () => undefined, adds)
    expect(await readings.recent('fast')).toEqual({ sizeBytes: 1, volumes: [adds] })

    const broken = readings.whileChanging('fast', () => Promise.reject(new Error('broken')), adds)
    await expect(broken).rejects.toThrow('broken')
    expect(await readings.recent('fast')).toEqual({ sizeBytes: 2, volumes: [] })
  })

  it('is not reused if it was read while the volume group was being changed', async () => {
    const { readings, recent } = counted()
    const change = Promise.withResolvers<void>()
    const changing = readings.whileChanging('fast', () => change.promise)
    expect(await recent()).toBe(1)
    change.resolve()
    await changing
    expect(await recent()).toBe(2)
  })
})
