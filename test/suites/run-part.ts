/** Runs one part of a test run: its output, the time it took, and what its tests said. */
import { spawn } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import type { Planned } from './schedule.ts'

/** One process of a test run. */
export interface Runnable extends Planned {
  /** Words that `make test ONLY=word` finds it by. A part that only builds has none. */
  readonly topics: readonly string[]
  readonly command: readonly string[]
  /** Files with tests that the command gets as arguments; ONLY may take some of them. */
  readonly tests?: readonly string[]
  /** A run of vitest, whose tests count one by one; any other part passes or fails as a whole. */
  readonly isVitest?: boolean
}

/** How a part ended. */
export interface Outcome {
  readonly name: string
  readonly passed: number
  readonly failed: number
  readonly skipped: number
  readonly wallMs: number
  /** Of everything that the part started and waited for, guests included. */
  readonly processorMs: number
  readonly output: string
  readonly tests: readonly TimedTest[]
}

/** A test with the time it took. */
export interface TimedTest {
  readonly name: string
  readonly durationMs: number
  /** Why it failed; empty of a test that passed. */
  readonly failure: string
}

/** Only a shell tells what the children of its children took. */
const MEASURED = '"$@" 3>&-; code=$?; times >&3; exit $code'

/** Runs a part to its end; `report` is the file for the report of its tests. */
export async function runPart(
  part: Runnable,
  report: string,
  onLine: (line: string) => void,
): Promise<Outcome> {
  const startedAt = Date.now()

  // The default reporter is silent until a file ends, and a lab scenario is a single long file.
  const style = part.tests?.length === 1 ? 'verbose' : 'default'
  const reporters = [`--reporter=${style}`, '--reporter=json', `--outputFile.json=${report}`]
  const command = [...part.command, ...(part.tests ?? []), ...(part.isVitest ? reporters : [])]
  const child = spawn('bash', ['-c', `{ ${MEASURED}; } 2>&1`, 'part', ...command], {
    stdio: ['ignore', 'pipe', 'inherit', 'pipe'],
  })

  const ended = new Promise<number | null>((resolve, reject) => {
    child.once('error', reject)
    child.once('close', resolve)
  })

  const [exitCode, output, times] = await Promise.all([
    ended,
    readOutput(child.stdio[1]!, onLine),
    text(child.stdio[3] as NodeJS.ReadableStream),
  ])

  const whole = exitCode === 0 ? { passed: 1, failed: 0 } : { passed: 0, failed: 1 }
  return {
    name: part.name,
    skipped: 0,
    tests: [],
    ...whole,
    ...(part.isVitest && (await readReport(report, exitCode === 0))),
    output,
    wallMs: Date.now() - startedAt,
    processorMs: processorMs(times),
  }
}

async function readOutput(
  input: NodeJS.ReadableStream,
  onLine: (line: string) => void,
): Promise<string> {
  const lines: string[] = []
  for await (const line of createInterface({ input })) {
    lines.push(line)
    if (line.trim() !== '') onLine(line)
  }

  return lines.join('\n')
}

/** Reads the second line of bash's `times`: user and system time of its children, as "1m2.345s". */
function processorMs(times: string): number {
  const children = times.split('\n')[1] ?? ''
  return [...children.matchAll(/(\d+)m([\d.]+)s/g)].reduce(
    (sum, [, minutes, seconds]) => sum + Number(minutes) * 60_000 + Number(seconds) * 1000,
    0,
  )
}

interface VitestReport {
  readonly numPassedTests: number
  readonly numFailedTests: number
  readonly numPendingTests: number
  readonly numTodoTests: number
  readonly testResults: readonly {
    readonly status: string
    readonly name: string
    readonly message: string
    readonly assertionResults: readonly VitestTest[]
  }[]
}

interface VitestTest {
  readonly fullName: string
  readonly status: string
  readonly duration?: number
  readonly failureMessages?: readonly string[]
}

/** Counts tests. A file that fails outside of its tests counts as one, as does a missing report. */
async function readReport(file: string, isGreen: boolean) {
  const json = await readFile(file, 'utf8').catch(() => undefined)
  if (json === undefined) return { passed: 0, failed: 1 }

  const report = JSON.parse(json) as VitestReport
  const { numPassedTests: passed, numFailedTests, numPendingTests, numTodoTests } = report
  const broken = report.testResults.filter(
    ({ status, assertionResults }) =>
      status === 'failed' && assertionResults.every((test) => test.status !== 'failed'),
  )

  const failed = numFailedTests + broken.length
  return {
    passed,
    // Also an error outside of any test makes a run fail.
    failed: failed === 0 && !isGreen ? 1 : failed,
    skipped: numPendingTests + numTodoTests,
    tests: [
      ...broken.map(({ name, message }) => ({
        name,
        durationMs: 0,
        failure: message || 'a hook of a `describe` failed',
      })),
      ...report.testResults.flatMap(({ assertionResults }) => assertionResults.map(readTest)),
    ],
  }
}

function readTest({ fullName, duration = 0, failureMessages = [] }: VitestTest): TimedTest {
  return { name: fullName, durationMs: duration, failure: failureMessages.join('\n') }
}
