/** Runs parts side by side, as many as the machine has capacity for, and prints their progress. */
import { mkdtempDisposableSync } from 'node:fs'
import { availableParallelism, freemem, tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Outcome, type Runnable, runPart } from './run-part.ts'
import { lostPart, nextPart } from './schedule.ts'
import { stopDescendantsOnSigterm } from './stop-descendants.ts'
import { type Activity, describeOutcome, describeProgress } from './summary.ts'

/** What a part may need at most for each CPU that it keeps busy: three lab nodes. */
const MEMORY_BYTES = 3 * 1024 ** 3
const PROGRESS_INTERVAL_MS = 30_000
/** How Vitest reports a failed test, and its error, while the other tests go on. */
const FAILED_TEST = /^\s+[×→] /

/** How a caller follows and limits a run. */
export interface RunHooks<P> {
  print(line: string): void
  /** A part that is refused, and every part that needs it, gets no outcome. */
  mayStart?(part: P): boolean
  /** Called for each part that has run, before its outcome is printed. */
  onEnd?(part: P, outcome: Outcome): Promise<void>
}

/** Returns the outcomes in the order in which the parts ended. */
export async function runParts<P extends Runnable>(
  parts: readonly P[],
  { mayStart, onEnd, print }: RunHooks<P>,
): Promise<Outcome[]> {
  const cpus = Math.max(1, Math.min(availableParallelism(), Math.floor(freemem() / MEMORY_BYTES)))
  const outcomes: Outcome[] = []
  const active = new Map<Activity, Promise<void>>()
  const progress = {
    running: new Set<string>(),
    passed: new Set<string>(),
    failed: new Set<string>(),
  }

  using reports = mkdtempDisposableSync(join(tmpdir(), 'keelson-reports-'))
  using cleanup = new DisposableStack()
  cleanup.use(stopDescendantsOnSigterm())

  const printProgress = (): void =>
    print(describeProgress([...active.keys()], outcomes.length, parts.length, Date.now()))

  cleanup.adopt(setInterval(printProgress, PROGRESS_INTERVAL_MS), clearInterval)

  function end(outcome: Outcome): void {
    outcomes.push(outcome)
    progress.running.delete(outcome.name)
    progress[outcome.failed === 0 ? 'passed' : 'failed'].add(outcome.name)

    if (outcome.failed > 0) print(outcome.output)

    print(describeOutcome(outcome))
  }

  async function run(part: P, activity: Activity): Promise<void> {
    const report = join(reports.path, `${parts.indexOf(part)}.json`)
    const outcome = await runPart(part, report, (line) => {
      activity.lastLine = line
      if (FAILED_TEST.test(line)) print(`${part.name}: ${line.trim()}`)
    })

    await onEnd?.(part, outcome)

    active.delete(activity)
    end(outcome)
  }

  for (;;) {
    const lost = lostPart(parts, progress)
    const next = nextPart(parts, progress, cpus, mayStart)

    if (lost) {
      end(notRun(lost.name))
    } else if (next) {
      const activity = { name: next.name, startedAt: Date.now(), lastLine: '' }
      progress.running.add(next.name)
      active.set(activity, run(next, activity))
    } else if (active.size > 0) {
      await Promise.race(active.values())
    } else {
      return outcomes
    }
  }
}

function notRun(name: string): Outcome {
  const output = `${name} did not run, because a part that it needs has failed`
  return { name, output, passed: 0, failed: 1, skipped: 0, wallMs: 0, processorMs: 0, tests: [] }
}
