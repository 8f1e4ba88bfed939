import { expect, it } from 'vitest'
import type { Resource } from '../mirror/index.ts'
import { paginateByName } from './page.ts'

const things = (...names: string[]) => names.map((name) => ({ meta: { name } }) as Resource)
const names = (items: readonly Resource[]) => items.map(({ meta }) => meta?.name)

it('pagination continues after the last item of the previous page, even if items were added or removed in between', () => {
  const first = paginateByName(things('c', 'a', 'b', 'd'), 2, '')
  expect(names(first.items)).toEqual(['a', 'b'])

  const second = paginateByName(things('aa', 'c', 'd', 'e'), 2, first.nextToken)
  expect(names(second.items)).toEqual(['c', 'd'])

  const last = paginateByName(things('e'), 0, second.nextToken)
  expect([names(last.items), last.nextToken]).toEqual([['e'], ''])
})

it('refuses an invalid page token and a negative page size', () => {
  expect(() => paginateByName([], 0, 'bogus')).toThrow(expect.objectContaining({ code: 'ABORTED' }))
  expect(() => paginateByName([], -1, '')).toThrow('max_entries is negative')
})
