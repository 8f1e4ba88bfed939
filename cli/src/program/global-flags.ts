/** Declares the flags that every command accepts, at any position on the command line. */
import type { ContextFlags } from '../context/index.ts'
import { FORMATS, type Format } from '../output/index.ts'
import {
  choice,
  DEFAULT_TIMEOUT_MS,
  durationMs,
  type Flag,
  negatable,
  text,
  toggle,
} from '../verb/index.ts'

/** The flags, by camelCase name. */
export const GLOBAL_FLAGS = {
  server: text('host:port', 'comma-separated coordinator addresses (KEELSON_SERVER)'),
  token: text('token', 'API token (KEELSON_TOKEN); as a flag, it is visible in the process list'),
  tokenFile: text('file', 'file that contains the API token', { complete: 'file' }),
  ca: text('file', 'cluster CA certificate in PEM format (KEELSON_CA)', { complete: 'file' }),
  context: text('name', 'context to use from the context file'),
  output: { ...choice(FORMATS, FORMATS.join(', '), { short: 'o' }), placeholder: 'format' },
  headers: negatable('omit table headers'),
  timeout: durationMs('timeout for requests and waits (default: 30s, or 1d when data is copied)'),
  lastKnown: toggle("if the cluster has no leader, read a standby coordinator's last known state"),
} as const

export interface Globals {
  readonly context: ContextFlags
  readonly format: Format
  readonly headers: boolean
  readonly timeoutMs: number
  readonly givenTimeoutMs: number | undefined
  /** Whether old answers are better than none. */
  readonly lastKnown: boolean
}

type Values = {
  readonly [K in keyof typeof GLOBAL_FLAGS]?: (typeof GLOBAL_FLAGS)[K] extends Flag<infer T>
    ? T
    : never
}

/** The parser's values with the defaults filled in. */
export function resolveGlobalFlags(values: Values): Globals {
  const { context, server, token, tokenFile, ca, timeout } = values
  return {
    context: { context, server, token, tokenFile, ca },
    format: values.output ?? 'table',
    headers: values.headers ?? true,
    timeoutMs: timeout ?? DEFAULT_TIMEOUT_MS,
    givenTimeoutMs: timeout,
    lastKnown: values.lastKnown ?? false,
  }
}

/** Detects the requested output format, even in an otherwise invalid command line. */
export function wantsJson(words: readonly string[]): boolean {
  const text = words.join('\0')
  return /(^|\0)(-o\0?|--output[=\0])json(\0|$)/.test(text)
}
