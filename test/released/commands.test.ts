/** The current CLI runs the recorded commands of every release. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { FORMER_COMMANDS } from '../../cli/src/program/former-commands.ts'
import type { Outcome } from '../../cli/src/testing/index.ts'
import { helpExamples, parseCommand } from '../docs/command-lines.ts'
import { type ExampleCluster, startExampleCluster } from '../docs/example-cluster.ts'
import { isBroken, runExample } from '../docs/run-example.ts'
import { temporaryDirectory } from '../programs/index.ts'
import type { RecordedCommand } from './commands.ts'
import { hasCommit, releasedCli } from './released-cli.ts'

/** 0.4.0, the last release before commands were renamed. */
const RELEASE = 'bea99e32'

const recorded = globSync('[0-9]*', { cwd: import.meta.dirname }).flatMap(
  (release): RecordedCommand[] => {
    const packed = readFileSync(join(import.meta.dirname, release, 'commands.json.gz'))
    return JSON.parse(gunzipSync(packed).toString())
  },
)

// test/docs/examples.test.ts runs those that are still in the help.
const current = new Set(await helpExamples())
const examples = [...new Set(recorded.flatMap((one) => one.examples))]
  // The upgrade step of 0.6.0: a child tenant names its parent.
  .map((line) => line.replace(/^(.*tenant create (\w+)-\w+)/, '$1 --parent $2'))
  // No release had an image of that name.
  .filter((line) => !current.has(line) && !line.includes('ubuntu-24.04'))

let cluster: ExampleCluster

beforeAll(async () => {
  cluster = await startExampleCluster()
})
afterAll(() => cluster[Symbol.asyncDispose]())

it('the current CLI accepts every command and flag of earlier releases', async () => {
  const lines = recorded.flatMap(({ flags, names }) => [
    ...names,
    ...flags.map((flag) => `${names[0]} ${flag}`),
  ])

  expect(lines.length).toBeGreaterThan(1_000)

  // Without a value, this one prints the CLI's version.
  const versioned = await parseCommand('placement policy show --version 3'.split(' '))
  expect(versioned?.values.version).toBe(3)

  for (const line of new Set(lines.filter((one) => !one.endsWith('--version=')))) {
    const result = await parseCommand(line.replace(/=$/, '').split(' ')).then(
      (command) => (command ? 'runs' : 'prints help'),
      String,
    )

    expect.soft(result, line).toMatch(line.endsWith('=') ? /argument missing/ : /^runs$|required/)
  }
})

it('prints help for every group of commands', async () => {
  const groups = recorded.map(({ names }) => names[0]!.split(' ').slice(0, -1).join(' '))

  // A few group names are also former commands, which still run.
  const commands = new Set(Object.keys(FORMER_COMMANDS))

  for (const group of new Set(groups.filter((name) => name && !commands.has(name)))) {
    await expect.soft(parseCommand(group.split(' ')), group).resolves.toBeUndefined()
  }
})

it('the current CLI runs every example command of earlier releases', async () => {
  for (const line of examples) {
    const outcome = await runExample(cluster, line)
    if (outcome) expect.soft(isBroken(outcome), `${line}: ${outcome.stderr}`).toBe(false)
  }
})

/** Table headings that 0.5.0 renamed. Their columns and cells must be unchanged. */
const RENAMED_HEADINGS = {
  HOSTS: 'NODES',
  TAKES: 'DURATION',
  'ONE COPY LEFT MEANWHILE': 'VOLUMES WITHOUT REDUNDANCY',
}

function withCurrentHeadings(outcome: Outcome): Outcome {
  let { stdout } = outcome
  for (const [former, heading] of Object.entries(RENAMED_HEADINGS)) {
    stdout = stdout.replaceAll(former, heading)
  }

  return { ...outcome, stdout }
}

/** Without IDs, times and ages, which differ between two runs. */
function comparable(text: string): string {
  const masked = text.replace(
    /[0-9a-f]{8}[0-9a-f-]*|\d{4}-\d\d-\d\d[T ][\d:.]+|(\d[\d.]* ?(ms|s|m|h))+\b/g,
    '#',
  )

  return masked.replace(/ +/g, ' ')
}

/** JSON is parsed, because its objects may gain fields. */
function resultOf({ code, stdout }: Outcome) {
  try {
    const mask = (_: string, value: unknown) =>
      typeof value === 'string' ? comparable(value) : value

    return { code, json: JSON.parse(stdout, mask) }
  } catch {
    return { code, text: comparable(stdout) }
  }
}

it.skipIf(!hasCommit(RELEASE))(
  'former command spellings keep their output and exit codes',
  async () => {
    await using directory = await temporaryDirectory()
    const released = await releasedCli(RELEASE, directory.path)
    let compared = 0

    // Streams, metrics, usage and backups change from one moment to the next. The release cannot
    // read today's app definitions.
    for (const line of examples.filter(
      (one) => !/watch|follow|wait |readings|vm top|usage|cluster backup|app lint/.test(one),
    )) {
      // The cluster's revision can advance between the two runs.
      await vi.waitFor(async () => {
        const before = await runExample(cluster, line, released)
        if (!before) return

        expect(resultOf((await runExample(cluster, line))!), line).toMatchObject(
          resultOf(withCurrentHeadings(before)),
        )
        compared++
      }, 120_000)
    }

    expect(compared).toBeGreaterThan(60)
  },
)
