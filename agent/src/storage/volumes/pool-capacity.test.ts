import type { DesiredPool } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import type { PoolState } from '../pools/driver.ts'
import { MIB, poolWithFreeSpace, volume } from './fixture.ts'
import { computePoolCapacity, needsTrashSpace } from './pool-capacity.ts'
import type { PoolListing } from './view.ts'

function listing(state: Partial<PoolState>, ...sizes: readonly number[]): PoolListing {
  const volumes = new Map(
    sizes.map((size, index) => [`v${index}`, volume(`v${index}`, { sizeBytes: size * MIB })]),
  )

  const rest = { snapshots: new Map(), missing: new Set<string>(), orphans: [] }
  const known = { everSeen: new Set<string>(), uncertain: new Set<never>() }
  return { state: { ...poolWithFreeSpace, ...state }, volumes, ...rest, ...known }
}

function rooms(...listings: readonly PoolListing[]) {
  const view = new Map(
    listings.map((one, index) => [`p${index}`, { kind: 'Listed' as const, listing: one }]),
  )

  return listings.map((one) => {
    const { freeBytes, totalBytes } = computePoolCapacity(view, one)
    return [totalBytes / MIB, freeBytes / MIB]
  })
}

it('reports the full capacity of each pool on a separate file system', () => {
  expect(rooms(listing({ sharedSpace: 'a' }), listing({ sharedSpace: 'b' }))).toEqual([
    [1024, 512],
    [1024, 512],
  ])
  expect(rooms(listing({}), listing({}))).toEqual([
    [1024, 512],
    [1024, 512],
  ])
})

it('counts the capacity of a file system once if several pools share it', () => {
  const sharedSpace = 'a'
  expect(rooms(listing({ sharedSpace }, 300, 100), listing({ sharedSpace }))).toEqual([
    [400 + 312, 256],
    [312, 256],
  ])
})

it("a pool's reported capacity includes its metadata space, and says if the pool does not zero new blocks", () => {
  const metadata = { totalBytes: 8, freeBytes: 4 }
  expect(computePoolCapacity(new Map(), listing({ metadata, unzeroed: true }))).toMatchObject({
    metadataTotalBytes: 8,
    metadataFreeBytes: 4,
    unzeroed: true,
  })
})

it.each([
  ['FILE_THIN', 500, 100, false],
  ['FILE_THIN', 500, 480, true],
  ['FILE_THIN', 40, 0, true],
  ['FILE', 40, 100, false],
] as const)(
  'a %s pool of 1 GiB with %i MiB free and a %i MiB volume needs the space of its trash: %s',
  (kind, freeMib, volumeMib, isNeeded) => {
    const pool = listing({ freeBytes: freeMib * MIB, trashBytes: 480 * MIB }, volumeMib)
    expect(needsTrashSpace({ kind } as DesiredPool, { kind: 'Listed', listing: pool })).toBe(
      isNeeded,
    )
  },
)

it("reports a pool's sector size, which is 512 unless its disks decide it", () => {
  const sizes = [{}, { sectorBytes: 4096 }].map(
    (state) => computePoolCapacity(new Map(), listing(state)).sectorBytes,
  )

  expect(sizes).toEqual([512, 4096])
})
