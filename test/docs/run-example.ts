/** Runs examples among the stand-ins of a site, and judges their outcomes. */
import { mkdir, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { expect } from 'vitest'
import { runCli } from '../../cli/src/app/index.ts'
import { EXIT_CODES } from '../../cli/src/errors/index.ts'
import { createTestTerminal, type Outcome } from '../../cli/src/testing/index.ts'
import { type ParsedCommand, parseCommand, wordsOf } from './command-lines.ts'
import { type ExampleFiles, writeExampleFiles } from './example-files.ts'
import { confineConnections, outsideTargets } from './example-guard.ts'
import { type Site, siteOf } from './example-sites.ts'

/** The key that leaves a serial console. */
const CTRL_BRACKET = 0x1d
const SIGN_IN_PROMPT = 'Open this link in a browser'

/** The local stand-ins for the hosts that a site's examples name. */
export interface Surroundings {
  readonly site: Site
  /** The CLI's context file. Examples run in a directory beside it. */
  readonly config: string
  /** Files that depend on the stand-ins. */
  readonly files?: ExampleFiles
  readonly env?: Readonly<Record<string, string>>
  /** The kubeconfigs and talosconfigs of stand-ins, as `localize` names them. */
  readonly clientConfigs?: readonly string[]
  /** See `confineConnections`. */
  readonly routes?: Readonly<Record<string, number>>
  /** Replaces an example's hosts and placeholders. */
  localize(line: string): string
  /** Brings the stand-ins to the state that a command expects. `undo` runs after the command. */
  arrange?(command: ParsedCommand, undo: AsyncDisposableStack): Promise<void>
}

/** Runs a command that must succeed, and not as a dry run. Returns its output. */
export async function prepare(surroundings: Surroundings, line: string): Promise<string> {
  const { code, stderr, stdout } = await runIn(
    surroundings,
    wordsOf(surroundings.localize(line)),
    runCli,
  )

  expect(code, `${line}: ${stderr}`).toBe(0)
  return stdout
}

/** Runs the CLI in an empty home directory that has only the files which the words name. */
async function runIn(
  { config, env, files = {}, routes }: Surroundings,
  words: readonly string[],
  run: typeof runCli,
): Promise<Outcome> {
  const directory = join(dirname(config), 'home')
  await rm(directory, { recursive: true, force: true })
  await mkdir(directory)
  await writeExampleFiles(directory, words, files)

  const terminal = createTestTerminal({
    directory,
    homeDirectory: directory,
    env: { ...env, KEELSON_CONFIG: config },
    // No user is present to approve a sign-in.
    onOutput: ({ stderr }, interrupt) => stderr.includes(SIGN_IN_PROMPT) && interrupt(),
  })

  async function* keys(): AsyncGenerator<Uint8Array> {
    yield Uint8Array.of(CTRL_BRACKET)
  }

  using confinement = confineConnections(routes)

  // Earlier releases open some files relative to the process's directory.
  const previous = process.cwd()
  if (run !== runCli) process.chdir(directory)

  try {
    const code = await run(words, { ...terminal, keys })
    expect(confinement.refused, `connections of "${words.join(' ')}"`).toEqual([])
    return { code, ...terminal.output }
  } finally {
    process.chdir(previous)
  }
}

/**
 * Runs an example, as a dry run if it has one. One of another site is only parsed, and gives
 * undefined. Throws if it cannot be parsed, or still names a host that is not a stand-in.
 */
export async function runExample(
  surroundings: Surroundings,
  line: string,
  run: typeof runCli = runCli,
): Promise<Outcome | undefined> {
  const words = wordsOf(surroundings.localize(line))
  const command = await parseCommand(words)
  if (!command || siteOf(command) !== surroundings.site) return undefined

  const outside = outsideTargets(words, command, surroundings.clientConfigs ?? [])
  if (outside.length > 0) throw new Error(`"${line}" has no stand-in for ${outside.join(', ')}`)

  const { values, verb } = command
  if (verb.flags?.dryRun) words.push('--dry-run')

  await using undo = new AsyncDisposableStack()
  await surroundings.arrange?.(command, undo)

  const isEndless = ['vnc', 'wait', 'watch'].includes(verb.name) || values.watch || values.follow
  if (!isEndless) return await runIn(surroundings, words, run)

  // The timeout that ends it also limits the time to connect.
  for (let timeoutMs = 50; ; timeoutMs *= 2) {
    const outcome = await runIn(surroundings, [...words, '--timeout', `${timeoutMs}ms`], run)
    if (outcome.code !== EXIT_CODES.unreachable || timeoutMs > 30_000) return outcome
  }
}

/** Runs examples that must all succeed. */
export async function expectSuccess(
  surroundings: Surroundings,
  lines: readonly string[],
  run: typeof runCli = runCli,
): Promise<void> {
  expect(lines).not.toEqual([])

  for (const line of lines) {
    const outcome = await runExample(surroundings, line, run)
    expect.soft(outcome?.code, `${line}\n${outcome?.stdout}${outcome?.stderr}`).toBe(0)
  }
}

const { conflict, differs, breaksRedundancy, notFound, notPlaceable, ok, timedOut } = EXIT_CODES
const DEPENDS_ON_STATE: readonly number[] = [
  ok,
  notPlaceable,
  breaksRedundancy,
  timedOut,
  conflict,
  notFound,
  differs,
]

/** Whether an example would fail on every cluster, and not just in the state of this one. */
export function isBroken({ code, stderr }: Outcome): boolean {
  if (stderr.includes(SIGN_IN_PROMPT)) return false

  // The catalog is the same everywhere.
  if (/image "(debian|ubuntu|rocky|alma|fedora)[^"]*" does not exist/.test(stderr)) return true

  // The example names a file that `example-files.ts` lacks.
  if (/ENOENT|no such file|cannot read/i.test(stderr)) return true

  return !DEPENDS_ON_STATE.includes(code)
}
