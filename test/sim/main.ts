/** `make sim`: many seeds, or one with its history. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { runTasks } from './jobs.ts'
import { MIXES } from './mixes.ts'
import { OPERATIONS } from './overlapping/operations.ts'

const { values } = parseArgs({
  options: {
    mix: { type: 'string', default: 'overlapping' },
    seed: { type: 'string' },
    seeds: { type: 'string', default: '100' },
    'fault-seconds': { type: 'string', default: '120' },
    /** The first seed, or `commit` to derive it from the current commit. */
    from: { type: 'string', default: '1' },
    /** Seeds to run at a time, or 0 for one per CPU. */
    jobs: { type: 'string', default: '1' },
    /** Seeds to run instead of a range, such as `68,74`. */
    only: { type: 'string' },
    /** A directory that gets the trace of each failed seed. */
    traces: { type: 'string' },
  },
})

const { mix } = values
if (!MIXES[mix]) throw new Error(`unknown mix "${mix}": use ${Object.keys(MIXES).join(' or ')}`)

const faultSeconds = Number(values['fault-seconds'])
const firstSeed = values.from === 'commit' ? seedOfCommit() : Number(values.from)
const seeds =
  (values.seed ?? values.only)?.split(',').map(Number) ??
  Array.from({ length: Number(values.seeds) }, (_, index) => firstSeed + index)

const print = (line: string): boolean => process.stdout.write(`${line}\n`)

const neverStarted = new Set(Object.keys(OPERATIONS))
const failed: number[] = []
let writes = 0

const cpuAtStart = process.cpuUsage()
const tasks = seeds.map((seed) => ({ mix, seed, faultMs: faultSeconds * 1_000 }))
await runTasks(tasks, Number(values.jobs) || availableParallelism(), (seed, verdict) => {
  writes += verdict.writes
  for (const kind of verdict.operations) neverStarted.delete(kind)

  if (values.seed !== undefined) print(verdict.trace.join('\n'))
  else if (seed % 50 === 0) process.stderr.write(`reached seed ${seed}\n`)
  if (verdict.problems.length === 0) return

  failed.push(seed)

  // Later problems usually follow from the first.
  const [firstLine = ''] = verdict.problems[0]!.split('\n')
  const shown = values.seed === undefined ? [firstLine] : verdict.problems
  for (const problem of shown) print(`seed ${seed}: ${problem}`)

  if (values.traces) {
    mkdirSync(values.traces, { recursive: true })
    writeFileSync(join(values.traces, `${seed}.txt`), verdict.trace.join('\n'))
  }
})

const { system, user } = process.cpuUsage(cpuAtStart)
print(`simulated ${seeds.length} seeds: ${writes} acknowledged writes, ${failed.length} failed`)
print(`CPU time per seed: ${((system + user) / 1e6 / seeds.length).toFixed(2)} s`)
if (neverStarted.size > 0) print(`operations that no seed started: ${[...neverStarted].join(', ')}`)

if (failed.length > 0) {
  print(`to see a history: make sim MIX=${mix} FAULT_SECONDS=${faultSeconds} SEED=${failed[0]}`)
  process.exitCode = 1
}

/** A fix changes the commit, so it is tested on other seeds than those that led to it. */
function seedOfCommit(): number {
  const commit = execFileSync('git', ['rev-parse', 'HEAD'], { encoding: 'utf8' })
  return Number.parseInt(commit.slice(0, 7), 16)
}
