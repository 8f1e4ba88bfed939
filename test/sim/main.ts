/** `make sim`: many seeds, or one with its story. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { simulate } from './simulate.ts'

const { values } = parseArgs({
  options: {
    seed: { type: 'string' },
    seeds: { type: 'string', default: '100' },
    'fault-seconds': { type: 'string', default: '120' },
    from: { type: 'string', default: '1' },
    /** Seeds to run instead of a range, such as `68,74`. */
    only: { type: 'string' },
    /** A directory that gets the trace of each failed seed. */
    traces: { type: 'string' },
  },
})
const faultSeconds = Number(values['fault-seconds'])
const one = values.seed !== undefined
const first = Number(values.seed ?? values.from)
const count = one ? 1 : Number(values.seeds)
const seeds =
  values.only?.split(',').map(Number) ?? Array.from({ length: count }, (_, index) => first + index)
let failed = 0
let acknowledged = 0
let crashes = 0
let losses = 0
let deadNodes = 0
let writes = 0
for (const seed of seeds) {
  const verdict = await simulate(seed, faultSeconds * 1_000)
  acknowledged += verdict.acknowledged
  crashes += verdict.crashes
  if (verdict.deadNode) deadNodes++
  losses += verdict.losses
  writes += verdict.writes
  if (seed % 50 === 0 && !one) process.stderr.write(`reached seed ${seed}\n`)
  if (verdict.problems.length === 0 && !one) continue
  if (one) for (const line of verdict.trace) process.stdout.write(`${line}\n`)
  for (const problem of verdict.problems) process.stdout.write(`  PROBLEM ${problem}\n`)
  if (verdict.problems.length === 0) continue
  failed++
  if (values.traces) {
    mkdirSync(values.traces, { recursive: true })
    writeFileSync(join(values.traces, `${seed}.txt`), verdict.trace.join('\n'))
  }
  process.stdout.write(
    `seed ${seed} fails; see it again with: make sim SEED=${seed} FAULT_SECONDS=${faultSeconds}\n`,
  )
}
process.stdout.write(
  `simulated ${seeds.length} seeds: ${acknowledged} acknowledged creations, ${crashes} coordinator crashes, ${deadNodes} destroyed nodes, ${writes} acknowledged writes, ${losses} lost snapshots, ${failed} failed\n`,
)
process.exitCode = failed === 0 ? 0 : 1
