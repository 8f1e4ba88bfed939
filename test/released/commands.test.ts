/** The current CLI runs the commands and flags that the previous release's help lists. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { expect, it } from 'vitest'
import { helpExamples, parseCommand } from '../docs/command-lines.ts'
import { startExampleCluster } from '../docs/example-cluster.ts'
import { isBroken, runExample } from '../docs/run-example.ts'
import type { RecordedCommand } from './commands.ts'

const recorded = globSync('*/commands.json.gz', { cwd: import.meta.dirname }).flatMap(
  (path): RecordedCommand[] =>
    JSON.parse(gunzipSync(readFileSync(join(import.meta.dirname, path))).toString()),
)

/** The upgrade steps of 0.6.0 name these. */
const REMOVED = [
  'class create --tie-breaker=',
  'volume create --tie-breaker',
  'volume create --no-tie-breaker',
]

/** Replaced by `cluster differences`. */
const isReplaced = (line: string): boolean => line.includes('cluster deletions')

it('the current CLI accepts every command and flag of the previous release', async () => {
  const lines = recorded.flatMap(({ flags, names }) => [
    ...names,
    ...flags.map((flag) => `${names[0]} ${flag}`),
  ])

  expect(lines.length).toBeGreaterThan(1_000)

  // Without a value, this one prints the CLI's version.
  const versioned = await parseCommand('placement policy show --version 3'.split(' '))
  expect(versioned?.values.version).toBe(3)

  for (const line of new Set(
    lines.filter((one) => !one.endsWith('--version=') && !isReplaced(one)),
  )) {
    const result = await parseCommand(line.replace(/=$/, '').split(' ')).then(
      (command) => (command ? 'runs' : 'prints help'),
      String,
    )

    const accepted = line.endsWith('=') ? /argument missing/ : /^runs$|required/
    expect.soft(result, line).toMatch(REMOVED.includes(line) ? /unknown option/ : accepted)
  }
})

it('the current CLI runs every example command of the previous release', async () => {
  // test/docs/examples.test.ts runs those that are still in the help.
  const current = new Set(await helpExamples())
  const examples = [...new Set(recorded.flatMap((one) => one.examples))]
    // The upgrade step of 0.6.0: a child tenant names its parent.
    .map((line) => line.replace(/^(.*tenant create (\w+)-\w+)/, '$1 --parent $2'))
    .filter((line) => !current.has(line) && !isReplaced(line))

  await using cluster = await startExampleCluster()

  for (const line of examples) {
    const outcome = await runExample(cluster, line)
    if (outcome) expect.soft(isBroken(outcome), `${line}: ${outcome.stderr}`).toBe(false)
  }
})
