/**
 * `main.ts [--tier NAME]... [--only WORD] [--short]` runs the parts of test tiers, as many at once
 * as there are CPUs. Its last line is "N passed, N failed, N skipped".
 */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { availableParallelism, freemem, tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { installTools } from './packages.ts'
import { KUBERNETES, PARTS, type Part, TIERS } from './parts.ts'
import { type Outcome, runPart } from './run-part.ts'
import { lostPart, nextPart } from './schedule.ts'
import { selectParts } from './select.ts'
import { describeOutcome, describeTime, summarize } from './summary.ts'
import { runTiers } from './tiers.ts'

/** What a part may need at most for each processor that it keeps busy: three hosts of a lab. */
const MEMORY_BYTES = 3 * 1024 ** 3

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    short: { type: 'boolean' },
    tier: { type: 'string', multiple: true, default: [...TIERS] },
  },
})
const startedAt = Date.now()
const reports = mkdtempSync(join(tmpdir(), 'keelson-reports-'))
process.once('exit', () => rmSync(reports, { recursive: true, force: true }))
try {
  const inTiers = PARTS.filter(({ tier }) => values.tier.includes(tier))
  if (inTiers.length === 0) throw new Error(`--tier must be one of ${TIERS.join(', ')}`)
  const eligible = values.short ? inTiers.filter(({ isLong }) => !isLong) : inTiers
  const parts = selectParts(eligible, values.only)
  checkPrerequisites(parts)
  const outcomes = await runTiers(parts, { run: runTier, print })
  process.stdout.write(`\n${summarize(outcomes, Date.now() - startedAt)}\n`)
  process.exitCode = outcomes.every(({ failed }) => failed === 0) ? 0 : 1
} catch (error) {
  process.stderr.write(`error: ${(error as Error).message}\n`)
  process.exitCode = 2
}

function print(line: string): void {
  process.stdout.write(`${line}\n`)
}

/** Exits if something is missing; the script has named it. */
function checkPrerequisites(parts: readonly Part[]): void {
  if (parts.every(({ tier }) => tier === 'test')) return
  const args = parts.some(({ name }) => name === KUBERNETES) ? [] : ['--without-kubernetes']
  const { status } = spawnSync('test/suites/prerequisites', args, { stdio: 'inherit' })
  if (status !== 0) process.exit(2)
}

async function runTier(parts: readonly Part[]): Promise<Outcome[]> {
  const { tier } = parts[0]!
  const tierStartedAt = Date.now()
  installTools(
    parts.flatMap(({ command, tests = [] }) => [...command, ...tests]),
    tier,
  )
  const outcomes = await runAll(parts)
  print(`make ${tier} ${describeTime(outcomes, Date.now() - tierStartedAt)}`)
  return outcomes
}

/** Runs as many parts at once as the machine has room for, and tells of each one that ends. */
async function runAll(parts: readonly Part[]): Promise<Outcome[]> {
  const processors = Math.max(
    1,
    Math.min(availableParallelism(), Math.floor(freemem() / MEMORY_BYTES)),
  )
  const outcomes: Outcome[] = []
  const running = new Map<string, Promise<void>>()
  const progress = {
    running: new Set<string>(),
    passed: new Set<string>(),
    failed: new Set<string>(),
  }
  const end = (outcome: Outcome) => {
    outcomes.push(outcome)
    progress.running.delete(outcome.name)
    running.delete(outcome.name)
    progress[outcome.failed === 0 ? 'passed' : 'failed'].add(outcome.name)
    if (outcome.failed > 0) process.stdout.write(`${outcome.output}\n`)
    process.stdout.write(`${describeOutcome(outcome)}\n`)
  }
  for (;;) {
    const lost = lostPart(parts, progress)
    const next = nextPart(parts, progress, processors)
    if (lost) end(notRun(lost.name))
    else if (next) {
      progress.running.add(next.name)
      running.set(next.name, runPart(next, join(reports, `${next.name}.json`)).then(end))
    } else if (running.size > 0) await Promise.race(running.values())
    else return outcomes
  }
}

/** A part whose images could not be built. */
function notRun(name: string): Outcome {
  const output = `${name} did not run: what it needs has failed`
  return { name, output, passed: 0, failed: 1, skipped: 0, wallMs: 0, processorMs: 0, tests: [] }
}
