import { describe, expect, it } from 'vitest'
import { planThinPool } from './prepare-group.ts'

const MIB = 1024 ** 2
const TIB = 1024 ** 4

describe('planThinPool', () => {
  it.each([
    ['a small test disk', 504 * MIB, 64 * 1024],
    ['a disk', 4 * TIB, 64 * 1024],
    ['a shelf of disks', 200 * TIB, 2048 * 1024],
  ])(
    'plans enough thin pool metadata for all data chunks, within the limit of LVM, on %s',
    (_, freeBytes, chunkBytes) => {
      const extentBytes = 4 * MIB
      const plan = planThinPool({ freeBytes, extentBytes })
      expect(plan.chunkBytes).toBe(chunkBytes)
      expect(plan.dataBytes + 2 * plan.metadataBytes).toBe(freeBytes)
      expect(plan.metadataBytes).toBeLessThan(15.81 * 1024 * MIB)
      expect(plan.metadataBytes).toBeGreaterThan((plan.dataBytes / plan.chunkBytes) * 64)
      expect(plan.metadataBytes / freeBytes).toBeLessThan(0.02)
    },
  )
  it('rejects a volume group that is too small', () => {
    expect(() => planThinPool({ freeBytes: 12 * MIB, extentBytes: 4 * MIB })).toThrow('too small')
  })
})
