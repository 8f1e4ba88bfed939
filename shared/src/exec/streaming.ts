/** Runs tools whose input or output is too large to hold in memory. */
import type { Writable } from 'node:stream'
import { KeelsonError } from '../errors/index.ts'
import { type Companion, describeProcessExit, startCompanion } from './companion.ts'

/** Bytes in pieces. A producer may reuse a piece's memory once the next one is requested. */
export type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>

/** One run of a streaming tool. */
export interface StreamCommand extends Companion {
  /** If it throws, the tool is stopped without seeing the end of its input. */
  readonly input?: Chunks | undefined
  readonly signal?: AbortSignal | undefined
  /** Longest time without input consumed or output produced. Default: one hour. */
  readonly stallMs?: number | undefined
  /** Receives all of stderr, in pieces. */
  readonly onStderr?: (text: string) => void
  /** Stops the tool once its stderr matches, for errors that it would retry in vain. */
  readonly fatalError?: RegExp
  /** Translates the tool's own failure, which has the end of its stderr as details. */
  readonly explain?: (failure: KeelsonError) => Error
}

const STDERR_TAIL = 8_000
const KILL_AFTER_MS = 5_000

/** Yields a tool's output, and throws at the end unless it read all input and exited with 0. */
export async function* streamTool(command: StreamCommand): AsyncGenerator<Buffer> {
  const { explain = (failure) => failure, file, signal, stallMs = 3_600_000 } = command
  signal?.throwIfAborted()

  const child = await startCompanion(command)
  const ended = describeProcessExit(child)
  let stderr = ''
  let stopReason: unknown
  let killer: NodeJS.Timeout | undefined
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    stderr = (stderr + text).slice(-STDERR_TAIL)
    command.onStderr?.(text)
    if (command.fatalError?.test(stderr)) stop(failure('UNKNOWN', 'failed'))
  })

  function stop(reason?: unknown): void {
    stopReason ??= reason

    // restic releases its lock on SIGINT, but not on SIGTERM.
    if (!killer && child.kill('SIGINT')) {
      killer = setTimeout(() => child.kill('SIGKILL'), KILL_AFTER_MS)
    }
  }

  function failure(code: 'DEADLINE_EXCEEDED' | 'UNKNOWN', problem: string): Error {
    const details = stderr.split('\n').filter((line) => line.trim() !== '')
    return explain(new KeelsonError(code, `${file} ${problem}`, { details }))
  }

  const stalled = `made no progress for ${Math.round(stallMs / 1_000)} s`
  const watchdog = setTimeout(() => stop(failure('DEADLINE_EXCEEDED', stalled)), stallMs)
  const onAbort = (): void => stop(signal?.reason)
  signal?.addEventListener('abort', onAbort)
  if (signal?.aborted) onAbort()

  const fed = feed(child.stdin, command.input ?? [], () => watchdog.refresh()).catch(stop)
  try {
    for await (const chunk of child.stdout) {
      watchdog.refresh()
      yield chunk
    }

    const [ending, isComplete] = await Promise.all([ended, fed])
    if (stopReason !== undefined) throw stopReason
    if (child.exitCode !== 0) throw failure('UNKNOWN', ending)
    if (!isComplete) throw failure('UNKNOWN', 'exited before the end of its input')
  } finally {
    stop()
    await Promise.all([ended, fed])
    signal?.removeEventListener('abort', onAbort)
    clearTimeout(watchdog)
    clearTimeout(killer)
  }
}

/** Resolves to false if the tool stopped reading. */
async function feed(stdin: Writable, input: Chunks, onProgress: () => void): Promise<boolean> {
  for await (const chunk of input) {
    const error = await new Promise((resolve) => stdin.write(chunk, resolve))
    if (error) return false

    onProgress()
  }

  stdin.end()
  return true
}

/** Like `streamTool`, for a tool that prints lines of ASCII. */
export async function* streamLines(command: StreamCommand): AsyncGenerator<string> {
  let rest = ''
  for await (const chunk of streamTool(command)) {
    const lines = (rest + chunk.toString('latin1')).split('\n')
    rest = lines.pop() ?? ''
    yield* lines
  }

  if (rest !== '') yield rest
}
