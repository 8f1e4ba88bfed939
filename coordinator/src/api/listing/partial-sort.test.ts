import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { isBefore, partialSort, type SortKey } from './partial-sort.ts'

const keys = fc.oneof(
  fc.array(fc.option(fc.integer({ min: -3, max: 3 }), { nil: undefined })),
  fc.array(
    fc.option(fc.string({ maxLength: 2, unit: fc.constantFrom('a', 'b') }), { nil: undefined }),
  ),
)

const part = fc.record({
  skip: fc.nat(9),
  limit: fc.integer({ min: 1, max: 9 }),
  isDescending: fc.boolean(),
})

it('a partial sort returns the same slice as a full sort', async () => {
  await fc.assert(
    fc.property(keys as fc.Arbitrary<SortKey[]>, part, (all, { isDescending, limit, skip }) => {
      const whole = all
        .map((key, index) => ({ key, index }))
        .sort((a, b) => {
          if (isBefore(a.key, b.key, isDescending)) return -1
          return isBefore(b.key, a.key, isDescending) ? 1 : a.index - b.index
        })
        .map(({ index }) => index)

      expect(partialSort(all, { isDescending, limit, skip })).toEqual(
        whole.slice(skip, skip + limit),
      )
    }),
  )
})

it('a partial sort puts items without a sort value last, in both ascending and descending order', () => {
  const all: SortKey[] = [undefined, 2, 1]
  const order = (isDescending: boolean) => partialSort(all, { isDescending, skip: 0, limit: 9 })
  expect([order(false), order(true)]).toEqual([
    [2, 1, 0],
    [1, 2, 0],
  ])
})
