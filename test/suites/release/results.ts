/**
 * The format of the results file: one line of JSON for each suite. Git merges the file by keeping
 * the lines of both sides, so a suite can have several until the runner next writes it.
 */
import type { Outcome } from '../run-part.ts'

/** From the root of the checkout. */
export const RESULTS_FILE = 'test/suites/results.jsonl'

/** One run of a suite, from its start to its end. */
export interface RunRecord {
  readonly suite: string
  readonly result: 'passed' | 'failed' | 'skipped'
  readonly commit: string
  /** In ISO 8601 and UTC. */
  readonly endedAt: string
  readonly durationSeconds: number
  readonly passed: number
  readonly failed: number
  readonly skipped: number
  readonly versions: Readonly<Record<string, string>>
}

/** The record that counts for each suite. */
export type Results = ReadonlyMap<string, RunRecord>

/** A run has passed only if it ran tests and skipped none. */
export function resultOf(
  counts: Pick<Outcome, 'failed' | 'passed' | 'skipped'>,
): RunRecord['result'] {
  if (counts.failed > 0) return 'failed'
  return counts.passed > 0 && counts.skipped === 0 ? 'passed' : 'skipped'
}

/** The latest whole run of each suite. A skipped run counts only if there is no other. */
export function latestResults(records: readonly RunRecord[]): Results {
  const rank = ({ result }: RunRecord): number => (result === 'skipped' ? 0 : 1)
  const sorted = records.toSorted(
    (a, b) => rank(a) - rank(b) || Date.parse(a.endedAt) - Date.parse(b.endedAt),
  )

  return new Map(sorted.map((record) => [record.suite, record]))
}

/** Throws, naming the line, if the text has anything but consistent records. */
export function parseRecords(text: string): RunRecord[] {
  return text.split('\n').flatMap((line, index) => {
    if (line.trim() === '') return []

    const record = parseRecord(line.trim())
    if (record) return [record]
    throw new Error(`${RESULTS_FILE}:${index + 1} is not a valid record; restore the file from Git`)
  })
}

function parseRecord(line: string): RunRecord | undefined {
  try {
    const record: RunRecord = JSON.parse(line)
    const isValid =
      record.result === resultOf(record) &&
      /^[0-9a-f]{40,}$/.test(record.commit) &&
      Number.isFinite(Date.parse(record.endedAt))

    return isValid ? record : undefined
  } catch {
    return undefined
  }
}

/** The text of the results file, sorted by suite. */
export function formatResults(results: Results): string {
  const names = [...results.keys()].sort()
  return names.map((name) => `${JSON.stringify(results.get(name))}\n`).join('')
}
