import { hash } from 'node:crypto'
import { expect, it } from 'vitest'
import { READ_CYCLE_MS } from '../backup-format/index.ts'
import { packsToRead } from './read-plan.ts'

const MIB = 2 ** 20

function packs(count: number, sizeBytes: number): Map<string, number> {
  return new Map(
    Array.from({ length: count }, (_, index) => [hash('sha256', `${index}`), sizeBytes]),
  )
}

it.each([0, 1_800_000_123_456])(
  'adjacent periods from %d read each pack once per cycle',
  (start) => {
    // No sample has room for these.
    const sizes = packs(2_000, 64 * MIB)
    const ends = [0, 1, 6 * 3_600_000, READ_CYCLE_MS / 4, READ_CYCLE_MS / 2, READ_CYCLE_MS]
    const reads = ends
      .slice(1)
      .map((end, index) =>
        packsToRead(sizes, { period: { from: start + ends[index]!, to: start + end } }),
      )

    expect(reads.flat().sort()).toEqual([...sizes.keys()].sort())
    expect(reads.at(-1)!.length).toBeGreaterThan(900)
    expect(reads.at(-1)!.length).toBeLessThan(1_100)
  },
)

it('a sample stays within its size, and has all of a repository that fits', () => {
  const sizes = packs(40, 16 * MIB)
  expect(packsToRead(sizes, 'Sample')).toHaveLength(2)
  expect(packsToRead(sizes, { sampleBytes: 640 * MIB })).toHaveLength(40)
  expect(packsToRead(sizes, { sampleBytes: 640 * MIB }, 2 * MIB)).toHaveLength(1)
})
