import type { ListRequest } from '@keelson/shared/contract'
import type { ObjectMeta } from '@keelson/shared/model'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { createTable, type Table } from '../../state/table.ts'
import { pageSize, paginateTable } from './page.ts'

interface Item {
  readonly meta: ObjectMeta
}

function item(name: string, labels: Readonly<Record<string, string>> = {}): Item {
  return { meta: { name, uid: name, labels, generation: 1, resourceVersion: 1, createdAt: 0 } }
}

function tableOf(...items: readonly Item[]): Table<Item> {
  const table = createTable<Item>()
  for (const one of items) table.set(one.meta.name, one)
  return table
}

const request = (changes: Partial<ListRequest> = {}): ListRequest => ({
  labelSelector: '',
  nameFilter: '',
  pageSize: 0,
  pageToken: '',
  where: [],
  orderBy: '',
  skip: 0,
  countTotal: false,
  ...changes,
})

const names = (items: readonly Item[]) => items.map(({ meta }) => meta.name)

describe('a page of a list response', () => {
  const table = tableOf(
    item('b', { rack: 'r1' }),
    item('a', { rack: 'r1' }),
    item('d', { rack: 'r2' }),
    item('c', { rack: 'r1' }),
    item('data-1'),
  )

  const pages: [name: string, request: Partial<ListRequest>, names: string[], more: boolean][] = [
    ['everything in order', {}, ['a', 'b', 'c', 'd', 'data-1'], false],
    ['the first items', { pageSize: 2 }, ['a', 'b'], true],
    ['all items if they fit exactly', { pageSize: 5 }, ['a', 'b', 'c', 'd', 'data-1'], false],
    ['the items that match a label', { labelSelector: 'rack=r1' }, ['a', 'b', 'c'], false],
    ['the items that match part of a name', { nameFilter: 'da' }, ['data-1'], false],
    [
      'the items that match both filters',
      { nameFilter: 'a', labelSelector: '!rack' },
      ['data-1'],
      false,
    ],
    [
      'a next token if more items match',
      { labelSelector: 'rack', pageSize: 3 },
      ['a', 'b', 'c'],
      true,
    ],
  ]

  it.each(pages)('has %s', (_name, changes, expected, more) => {
    // Whether or not pages are kept.
    const kept = paginateTable(table, request(changes), { key: 'all' })
    const page = paginateTable(table, request(changes))
    expect(kept).toEqual(page)
    expect(names(page.items)).toEqual(expected)
    expect(page.nextPageToken !== '').toBe(more)
  })

  it('can list the records in descending order', () => {
    const first = paginateTable(table, request({ pageSize: 2 }), undefined, 'descending')
    expect(names(first.items)).toEqual(['data-1', 'd'])
    const rest = request({ pageSize: 9, pageToken: first.nextPageToken })
    expect(names(paginateTable(table, rest, undefined, 'descending').items)).toEqual([
      'c',
      'b',
      'a',
    ])
  })

  it.each(['!', 'YQ==', 'a b'])('refuses the invalid page token "%s"', (pageToken) => {
    expect(() => paginateTable(table, request({ pageToken }))).toThrow(
      'is invalid; list again from the first page',
    )
  })

  const sizes: [asked: number, fallback: number, size: number][] = [
    [0, 500, 500],
    [1, 500, 1],
    [1_000, 500, 1_000],
    [4_000_000_000, 500, 1_000],
  ]

  it.each(sizes)(
    'with a requested size of %d and a default size of %d holds at most %d items',
    (asked, fallback, size) => {
      expect(pageSize(asked, fallback)).toBe(size)
    },
  )
})

