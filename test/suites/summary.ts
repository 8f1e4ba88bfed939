/** What a test run says at its end. */
import { stripVTControlCharacters } from 'node:util'
import type { Outcome } from './run-part.ts'

const SHOWN = 10
/** Lines of a failure that say what went wrong; where follows, and stands above in the output. */
const FAILURE_LINES = 4
/** Last lines that a program printed which is a test as a whole. */
const LAST_LINES = 8
const PROGRESS_COLUMNS = 80

/** A part that is running. */
export interface Activity {
  readonly name: string
  readonly startedAt: number
  lastLine: string
}

/** How far a run is, with the latest output of each running part. */
export function describeProgress(
  running: readonly Activity[],
  ended: number,
  total: number,
  now: number,
): string {
  const lines = running.map(({ lastLine, name, startedAt }) => {
    const output = stripVTControlCharacters(lastLine).trim().slice(0, PROGRESS_COLUMNS)
    return `    ${name.padEnd(20)}  ${time(now - startedAt)}  ${output}`.trimEnd()
  })

  return [`  ${ended} of ${total} parts done; running:`, ...lines].join('\n')
}

/** One line about a part that has ended. */
export function describeOutcome(outcome: Outcome): string {
  const { name, passed, failed, skipped, wallMs, processorMs } = outcome
  const withoutFailure = skipped > 0 ? `skipped ${skipped}` : 'passed'
  const verdict = failed > 0 ? 'FAILED' : withoutFailure
  const total = passed + failed + skipped
  const count = total > 1 ? `${passed} of ${total} tests` : ''
  return [name.padEnd(24), verdict, `${time(wallMs)}, busy ${time(processorMs)}`, count].join('  ')
}

/** The slowest tests, those that failed, and the sum of everything. */
export function summarize(outcomes: readonly Outcome[], wallMs: number): string {
  const tests = outcomes.flatMap(({ name, tests }) =>
    tests.map((test) => ({ ...test, part: name })),
  )

  const failed = tests
    .filter(({ failure }) => failure !== '')
    .flatMap(({ part, name, failure }) => [
      `  ${part}: ${name}`,
      ...failure
        .split('\n')
        .slice(0, FAILURE_LINES)
        .map((line) => `    ${line.trim()}`),
    ])

  const silent = outcomes.filter(
    ({ failed, tests }) => failed > 0 && tests.every(({ failure }) => failure === ''),
  )

  for (const { name, output } of silent) {
    failed.push(`  ${name}`, ...lastLines(output).map((line) => `    ${line.trim()}`))
  }

  const slowest = tests
    .sort((a, b) => b.durationMs - a.durationMs)
    .slice(0, SHOWN)
    .map(({ name, part, durationMs }) => `  ${time(durationMs)}  ${part}: ${name}`)

  const sum = (of: (outcome: Outcome) => number) =>
    outcomes.reduce((total, outcome) => total + of(outcome), 0)

  return [
    ...(slowest.length > 0 ? ['The slowest tests:', ...slowest] : []),
    ...(failed.length > 0 ? ['The failed tests:', ...failed] : []),
    `All of it ${describeTime(outcomes, wallMs)}`,
    `${sum((one) => one.passed)} passed, ${sum((one) => one.failed)} failed, ${sum((one) => one.skipped)} skipped`,
  ].join('\n')
}

/** Wall time and the CPU time of all parts, as the end of a sentence. */
export function describeTime(outcomes: readonly Outcome[], wallMs: number): string {
  const processorMs = outcomes.reduce((total, outcome) => total + outcome.processorMs, 0)
  return `took ${time(wallMs)}, and ${time(processorMs)} of processor time.`
}

function lastLines(output: string): string[] {
  return output.trim().split('\n').slice(-LAST_LINES)
}

function time(ms: number): string {
  const seconds = Math.round(ms / 1000)
  return `${String(Math.floor(seconds / 60)).padStart(2)} min ${String(seconds % 60).padStart(2)} s`
}
