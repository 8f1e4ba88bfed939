import { expect, it } from 'vitest'
import { createTable } from '../../state/index.ts'
import { createCaseFinder } from './cases.ts'

it('the search for problems examines all records on its first run, and only changed records on later runs', () => {
  const seen: string[] = []
  const casesOf = createCaseFinder<number>((value, id) => {
    seen.push(id)
    return value > 1 ? [['Large', { subject: id }]] : []
  })

  const table = createTable<number>()
  const told = () =>
    casesOf(table)
      .get('Large')
      ?.map(({ subject }) => subject)

  for (const [id, value] of Object.entries({ c: 2, a: 2, b: 1 })) table.set(id, value)
  expect(told()).toEqual(['a', 'c'])
  expect(told()).toEqual(['a', 'c'])
  expect(seen.splice(0).sort()).toEqual(['a', 'b', 'c'])
  table.set('b', 3)
  table.set('c', undefined)
  expect(told()).toEqual(['a', 'b'])
  expect(seen).toEqual(['b'])
  table.set('a', 0)
  table.set('b', 0)
  expect(told()).toBeUndefined()
})
