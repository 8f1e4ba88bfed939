import { globSync, mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { PARTS } from '../parts.ts'
import { loadCatalog } from './catalog.ts'
import { readDeclarations } from './declarations.ts'
import { selectSuites, withBuilds } from './steps.ts'

const { steps } = loadCatalog()

function namesFor(only: string): string[] {
  return withBuilds(steps, selectSuites(steps, only)).map(({ name }) => name)
}

it('the release check includes every lab scenario and operator suite', () => {
  const files = selectSuites(steps, 'lab,operators').flatMap(({ tests = [] }) => tests)
  expect(files.sort()).toEqual(globSync('test/**/*.{lab,operator}.ts').sort())
})

it.each([
  ['test', PARTS.filter(({ tier }) => tier === 'test')],
  ['integration', PARTS.filter(({ tier }) => tier === 'integration')],
])('selects exactly the suites that "make %s" runs', (target, parts) => {
  expect(namesFor(target)).toEqual(parts.map(({ name }) => name))
})

it('the selector "ci" selects all tests of the suites in "make ci", even where CI runs only a subset', () => {
  const parts = PARTS.filter(({ isLong, topics }) => !isLong && topics.length > 0)

  expect(selectSuites(steps, 'ci').map(({ name, tests }) => [name, tests])).toEqual(
    parts.map(({ name, tests }) => [name, tests]),
  )
  expect(namesFor('ci')).toContain('kinds of KubeVirt')
})

it('selects suites by glob pattern, together with the builds that they need', () => {
  expect(namesFor('lab/zf?')).toEqual(['images', 'ZFS modules', 'lab/zfs'])
})

it.each([
  ['suites: [a], leavesOut: x', '"b" must be in the suites of one entry, but is in 0'],
  ['suites: [a, b, b], leavesOut: x', 'but is in 2'],
  ['suites: [a, b, c], leavesOut: x', 'the suite "c" does not exist'],
  ['suites: [a, b]', '"leavesOut" is missing'],
  ['suites: [a, b], leavesOut: x, result: passed', '"result" is not a field'],
  ['suites: [a, b], leavesOut: x, versions: node', '"versions" must be a list'],
])('refuses a suite declaration with %s', (fields, message) => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'keelson-suites-'))
  const file = join(directory.path, 'suites.yaml')
  writeFileSync(file, `- { integration: x, real: x, ${fields} }`)

  expect(() => readDeclarations(file, ['a', 'b'])).toThrow(message)
})
