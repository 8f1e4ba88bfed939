/** Two versions of the project, benchmarked in turns. */
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { cp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { type TemporaryDirectory, temporaryDirectory } from '../programs/index.ts'
import { type Figure, figureOf, type Measured } from './figures.ts'
import { median } from './measure.ts'

/** The version of today. */
export const ROOT = fileURLToPath(new URL('../..', import.meta.url))
/** A difference below this is none, however quiet the machine is. */
const LEAST_DIFFERENCE = 0.1
/** A loss of so many standard errors is no noise. */
const STANDARD_ERRORS = 3

/** Runs one suite in a tree; progress goes to stderr. Fails when the suite does. */
export async function runSuite(
  tree: string,
  suite: string,
  environment: Readonly<Record<string, string>> = {},
): Promise<readonly Measured[]> {
  const child = spawn(process.execPath, ['test/bench/suite.ts', suite], {
    cwd: tree,
    env: { ...environment, ...process.env },
    stdio: ['ignore', 'pipe', 'inherit'],
  })

  const [output, [code]] = await Promise.all([text(child.stdout), once(child, 'exit')])
  if (code !== 0) throw new Error(`the suite "${suite}" ended with ${code}`)
  return JSON.parse(output) as Measured[]
}

/** Whether git knows a commit by that name. */
export function isCommit(name: string): boolean {
  return spawnSync('git', ['-C', ROOT, 'rev-parse', '--verify', `${name}^{commit}`]).status === 0
}

/**
 * Checks out a commit with its own npm packages. It runs its own benchmarks, which import its
 * internal modules, or today's if it has none. Figures are paired by name, so rename a figure when
 * its method changes.
 */
export async function checkOut(commit: string): Promise<TemporaryDirectory> {
  const git = (...args: readonly string[]) =>
    execFileSync('git', args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] }).trim()

  const id = git('-C', ROOT, 'rev-parse', '--verify', `${commit}^{commit}`)
  const directory = await temporaryDirectory()
  git('clone', '--quiet', '--shared', '--no-checkout', ROOT, directory.path)
  git('-C', directory.path, 'checkout', '--quiet', '--detach', id)

  if (!existsSync(join(directory.path, 'test/bench/suite.ts'))) {
    for (const folder of ['test/bench', 'test/lab/bench', 'test/programs']) {
      await rm(join(directory.path, folder), { recursive: true, force: true })
      await cp(join(ROOT, folder), join(directory.path, folder), { recursive: true })
    }
  }

  execFileSync('make', ['-C', directory.path, 'install'], { stdio: ['ignore', 2, 2] })
  return directory
}

/** What each round found, by name. */
export type Rounds = Map<string, Measured[]>

/** Adds what a round found. */
export function addRound(rounds: Rounds, found: readonly Measured[]): void {
  for (const one of found) rounds.set(one.name, [...(rounds.get(one.name) ?? []), one])
}

/** The version of today beside another one, and by how much rounds of one version differ. */
export interface Comparison {
  readonly figures: readonly Figure[]
  readonly spreads: ReadonlyMap<string, number>
  /** What looks worse, by no more than noise explains: neither met nor missed. */
  readonly unclear: readonly string[]
  /** What only one of the two versions could measure. */
  readonly leftOut: readonly string[]
}

/** Medians of both. The goal is to be no worse than the other version by more than a tenth. */
export function compare(today: Rounds, other: Rounds): Comparison {
  const figures: Figure[] = []
  const spreads = new Map<string, number>()
  const unclear: string[] = []
  for (const [name, rounds] of today) {
    const peers = other.get(name)
    if (!peers) continue

    const { better, unit } = rounds[0]!
    const most = 1 + LEAST_DIFFERENCE
    const [value, peer] = [medianOf(rounds), medianOf(peers)]

    // What was nothing has no ratio, and is the goal itself.
    const held = peer > 0 ? { peer, goal: better === 'higher' ? 1 / most : most } : { goal: peer }
    const figure = figureOf({ name, value, unit, better, ...held })
    const isClear = figure.met || isWorseBeyondNoise(rounds, peers)
    if (!isClear) unclear.push(name)

    figures.push(isClear ? figure : { ...figure, met: null })
    spreads.set(name, Math.max(spreadOf(rounds), spreadOf(peers)))
  }

  const leftOut = [...new Set([...today.keys(), ...other.keys()])].filter(
    (name) => !(today.has(name) && other.has(name)),
  )

  return { figures, spreads, unclear, leftOut }
}

/** Round by round: what was measured one after the other has met much the same machine. */
function isWorseBeyondNoise(rounds: readonly Measured[], peers: readonly Measured[]): boolean {
  const losses = rounds
    .slice(0, peers.length)
    .map(({ better, value }, at) => (value - peers[at]!.value) * (better === 'lower' ? 1 : -1))

  const count = losses.length
  const mean = losses.reduce((sum, loss) => sum + loss, 0) / count
  const squares = losses.reduce((sum, loss) => sum + (loss - mean) ** 2, 0)
  return count > 1 && mean > STANDARD_ERRORS * Math.sqrt(squares / (count - 1) / count)
}

function medianOf(rounds: readonly Measured[]): number {
  return median(rounds.map(({ value }) => value))
}

/** From the median to the value farthest from it, as a part of the median. */
function spreadOf(rounds: readonly Measured[]): number {
  const median = medianOf(rounds)
  return median === 0
    ? 0
    : Math.max(...rounds.map(({ value }) => Math.abs(value - median))) / Math.abs(median)
}
