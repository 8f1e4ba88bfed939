/** Runs one CLI invocation: connects the commands, parser, session and error reporting. */
import { KeelsonError } from '@keelson/shared/errors'
import type { Client } from '../client/index.ts'
import { nouns } from '../commands/index.ts'
import { programVersion } from '../commands/version/index.ts'
import { resolveTarget, type Target } from '../context/index.ts'
import {
  EXIT_CODES,
  type ExitCode,
  exitCodeForError,
  renderErrorJson,
  renderErrorText,
  translateFieldNames,
} from '../errors/index.ts'
import { createProgress, paintFor, renderView } from '../output/index.ts'
import { type Globals, runProgram, wantsJson } from '../program/index.ts'
import type { Terminal } from '../terminal/index.ts'
import type { Session } from '../verb/index.ts'

/**
 * Runs one command line (without the program's own name) and returns the exit code. Never raises
 * an operating error: it has been written to stderr.
 */
export async function runCli(words: readonly string[], terminal: Terminal): Promise<ExitCode> {
  if (words[0] === '__complete') {
    const { completeCommandLine } = await import('../completion/index.ts')
    terminal.stdout.write(await completeCommandLine(words.slice(1), nouns, terminal))
    return EXIT_CODES.ok
  }

  const clients: Client[] = []
  const ending = { exitCode: EXIT_CODES.ok as ExitCode }
  try {
    await runProgram(words, {
      nouns,
      version: programVersion(),
      stdout: terminal.stdout,
      openSession: (globals) => createSession(globals, terminal, clients, ending),
    })

    return ending.exitCode
  } catch (raised) {
    if (terminal.signal.aborted) return EXIT_CODES.interrupted
    if (!(raised instanceof KeelsonError)) throw raised

    const error = translateFieldNames(words, raised)
    const paint = paintFor(terminal.stderr, terminal.env)
    terminal.stderr.write(wantsJson(words) ? renderErrorJson(error) : renderErrorText(error, paint))
    return exitCodeForError(error)
  } finally {
    for (const client of clients) client.close()
  }
}

function createSession(
  globals: Globals,
  terminal: Terminal,
  opened: Client[],
  ending: { exitCode: ExitCode },
): Session {
  const { stdout, stderr, env, clock } = terminal
  const paint = paintFor(stdout, env)
  const quiet = globals.format === 'json' && stderr.isTTY !== true
  const progress = createProgress(stderr, paintFor(stderr, env), quiet)
  let resolving: Promise<Target> | undefined

  const findTarget = () => {
    resolving ??= resolveTarget(globals.context, terminal)
    return resolving
  }

  let connecting: Promise<Client> | undefined

  async function connect(): Promise<Client> {
    const target = await findTarget()
    for (const warning of target.warnings) progress.warn(warning)
    const { createClient, withWarnings } = await import('../client/index.ts')
    const { lastKnown, timeoutMs } = globals
    const { signal } = terminal
    const onRecall = (text: string) => progress.warn(text)
    const options = { timeoutMs, signal, ...(lastKnown && { onRecall }) }
    const client = createClient(target, options)
    opened.push(client)
    return withWarnings(client, (line) => progress.warn(line))
  }

  return {
    terminal,
    format: globals.format,
    headers: globals.headers,
    timeoutMs: globals.timeoutMs,
    givenTimeoutMs: globals.givenTimeoutMs,
    context: globals.context.context,
    contextFlags: globals.context,
    paint,
    progress,
    client() {
      connecting ??= connect()
      return connecting
    },
    reconnect() {
      resolving = undefined
      connecting = connect()
      return connecting
    },
    servers: async () => (await findTarget()).servers,
    target: findTarget,
    endWith(exitCode) {
      ending.exitCode = exitCode
    },
    async print(view) {
      const { format, headers } = globals
      const style = { format, headers, paint, nowMs: clock.now() }
      stdout.write(await renderView(view, style))
    },
  }
}
