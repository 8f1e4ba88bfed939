/** Lists the pinned programs whose upstream support has ended. */
import { readFileSync } from 'node:fs'
import { parse } from 'yaml'

/** A pinned release line. */
export interface PinnedLine {
  readonly file: string
  readonly name: string
  /** The beginning of its versions, such as "v1.34.". */
  readonly pin: string
  /** The last day of its support; null if none is announced. */
  readonly ends: string | null
}

/** The entries of `end-of-life.yaml`. */
export function readPinnedLines(): PinnedLine[] {
  const text = readFileSync(new URL('end-of-life.yaml', import.meta.url), 'utf8')
  const byFile: Record<string, Omit<PinnedLine, 'file'>[]> = parse(text)
  return Object.entries(byFile).flatMap(([file, lines]) => lines.map((line) => ({ file, ...line })))
}

/** The text for the release check; empty if all lines are supported at `now`. */
export function describeEndedLines(lines: readonly PinnedLine[], now: Date): string {
  const today = now.toISOString().slice(0, 10)
  const rows = lines
    .filter(({ ends }) => ends !== null && ends < today)
    .map(({ ends, file, name, pin }) => `  ${name} ${pin.slice(0, -1)}, since ${ends} (${file})\n`)

  return rows.length === 0 ? '' : `Pins past their end of life:\n${rows.join('')}`
}
