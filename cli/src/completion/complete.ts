/**
 * Produces shell completions: one candidate per line, with a tab and its description. The line
 * ":files" delegates to the shell's path completion. Errors are silent, so they never disturb the
 * prompt.
 */
import { printable } from '../output/index.ts'
import type { Terminal } from '../terminal/index.ts'
import { DEFAULT_TIMEOUT_MS, type Noun } from '../verb/index.ts'
import { readCursorContext } from './command-line.ts'
import type { NameQuery } from './names.ts'

/** Timeout for fetching names from the cluster. */
const PATIENCE_MS = 1_000

/** Lines for a command line, without the program's name, whose last word is at the cursor. */
export async function completeCommandLine(
  words: readonly string[],
  nouns: readonly Noun[],
  terminal: Terminal,
): Promise<string> {
  try {
    const { current, prefix, expected, globals, kept } = await readCursorContext(words, nouns)
    if (expected.kind === 'nothing') return ''
    if (expected.kind === 'value' && expected.complete === 'file') return ':files\n'

    const candidates =
      expected.kind === 'words'
        ? expected.candidates
        : typeof expected.complete === 'string'
          ? await liveNames({ kind: expected.complete, current, nouns }, globals, terminal)
          : (typeof expected.complete === 'function'
              ? await expected.complete(current)
              : expected.complete
            ).map((word) => ({ word, summary: '' }))

    return candidates
      .filter(({ word }) => word.startsWith(current))
      .map(({ word, summary }) => `${`${prefix}${word}`.slice(kept)}\t${printable(summary)}\n`)
      .join('')
  } catch {
    return ''
  }
}

async function liveNames(
  query: NameQuery,
  globals: Readonly<Record<string, string>>,
  terminal: Terminal,
) {
  const { resolveTarget } = await import('../context/index.ts')
  const { createClient } = await import('../client/index.ts')
  const { namesOf } = await import('./names.ts')
  const target = await resolveTarget(globals, terminal)
  const enough = new AbortController()
  const timer = terminal.clock.after(PATIENCE_MS, () => enough.abort())
  const signal = AbortSignal.any([terminal.signal, enough.signal])
  const client = createClient(target, { timeoutMs: DEFAULT_TIMEOUT_MS, signal })
  try {
    return await namesOf(query, client)
  } finally {
    timer.cancel()
    client.close()
  }
}
