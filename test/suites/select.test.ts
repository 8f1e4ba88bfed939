import { expect, it } from 'vitest'
import { PARTS } from './parts.ts'
import { selectParts, shortParts } from './select.ts'

const namesOf = (word: string) => selectParts(PARTS, word).map(({ name }) => name)

it('selects all suites when no keyword is given', () => {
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

it('selects only unit tests for a module without suites, and all tests of a suite that the keyword names', () => {
  expect(namesOf('coordinator/src/kinds')).toEqual(['units'])
  expect(selectParts(PARTS, 'units')).toEqual([PARTS.find(({ name }) => name === 'units')])
})

it('no suite that runs in CI depends on a long-running suite', () => {
  const short = shortParts(PARTS)
  const dependencies = short.flatMap(({ after = [] }) => after)
  expect(short.map(({ name }) => name)).toEqual(expect.arrayContaining(dependencies))
})

it('CI runs every suite of the first test tier', () => {
  const first = PARTS.filter(({ tier }) => tier === 'test')
  expect(shortParts(first)).toEqual(first)
})

it.each(PARTS.filter(({ coreTests }) => coreTests))('CI runs the core tests of $name', (part) => {
  expect(shortParts([part])).toMatchObject([{ name: `${part.name} (core)`, tests: part.coreTests }])

  // Vitest would silently ignore a file that has been renamed.
  for (const file of part.coreTests!) expect(part.tests).toContain(file)
})

it('lists the topics when the keyword matches nothing', () => {
  expect(() => selectParts(PARTS, 'storrage')).toThrow(/"storrage".* storage/)
})
