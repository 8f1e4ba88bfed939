import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { createTable } from '../../state/table.ts'
import { getCachedRows } from './column-cache.ts'

const field = { path: 'text', isStored: true, read: (record: { text: string }) => record.text }

it("cached field values match the table's records after any inserts, updates and deletes between two reads", async () => {
  const id = fc.string({ minLength: 1, maxLength: 2, unit: fc.constantFrom('a', 'b', 'c') })
  const write = fc.record({ id, text: fc.option(fc.string({ maxLength: 2 }), { nil: undefined }) })
  await fc.assert(
    fc.property(fc.array(fc.array(write, { maxLength: 6 })), (looks) => {
      const table = createTable<{ text: string }>()
      for (const writes of looks) {
        for (const one of writes) {
          table.set(one.id, one.text === undefined ? undefined : { text: one.text })
        }

        const { column, ids } = getCachedRows(table)
        expect(ids).toEqual(table.sortedIds())
        expect(column(field)).toEqual(ids.map((each) => table.get(each)!.text))
      }
    }),
  )
})

it('caches a value computed from a table until the table changes', () => {
  const table = createTable<{ text: string }>()
  const count = () => getCachedRows(table).keep('count', () => ({ count: table.size }))
  const first = count()
  expect(count()).toBe(first)
  table.set('a', { text: 'a' })
  expect(count()).toEqual({ count: 1 })
})

it('the cache rereads stored fields only for changed records, but recomputes derived fields on every read', () => {
  const table = createTable<{ text: string }>()
  for (const id of ['a', 'b', 'c']) table.set(id, { text: id })
  const reads: string[] = []

  const read = (record: { text: string }) => {
    reads.push(record.text)
    return record.text
  }

  const look = (isStored: boolean) => {
    reads.length = 0
    getCachedRows(table).column({ path: 'text', isStored, read })
    return reads.join('')
  }

  expect([look(true), look(true)]).toEqual(['abc', ''])
  table.set('b', { text: 'B' })
  table.set('d', { text: 'd' })
  expect([look(true), look(true), look(false)]).toEqual(['Bd', '', 'aBcd'])
})
