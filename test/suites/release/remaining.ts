/** Which suites have yet to pass, why, and about how long they take. */
import { isSince } from './git.ts'
import type { Results, RunRecord } from './results.ts'
import type { Step } from './steps.ts'

/** The estimate for a suite without a passed run. */
const ASSUMED_SECONDS = 600

/** A suite that has yet to pass. */
export interface Remaining {
  readonly suite: Step
  readonly reason: string
  /** Known only from a passed run, because other runs can end early. */
  readonly durationSeconds: number | undefined
}

/** The suites whose record is not a pass at `since` or later. */
export function findRemaining(
  suites: readonly Step[],
  results: Results,
  since: string,
): Remaining[] {
  return suites.flatMap((suite) => {
    const record = results.get(suite.name)
    const hasPassed = record?.result === 'passed'
    if (hasPassed && isSince(record.commit, since)) return []

    const needs = missingVariables(suite).map((name) => `needs ${name}`)
    const reason = [describeRecord(record), ...needs].join('; ')
    return [{ suite, reason, durationSeconds: hasPassed ? record.durationSeconds : undefined }]
  })
}

/** The environment variables without which the suite cannot start. */
export function missingVariables({ needsVariables = [] }: Step): string[] {
  return needsVariables.filter((name) => !process.env[name])
}

function describeRecord(record: RunRecord | undefined): string {
  if (!record) return 'not run'

  const commit = record.commit.slice(0, 8)
  if (record.result === 'passed') return `outdated: passed at ${commit}`

  const total = record.passed + record.failed + record.skipped
  return `${record.result}: ${record[record.result]} of ${total} tests at ${commit}`
}

/** A line for each suite, and the time that they take in sequence. */
export function describeRemaining(remaining: readonly Remaining[]): string {
  const lines = remaining.map(({ durationSeconds, reason, suite }) => {
    const duration = durationSeconds === undefined ? '?' : formatDuration(durationSeconds)
    return `  ${suite.name.padEnd(30)} ${duration.padStart(10)}  ${reason}`
  })

  const durations = remaining.map(({ durationSeconds }) => durationSeconds)
  const total = durations.reduce((sum: number, seconds) => sum + (seconds ?? ASSUMED_SECONDS), 0)
  const assumption = durations.includes(undefined)
    ? `, counting ${formatDuration(ASSUMED_SECONDS)} for each "?"`
    : ''

  return [...lines, `${remaining.length} left: about ${formatDuration(total)}${assumption}.`].join(
    '\n',
  )
}

function formatDuration(seconds: number): string {
  const minutes = Math.max(1, Math.round(seconds / 60))
  return minutes < 60 ? `${minutes} min` : `${Math.floor(minutes / 60)} h ${minutes % 60} min`
}
