/** The context of one CLI invocation: global options and output. */
import { LONGEST_TIMER_MS } from '@keelson/shared/runtime'
import type { Client } from '../client/index.ts'
import type { ContextFlags, Target } from '../context/index.ts'
import type { ExitCode } from '../errors/index.ts'
import {
  type Column,
  createTable,
  type Format,
  type Paint,
  type Progress,
  renderView,
  type View,
} from '../output/index.ts'
import type { Terminal } from '../terminal/index.ts'

/** The timeout if the user sets none. */
export const DEFAULT_TIMEOUT_MS = 30_000

/** What a verb runs in. */
export interface Session {
  readonly terminal: Terminal
  readonly format: Format
  readonly headers: boolean
  /** For a call, or for waiting. */
  readonly timeoutMs: number
  /** The same, only when the user gave it: streams otherwise last as long as they like. */
  readonly givenTimeoutMs: number | undefined
  /** What `--context` names, for verbs that have contexts of their own. */
  readonly context: string | undefined
  /** The flags that select a cluster. */
  readonly contextFlags: ContextFlags
  /** Colours of stdout. */
  readonly paint: Paint
  readonly progress: Progress
  /** Connects on first use. */
  client(): Promise<Client>
  /** Reads the context again, and replaces the client. */
  reconnect(): Promise<Client>
  /** "host:port" of the coordinators, as the user reaches them. */
  servers(): Promise<readonly string[]>
  /** The cluster and credentials in use. */
  target(): Promise<Target>
  /** Shows a result. */
  print(view: View): Promise<void>
  /** Sets the exit code of a successful run that has more than success to report. */
  endWith(exitCode: ExitCode): void
}

/** Writes one step of a stream after another. */
export interface LiveOutput<T> {
  /** `json` and `names` are those of this step alone. */
  write(rows: readonly T[], json: unknown, names: readonly string[]): Promise<void>
}

/**
 * Output of a command that runs until interrupted: rows for users, or else one document per event.
 */
export function liveOutput<T>(session: Session, columns: readonly Column<T>[]): LiveOutput<T> {
  const { format, headers, paint, terminal } = session
  const table = createTable(columns, { wide: format === 'wide', headers, paint })
  return {
    async write(rows, json, names) {
      const view: View = { json, names, human: () => table.rows(rows) }
      const style = { format, headers, paint, nowMs: terminal.clock.now() }
      terminal.stdout.write(await renderView(view, style, { streamed: true }))
    },
  }
}

/**
 * When a stream is to end by itself: at the user's own `--timeout`, else never. The user asked for
 * that end, so it is no error.
 */
export function streamEnd({ givenTimeoutMs }: Session): AbortSignal {
  if (givenTimeoutMs === undefined || givenTimeoutMs > LONGEST_TIMER_MS) {
    return new AbortController().signal
  }

  return AbortSignal.timeout(givenTimeoutMs)
}
