/**
 * Wraps the process's streams and environment in an interface that hides the differences between a
 * terminal, a pipe and a test. No other CLI file touches `process`.
 */

import { on } from 'node:events'
import { homedir } from 'node:os'
import { isSea } from 'node:sea'
import { type Clock, systemClock } from '@keelson/shared/runtime'

/** A stream that text is written to, and by some verbs a file. */
export interface TextStream {
  write(text: string | Uint8Array): unknown
  /** Whether a person looks at it. */
  readonly isTTY?: boolean
  /** Width in characters, where a person looks at it. */
  readonly columns?: number
}

/** Surroundings of one invocation. */
export interface Terminal {
  /** Results. */
  readonly stdout: TextStream
  /** Errors, notes and progress. */
  readonly stderr: TextStream
  readonly env: Readonly<Record<string, string | undefined>>
  /** The command that starts this program again. */
  readonly program?: readonly string[]
  /** Directory that relative paths start from. */
  readonly directory: string
  /** The user's own directory. */
  readonly homeDirectory: string
  readonly clock: Clock
  /** Aborts when the user wants to stop (Ctrl-C). */
  readonly signal: AbortSignal
  /** Prompts the user and returns the line entered; absent if not interactive. */
  readonly ask?: (question: string) => Promise<string>
  /** The same without echo, for passwords. */
  readonly askSecret?: (question: string) => Promise<string>
  /** Shows a text in the user's editor, and returns it as it was saved. */
  readonly edit: (text: string) => Promise<string>
  /** What is typed, key by key and Ctrl-C included, or comes from a pipe; until `signal` aborts. */
  readonly keys?: (signal: AbortSignal) => AsyncIterable<Uint8Array>
}

async function* keysOf(signal: AbortSignal): AsyncGenerator<Uint8Array> {
  const { stdin } = process
  if (stdin.isTTY) stdin.setRawMode(true)

  try {
    for await (const [data] of on(stdin, 'data', { signal, close: ['end'] })) yield data
  } catch (error) {
    if (!signal.aborted) throw error
  } finally {
    if (stdin.isTTY) stdin.setRawMode(false)

    stdin.pause()
  }
}

/** The process's own terminal. */
export function processTerminal(signal: AbortSignal): Terminal {
  return {
    stdout: process.stdout,
    stderr: process.stderr,
    env: process.env,
    program: [process.execPath, ...(isSea() ? [] : [process.argv[1]!])],
    directory: process.cwd(),
    homeDirectory: homedir(),
    clock: systemClock,
    signal,
    async edit(text) {
      const { editText } = await import('./editor.ts')
      return editText(process.env.EDITOR || process.env.VISUAL || 'vi', text)
    },
    keys: keysOf,
    ...(process.stdin.isTTY && process.stderr.isTTY
      ? { ask: askOnTerminal, askSecret: (question: string) => askOnTerminal(question, true) }
      : {}),
  }

  async function askOnTerminal(question: string, isSecret = false): Promise<string> {
    const { createInterface } = await import('node:readline/promises')
    // A reader without an output edits the line, but does not echo it.
    const lines = createInterface({
      input: process.stdin,
      output: isSecret ? undefined : process.stderr,
      terminal: true,
    })
    if (isSecret) process.stderr.write(question)

    // In raw mode Ctrl-C is an ordinary key, which only the line reader receives.
    lines.once('SIGINT', () => process.kill(process.pid, 'SIGINT'))

    // Ctrl-D ends the input without a line: no answer.
    const ended = new Promise<string>((resolve) => lines.once('close', () => resolve('')))
    try {
      return await Promise.race([lines.question(question, { signal }), ended])
    } finally {
      lines.close()
      if (isSecret) process.stderr.write('\n')
    }
  }
}
