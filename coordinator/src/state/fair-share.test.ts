import { expect, it } from 'vitest'
import type { StateView } from './cluster-state.ts'
import { createSurplusFinder } from './fair-share.ts'
import { createTable } from './table.ts'

type Counts = Readonly<Record<string, number>>
type Entry = readonly [share: string, order: number]

const findSurplus = createSurplusFinder<Entry>({
  shareOf: ([share]) => share,
  orderOf: ([, order]) => order,
  totalFactor: 3,
})

const tenants = { has: (name: string): boolean => !name.includes('gone') }
const state = { table: () => tenants } as unknown as StateView

it.each<[string, Counts, number[]]>([
  ['other tenants and the cluster', { '/node': 12, bank: 12, shop: 99 }, [12, 12, 12]],
  ['a quiet tenant with a busy sibling', { 'shop-a': 2, 'shop-b': 99 }, [2, 10]],
  ['a tenant without children', { 'x-a': 99, 'x-b-c': 99, 'x-b-d': 99 }, [6, 3, 3]],
  ['a tenant whose siblings were deleted', { 'x-a': 6, 'x-gone1': 9, 'x-gone2': 9 }, [6, 0, 6]],
  ['nodes during a flood of sign-ins', { '/node': 5, '/userToken': 99 }, [5, 7]],
  [
    'the smallest tenant when the total limit is reached',
    { a: 4, b: 99, c: 99, d: 99, e: 99 },
    [4, 8, 8, 8, 8],
  ],
])(
  'trimming records to a limit that tenants share preserves the fair share of %s',
  (_, counts, expected) => {
    const table = createTable<Entry>()
    for (const [share, count] of Object.entries(counts)) {
      for (let index = 0; index < count; index++) table.set(`${table.size}`, [share, table.size])
    }

    for (const [, order] of findSurplus(state, table, 12)) table.set(`${order}`, undefined)

    const kept = Map.groupBy(table.values(), ([share]) => share)
    expect(Object.keys(counts).map((share) => kept.get(share)?.length ?? 0)).toEqual(expected)
    expect(findSurplus(state, table, 12)).toEqual([])
  },
)
