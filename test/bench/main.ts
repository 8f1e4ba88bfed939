/**
 * `make bench`: speed and memory, each beside a peer or a goal, measured in one run on the same
 * machine. Numbers are printed, never asserted: a busy machine is not a broken product. By
 * environment:
 *
 *   BASE=commit       measures that version, too, in turns, and it is the peer of every figure
 *   OUT=file.json     keeps the figures, as a list of {name, value, unit, peer, ratio, goal, met}
 *   BENCH_ONLY=a,b    only these suites; `suite.ts` has them all
 *   BENCH_ROUNDS=3    how often each version is measured beside BASE, at least
 *   BENCH_MS, BENCH_REST_MS, BENCH_HOSTS, BENCH_VOLUMES, BENCH_OBJECTS, BENCH_APPS, BENCH_GIB
 *                     how long and how much; less beside BASE
 */
import { mkdir, writeFile } from 'node:fs/promises'
import { cpus, totalmem } from 'node:os'
import { dirname } from 'node:path'
import { compareCalls } from './calls.ts'
import { type Figure, figureOf, type Measured, printFigures, short } from './figures.ts'
import { print } from './measure.ts'
import { addRound, checkOut, compare, isCommit, ROOT, type Rounds, runSuite } from './versions.ts'

/** Guests take ten minutes more, Kubernetes fifteen: `make bench-machines`, `bench-kubernetes`. */
const USUAL = [
  'agent',
  'calls',
  'store',
  'creates',
  'audit',
  'archive',
  'many-volumes',
  'volumes',
  'coordinators',
  'hosts',
  'decisions',
  'joining',
  'packing',
  'storage',
  'backups',
  'restores',
  'imports',
  'maintenance',
  'sparse-restore',
  'apps',
  'oversized',
  'lists',
  'quotas',
  'noisy-tenant',
  'networks',
  'transit',
  'console',
  'cli',
]

const { BASE = '', BENCH_ONLY, OUT = '' } = process.env
const SUITES = BENCH_ONLY?.split(',') ?? USUAL
const ROUNDS = Number(process.env.BENCH_ROUNDS ?? 3)
/** A suite with an unclear figure gets more rounds, until it has had this much time. */
const PATIENCE_MS = 180_000
/** Two versions in several rounds take their time: each of them has less to do. */
const LESS = {
  BENCH_MS: '2000',
  BENCH_REST_MS: '20000',
  BENCH_APPS: '300',
  BENCH_GIB: '1',
  BENCH_HOSTS: '1000',
  BENCH_OBJECTS: '500',
  BENCH_VOLUMES: '5000',
}

const say = (line: string) => process.stderr.write(`${line}\n`)

for (const [name, value = ''] of Object.entries(process.env)) {
  if (!/^BENCH_(GIB|HOSTS|MS|REST_MS|ROUNDS|VOLUMES|OBJECTS|APPS|TENANTS|FAILOVERS)$/.test(name)) {
    continue
  }

  const numbers = /HOSTS|GIB/.test(name) ? value.split(',') : [value]
  if (numbers.every((number) => Number(number) > 0)) continue

  say(`error: ${name} has to be a number above 0, not "${value}"`)
  process.exit(2)
}

if (BASE !== '' && !isCommit(BASE)) {
  say(`error: BASE has to be a commit of this repository, not "${BASE}"`)
  process.exit(2)
}

print('machine', `${cpus()[0]?.model} × ${cpus().length}, ${Math.round(totalmem() / 2 ** 30)} GiB`)
print('node', process.version)
const figures = BASE === '' ? await measureToday() : await measureBeside(BASE)
// A mistyped suite must not empty the file of an earlier run.
if (OUT !== '' && figures.length > 0) {
  await mkdir(dirname(OUT), { recursive: true })
  await writeFile(OUT, `${JSON.stringify(figures, undefined, 2)}\n`)
}

async function measureToday(): Promise<readonly Figure[]> {
  const found: Figure[] = []
  for (const suite of SUITES) {
    say(suite)
    const began = performance.now()

    // One that fails does not cost the half hour of all others.
    const measured = await runSuite(ROOT, suite).catch((error: Error) => {
      say(`error: ${error.message}`)
      process.exitCode = 1
      return []
    })

    found.push(...measured.map(figureOf))
    say(`  took ${Math.round((performance.now() - began) / 1_000)} s`)
  }

  printFigures(found)
  return found
}

async function measureBeside(commit: string): Promise<readonly Figure[]> {
  await using other = await checkOut(commit)
  const versions = [
    { name: 'today', tree: ROOT, rounds: new Map() as Rounds },
    { name: commit, tree: other.path, rounds: new Map() as Rounds },
  ] as const

  for (const suite of SUITES) {
    if (suite === 'calls') {
      say(`calls, ${ROUNDS} processes of each version`)
      const found = await compareCalls([ROOT, other.path], ROUNDS)
      for (const [at, { rounds }] of versions.entries()) {
        for (const figures of found[at]!) addRound(rounds, figures)
      }

      continue
    }

    const until = performance.now() + PATIENCE_MS
    const unclear = () => compare(versions[0].rounds, versions[1].rounds).unclear.length
    const ofEarlierSuites = unclear()
    const goesOn = () => unclear() > ofEarlierSuites && performance.now() < until
    for (let round = 0; round < ROUNDS || goesOn(); round++) {
      const found = new Map<Rounds, readonly Measured[]>()
      // Whoever comes second finds a warmer machine: they take turns at that, too.
      for (const { name, rounds, tree } of round % 2 === 0 ? versions : versions.toReversed()) {
        say(`${suite}, round ${round + 1}${round < ROUNDS ? ` of ${ROUNDS}` : ''}, ${name}`)

        try {
          found.set(rounds, await runSuite(tree, suite, LESS))
        } catch (error) {
          say(`  ${tree === ROOT ? 'error' : 'left out'}: ${(error as Error).message}`)
          if (tree === ROOT) process.exitCode = 1
        }
      }

      // Rounds are judged in pairs: half a pair would shift all later ones.
      if (found.size === versions.length) {
        for (const [rounds, measured] of found) addRound(rounds, measured)
      }
    }
  }

  const { figures, leftOut, spreads } = compare(versions[0].rounds, versions[1].rounds)
  printFigures(figures)
  for (const name of leftOut) say(`left out, for only one version has it: ${name}`)
  const [noisiest, spread] = [...spreads].sort((a, b) => b[1] - a[1])[0] ?? ['', 0]
  const most = `rounds of one version are up to ${short(spread * 100)} % from their median (${noisiest})`
  print('noise', ROUNDS > 1 ? most : 'not known after one round')
  return figures
}
