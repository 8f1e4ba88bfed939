/** `make sim-mutants`: plants safety bugs, and fails unless the simulation finds each of them. */
import { parseArgs } from 'node:util'
import { GUARDS, type GuardName, MUTANTS } from './catalog.ts'
import { disabled, instrumentGuards, reached, unwrapped } from './instrument.ts'

const FAULT_MS = 120_000
/** A failed assertion in the product does not count: the checks on the world must find the bug. */
const VIOLATION = /^(lost writes|stale data|stale replica|two writers|two guests|living node):/

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '100' },
    from: { type: 'string', default: '1' },
    /** A regular expression that selects mutants by name. */
    only: { type: 'string', default: '' },
  },
})
const print = (line: string): boolean => process.stdout.write(`${line}\n`)

instrumentGuards()
const { simulateOverlapping } = await import('../overlapping/simulate.ts')
if (unwrapped.size > 0) throw new Error(`update the files of these guards: ${[...unwrapped]}`)

async function findViolation(
  seed: number,
  guards: readonly GuardName[],
): Promise<string | undefined> {
  reached.clear()
  disabled.clear()
  for (const guard of guards) disabled.add(guard)

  const { problems } = await simulateOverlapping(seed, FAULT_MS, { isSafetyOnly: true })
  return problems.find((problem) => VIOLATION.test(problem))
}

const survivors = new Map(Object.entries(MUTANTS).filter(([name]) => name.match(values.only)))
const unreached = new Set(Object.keys(GUARDS))
const first = Number(values.from)

for (let seed = first; seed < first + Number(values.seeds) && survivors.size > 0; seed++) {
  const ownViolation = await findViolation(seed, [])
  for (const guard of reached) unreached.delete(guard)
  if (ownViolation) {
    print(`seed ${seed} fails without a mutant (MIX=safety): ${ownViolation}`)
    process.exitCode = 1
    continue
  }

  // A run is deterministic, so disabling a guard that never objected would change nothing.
  const candidates = [...survivors].filter(([, guards]) => guards.some((one) => reached.has(one)))
  for (const [name, guards] of candidates) {
    const violation = await findViolation(seed, guards)
    if (!violation) continue

    survivors.delete(name)
    print(`seed ${seed} finds "${name}": ${violation}`)
  }
}

for (const name of survivors.keys()) print(`none of ${values.seeds} seeds finds "${name}"`)
print(`guards that no seed reached: ${[...unreached].join(', ') || 'none'}`)
if (survivors.size > 0) process.exitCode = 1
