import { expect, it } from 'vitest'
import { PARTS } from './parts.ts'
import { selectParts, shortParts } from './select.ts'

const namesOf = (word: string) => selectParts(PARTS, word).map(({ name }) => name)

it('selects all parts without a keyword', () => {
  expect(selectParts(PARTS, undefined)).toBe(PARTS)
})

it("selects a topic's suites, their dependencies, and the tests with the keyword in their path", () => {
  const names = namesOf('storage')
  expect(names).toEqual(expect.arrayContaining(['images', 'ZFS modules', 'units', 'lab: drbd']))
  expect(names).not.toContain('checks')

  const units = selectParts(PARTS, 'storage').find(({ name }) => name === 'units')
  expect(units?.tests).toContain('agent/src/storage/pools/fake.test.ts')
  expect(units?.tests?.every((path) => path.includes('storage'))).toBe(true)
})

it('selects only unit tests for a module without suites, and all tests of a named part', () => {
  expect(namesOf('coordinator/src/kinds')).toEqual(['units'])
  expect(selectParts(PARTS, 'units')).toEqual([PARTS.find(({ name }) => name === 'units')])
})

it('has no part in CI that depends on a long one', () => {
  const short = shortParts(PARTS)
  const dependencies = short.flatMap(({ after = [] }) => after)
  expect(short.map(({ name }) => name)).toEqual(expect.arrayContaining(dependencies))
})

it('runs all of the first tier in CI', () => {
  const first = PARTS.filter(({ tier }) => tier === 'test')
  expect(shortParts(first)).toEqual(first)
})

it.each(PARTS.filter(({ coreTests }) => coreTests))('runs the core of $name in CI', (part) => {
  expect(shortParts([part])).toMatchObject([{ name: `${part.name} (core)`, tests: part.coreTests }])

  // Vitest would silently ignore a file that has been renamed.
  for (const file of part.coreTests!) expect(part.tests).toContain(file)
})

it('lists the topics when the keyword matches nothing', () => {
  expect(() => selectParts(PARTS, 'storrage')).toThrow(/"storrage".* storage/)
})
