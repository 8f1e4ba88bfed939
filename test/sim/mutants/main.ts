/** `make sim-mutants`: plants safety bugs, and fails unless the simulation finds each of them. */
import { parseArgs } from 'node:util'
import { GUARDS, type GuardName, MUTANTS } from './catalog.ts'
import { disabled, instrumentGuards, reached, unwrapped } from './instrument.ts'

const FAULT_MS = 120_000
/** A failed assertion in the product does not count: the checks on the world must find the bug. */
const VIOLATION =
  /^(lost writes|stale \w+|two \w+|living node|unrecorded sole copy|different replicas|diskless primary|wrong replay):/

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
const { MIXES } = await import('../mixes.ts')
if (unwrapped.size > 0) throw new Error(`update the files of these guards: ${[...unwrapped]}`)

const unreached = new Set(Object.keys(GUARDS))

function fail(line: string): void {
  print(line)
  process.exitCode = 1
}

async function findViolation(
  mix: string,
  seed: number,
  guards: readonly GuardName[],
): Promise<string | undefined> {
  reached.clear()
  disabled.clear()
  for (const guard of guards) disabled.add(guard)

  const { problems } = await MIXES[mix]!(seed, FAULT_MS)
  return problems.find((problem) => VIOLATION.test(problem))
}

/** Runs the seeds of a mix until each of its mutants is found. */
async function hunt(mix: string, survivors: Map<string, readonly GuardName[]>): Promise<void> {
  const first = Number(values.from)

  for (let seed = first; seed < first + Number(values.seeds) && survivors.size > 0; seed++) {
    const run = `MIX=${mix} SEED=${seed}`
    const ownViolation = await findViolation(mix, seed, [])
    for (const guard of reached) unreached.delete(guard)

    if (ownViolation) {
      fail(`${run} fails without a mutant: ${ownViolation}`)
      continue
    }

    // A run is deterministic, so disabling a guard that never objected would change nothing.
    const candidates = [...survivors].filter(([, guards]) => guards.some((one) => reached.has(one)))
    for (const [name, guards] of candidates) {
      const violation = await findViolation(mix, seed, guards)
      if (!violation) continue

      survivors.delete(name)
      print(`${run} finds "${name}": ${violation}`)
    }
  }

  for (const name of survivors.keys()) fail(`none of ${values.seeds} seeds finds "${name}"`)
}

for (const [mix, mutants] of Object.entries(MUTANTS)) {
  await hunt(mix, new Map(Object.entries(mutants).filter(([name]) => name.match(values.only))))
}

print(`guards that no seed reached: ${[...unreached].join(', ') || 'none'}`)
