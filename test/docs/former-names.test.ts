/** Messages and pages must suggest commands that the help lists, not their hidden former names. */
import { fileURLToPath } from 'node:url'
import { nouns } from '@keelson/cli/commands'
import { listedCommands } from '@keelson/cli/verb'
import { expect, it } from 'vitest'
import { FORMER_COMMANDS } from '../../cli/src/program/former-commands.ts'
import { readSources } from '../tidy/index.ts'
import { readPages } from './markdown.ts'

const commands = await Promise.all(
  nouns.map(async ({ load, name }) => listedCommands(name, await load())),
)

const listed = commands.flat().map(([path]) => path)

// A former command can be a group now, as "vm rescue" is in "vm rescue enable".
const FORMER = new RegExp(
  `keelson (?!(?:${listed.join('|')})\\b)(?:${Object.keys(FORMER_COMMANDS).join('|')})(?![-\\w])`,
  'g',
)

it('the check for outdated names distinguishes a former name from a current one', () => {
  const text = 'keelson vm rescue web, keelson vm rescue enable web, keelson vm move web'

  expect(text.match(FORMER)).toEqual(['keelson vm rescue', 'keelson vm move'])
})

it('neither the product nor the manual uses a name that has been replaced', () => {
  const sources = readSources(fileURLToPath(new URL('../..', import.meta.url)))
    .filter(({ kind, path }) => kind === 'product' && /\.tsx?$/.test(path))
    .map(({ path, text }): [string, string] => [path, text])

  const found = [...sources, ...readPages()]
    .filter(([path]) => path !== 'CHANGELOG.md')
    .flatMap(([path, text]) => (text.match(FORMER) ?? []).map((name) => `${path}: ${name}`))

  expect(sources.length).toBeGreaterThan(500)
  expect(found).toEqual([])
})
