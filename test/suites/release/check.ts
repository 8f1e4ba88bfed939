/** The release check: runs the suites that have yet to pass, and records each as it ends. */
import { parseArgs } from 'node:util'
import type { Outcome } from '../run-part.ts'
import { runParts } from '../run-parts.ts'
import { summarize } from '../summary.ts'
import { readResults, saveRecord, writeStatusPage } from './files.ts'
import { changedFiles, isSince, resolveCommit, sourceCommit, untrackedFiles } from './git.ts'
import { createRecord } from './record.ts'
import { describeRemaining, findRemaining, missingVariables, type Remaining } from './remaining.ts'
import { type Catalog, type Step, selectSuites, withBuilds } from './steps.ts'

/** Variables that shorten or vary a suite, or make it accept any output. */
const OVERRIDES = [
  'FAULTS',
  'FAULT_SECONDS',
  'FC_SEED',
  'FROM',
  'KEELSON_TEST_NODE',
  'LAB_POOLS',
  'LAB_SUITE',
  'MAKEFLAGS',
  'MIX',
  'ONLY',
  'PARTITIONS',
  'ROUNDS',
  'SEED',
  'SEEDS',
  'SERVERS',
  'STEPS',
  'TOFU',
  'UPDATE_GOLDEN',
  'VOLUMES',
]

/** Readies the machine for the steps of one tier. */
export type Prepare = (steps: readonly Step[], tier: string) => void

interface Run {
  readonly catalog: Catalog
  readonly commit: string
  readonly deadline: number
  readonly prepare: Prepare
}

/** Checks the current directory. Returns whether all selected suites have passed. */
export async function checkRelease(
  args: string[],
  catalog: Catalog,
  prepare: Prepare,
): Promise<boolean> {
  const { values } = parseArgs({
    args,
    options: { minutes: { type: 'string' }, only: { type: 'string' }, since: { type: 'string' } },
  })

  const deadline = Date.now() + parseBudgetMs(values.minutes)
  const suites = selectSuites(catalog.steps, values.only)

  const commit = sourceCommit('HEAD')
  const since = sourceCommit(resolveCommit(values.since ?? 'HEAD'))
  if (!isSince(commit, since)) throw new Error(`SINCE: ${values.since} is not in this branch`)

  // A record names a commit, so it must not describe anything else.
  const uncommitted = [...changedFiles(commit), ...untrackedFiles()]
  if (uncommitted.length > 0) {
    throw new Error(`commit or remove these changes first: ${uncommitted.join(', ')}`)
  }

  // A merge, or a kill between the two writes, leaves a stale page, which would fail `make check`.
  await writeStatusPage(catalog)

  const pending = findRemaining(suites, readResults(), since)
  await runPending(pending, { catalog, commit, deadline, prepare })

  const left = findRemaining(suites, readResults(), since)
  const scope = values.only === undefined ? 'suites' : 'selected suites'
  print(
    `${suites.length - left.length} of ${suites.length} ${scope} have passed since ${since.slice(0, 8)}.`,
  )

  if (left.length > 0) print(describeRemaining(left))
  return left.length === 0
}

function parseBudgetMs(minutes: string | undefined): number {
  if (minutes === undefined) return Number.POSITIVE_INFINITY

  if (!/^\d+(\.\d+)?$/.test(minutes)) {
    throw new Error(`MINUTES: "${minutes}" is not a number of minutes`)
  }

  return Number(minutes) * 60_000
}

async function runPending(pending: readonly Remaining[], run: Run): Promise<void> {
  for (const name of OVERRIDES) delete process.env[name]

  const startedAt = Date.now()
  const outcomes: Outcome[] = []
  const durations = new Map(pending.map(({ durationSeconds, suite }) => [suite, durationSeconds]))
  let hasCheckoutChanged = false

  function mayStart(step: Step): boolean {
    const fitsBudget = Date.now() + (durations.get(step) ?? 0) * 1000 < run.deadline
    // The build may belong to an earlier tier, which the scheduler does not see.
    const lacksBuild = outcomes.some(({ failed, name }) => failed > 0 && step.after?.includes(name))
    return fitsBudget && !lacksBuild && !hasCheckoutChanged && missingVariables(step).length === 0
  }

  async function onEnd(step: Step, outcome: Outcome): Promise<void> {
    if (step.isBuild) return

    const changed = changedFiles(run.commit)
    hasCheckoutChanged ||= changed.length > 0

    if (hasCheckoutChanged) {
      print(`${step.name} is not recorded, because the checkout has changed: ${changed.join(', ')}`)
      return
    }

    await saveRecord(run.catalog, await createRecord(outcome, run.commit, run.catalog.sections))
  }

  const steps = withBuilds(run.catalog.steps, [...durations.keys()].filter(mayStart))
  for (const [tier, members] of Map.groupBy(steps, (step) => step.tier)) {
    if (!members.some(mayStart)) continue

    print(`${tier}: ${members.map(({ name }) => name).join(', ')}`)
    run.prepare(members, tier)
    outcomes.push(...(await runParts(members, { mayStart, onEnd, print })))
  }

  if (outcomes.length > 0) print(`\n${summarize(outcomes, Date.now() - startedAt)}\n`)
}

function print(line: string): void {
  process.stdout.write(`${line}\n`)
}
