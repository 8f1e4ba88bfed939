import { seededRng } from '@keelson/shared/runtime'
import { expect, it } from 'vitest'
import { createSelection, createTally } from './selections.ts'
import { createTable } from './table.ts'

it('incrementally updated selections and counts of records match a full table scan after any sequence of writes', () => {
  const rng = seededRng(1)
  const table = createTable<number>()
  let looks = 0
  const small = createSelection((value: number) => ++looks > 0 && value < 3)
  const tally = createTally<number>(String)
  for (let step = 0; step < 500; step++) {
    const value = Math.floor(rng.next() * 8)
    table.set(`r${Math.floor(rng.next() * 30)}`, value === 7 ? undefined : value)
    if (step < 50) continue

    const all = table.sortedIds().map((id) => table.get(id)!)
    expect(small(table)).toEqual(all.filter((one) => one < 3))

    const groups = [...Map.groupBy(all, String)]
    expect(tally(table)).toEqual(new Map(groups.map(([key, same]) => [key, same.length])))
  }

  expect(looks).toBeLessThanOrEqual(500)
})