describe('a page at an offset', () => {
  const table = tableOf(...['e', 'd', 'c', 'b', 'a'].map((name) => item(name)))
  const fits = ({ meta }: Item) => meta.name !== 'c'

  it('can begin anywhere, and reports the total count', () => {
    const page = paginateTable(table, request({ skip: 1, pageSize: 2, countTotal: true }), { fits })
    expect(names(page.items)).toEqual(['b', 'd'])
    expect(page.totalSize).toBe(4)
    expect(paginateTable(table, request({ skip: 9, countTotal: true }), { fits })).toEqual({
      items: [],
      nextPageToken: '',
      totalSize: 4,
    })
    expect(paginateTable(table, request(), { fits })).not.toHaveProperty('totalSize')
  })

  it('takes a page token or an offset, but not both', () => {
    const { nextPageToken: pageToken } = paginateTable(table, request({ pageSize: 1 }))
    expect(() => paginateTable(table, request({ skip: 1, pageToken }))).toThrow(
      'skip: cannot be combined with page_token',
    )
  })

  it('refuses a page token that was issued for a different sort order', () => {
    const field = { path: 'spec.size', isStored: true, read: () => 1 }
    const order = { field, isDescending: true }
    const { nextPageToken: pageToken } = paginateTable(table, request({ pageSize: 1 }), {
      fits,
      order,
    })

    expect(names(paginateTable(table, request({ pageToken }), { fits, order }).items)).toEqual([
      'b',
      'd',
      'e',
    ])

    const other = { field, isDescending: false }
    const plain = paginateTable(table, request({ pageSize: 1 })).nextPageToken
    for (const [token, wanted] of [
      [pageToken, other],
      [plain, order],
    ] as const) {
      expect(() =>
        paginateTable(table, request({ pageToken: token }), { fits, order: wanted }),
      ).toThrow(`does not belong to a list ordered by "${wanted === order ? '-' : ''}spec.size"`)
    }
  })
})

describe('paging through a table that changes', () => {
  const name = fc.nat(25).map((number) => `n${String(number).padStart(2, '0')}`)
  const change = fc.record({ add: fc.boolean(), name })
  const scenario = fc.record({
    initial: fc.uniqueArray(name),
    changes: fc.array(fc.array(change, { maxLength: 6 }), { maxLength: 20 }),
    size: fc.integer({ min: 1, max: 7 }),
    order: fc.constantFrom<('ascending' | 'descending')[]>('ascending', 'descending'),
    isByKey: fc.boolean(),
  })

  // Few keys, so that many are equal; one has none.
  const read = ({ meta }: Item) => [undefined, 1, 2][Number(meta.name.slice(1)) % 3]
  const byKey = { isDescending: true, field: { path: 'key', isStored: true, read } }

  const keyAt = (one: string) => read(item(one)) ?? 0

  it('neither skips nor repeats records that exist throughout', async () => {
    await fc.assert(
      fc.property(scenario, ({ initial, changes, isByKey, order, size }) => {
        const table = tableOf(...initial.map((one) => item(one)))
        const stayed = new Set(initial)
        const listed: string[] = []
        let pageToken = ''
        for (let turn = 0; ; turn++) {
          const page = paginateTable(
            table,
            request({ pageSize: size, pageToken }),
            isByKey ? { order: byKey } : {},
            order,
          )

          listed.push(...names(page.items))
          pageToken = page.nextPageToken
          if (pageToken === '') break

          for (const { add, name: changed } of changes[turn] ?? []) {
            table.set(changed, add ? item(changed) : undefined)
            if (!add) stayed.delete(changed)
          }
        }

        const inOrder = [...new Set(listed)].sort()
        if (order === 'descending') inOrder.reverse()
        if (isByKey) inOrder.sort((a, b) => keyAt(b) - keyAt(a))

        expect(listed).toEqual(inOrder)
        for (const one of stayed) expect(listed).toContain(one)
      }),
      { numRuns: 300 },
    )
  })
})

it.each(['id', 'field'])(
  'pages of large records are cut off at a byte limit when the list is sorted by %s',
  (by) => {
    const sizesMib = [1.5, 1.5, 1.5, 0, 5, 0]
    const table = tableOf(
      ...sizesMib.map((mib, index) => item(`v${index}`, { text: 'x'.repeat(mib * 2 ** 20) })),
    )

    const field = { path: 'meta.uid', isStored: true, read: ({ meta }: Item): string => meta.uid }
    const query = by === 'field' ? { order: { field, isDescending: false } } : {}

    const pages: string[] = []
    let pageToken = ''

    do {
      const page = paginateTable(table, request({ pageToken }), query)
      pages.push(page.items.map(({ meta }) => meta.name).join())
      pageToken = page.nextPageToken
    } while (pageToken !== '')

    expect(pages).toEqual(['v0,v1', 'v2,v3', 'v4', 'v5'])
  },
)
