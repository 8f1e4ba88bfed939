/** Sends every request in one situation, a few at a time, each batch on a new copy of the world. */
import { ok } from 'node:assert'
import { crc32 } from 'node:zlib'
import { type Rng, seededRng } from '@keelson/shared/runtime'
import type { TestCluster } from '../cluster.ts'
import { finishRun } from './finish.ts'
import { type DrawRequest, OPERATION_REQUESTS, OTHER_REQUESTS } from './requests.ts'
import { contestPlace, contestQuota, createPlaceRival } from './rivals.ts'
import { occupantsOf } from './rules.ts'
import { createRun, type Run } from './run.ts'
import { SITUATIONS, type Situation, stepUntil } from './situations.ts'
import { SUBJECTS, type Subject, TENANTS } from './world.ts'

/** Everything that is requested in each situation. */
export const REQUESTS: Readonly<Record<string, DrawRequest>> = {
  ...OPERATION_REQUESTS,
  ...OTHER_REQUESTS,
}

/** By seed. Large batches need fewer runs. In small ones, requests rarely exclude each other. */
const BATCH_SIZES = [2, 10, 5]
const MAX_MISSES = 12
const MAX_ENTRY_ATTEMPTS = 12

interface Exploration {
  readonly situation: Situation
  readonly rng: Rng
  readonly batchSize: number
  readonly pending: string[]
  readonly accepted: string[]
  /** The number of steps that the situation is expected to last. */
  length: number
  /** Consecutive runs that did not meet the situation. */
  misses: number
}

/** Returns the names of the requests that were accepted while the situation lasted. */
export async function explore(world: TestCluster, name: string, seed: number): Promise<string[]> {
  const rng = seededRng(crc32(name, seed))
  const exploration: Exploration = {
    rng,
    situation: SITUATIONS.get(name)!,
    batchSize: BATCH_SIZES[seed % BATCH_SIZES.length]!,
    pending: shuffled(rng, Object.keys(REQUESTS)),
    accepted: [],
    length: 3,
    misses: 0,
  }

  for (let index = 0; exploration.pending.length > 0; index++) {
    await using cluster = await world.fork(crc32(`${name} ${index}`, seed))
    const run = createRun(cluster, rng)
    try {
      await runBatch(run, exploration)
    } catch (cause) {
      throw new Error(`run ${index}:\n${run.log.join('\n')}`, { cause })
    }
  }

  return exploration.accepted
}

async function runBatch(run: Run, exploration: Exploration): Promise<void> {
  const { accepted, batchSize, pending, rng, situation } = exploration
  const contestNewPlaces = createPlaceRival(run)
  const subject = await reach(run, exploration)
  exploration.misses = subject ? 0 : exploration.misses + 1
  ok(exploration.misses < MAX_MISSES, 'the situation is never reached')
  if (!subject) return

  const { state } = run.cluster
  const vms = [...new Set(SUBJECTS.map(({ vm }) => vm))]
  const running = vms.filter((vm) => vm !== subject.vm || !situation.stopsVm)

  // A request can end the situation. The others then wait for the next run.
  for (let sent = 0; sent < batchSize && pending[0] && situation.lasts(run, subject); sent++) {
    const name = pending.shift()!
    if (await request(run, REQUESTS[name]!, candidates(rng, subject))) accepted.push(name)
  }

  for (const occupant of occupantsOf(state).filter(({ name }) => name === subject.vm)) {
    await contestPlace(run, occupant)
  }

  await contestNewPlaces()
  await contestQuota(run, subject.tenant)

  await finishRun(run, running, async () => {
    await contestNewPlaces()
    if (run.chance(0.05)) await contestQuota(run, run.pick(TENANTS))
  })
}

/** Enters the situation, and advances to a random step of it. Undefined if that was missed. */
async function reach(run: Run, exploration: Exploration): Promise<Subject | undefined> {
  const { rng, situation } = exploration
  let entered: Subject | undefined
  for (let attempt = 0; !entered && attempt < MAX_ENTRY_ATTEMPTS; attempt++) {
    entered = await situation.enter(run, run.pick(SUBJECTS))
  }

  const subject = entered
  if (!subject || !(await stepUntil(run, () => situation.lasts(run, subject)))) return undefined

  const steps = Math.floor(rng.next() * exploration.length)
  for (let step = 1; step <= steps; step++) {
    await run.step()
    if (situation.lasts(run, subject)) continue

    exploration.length = step
    return undefined
  }

  return subject
}

/** The situation's own objects come first, and then those that share its quota. */
function candidates(rng: Rng, subject: Subject): readonly Subject[] {
  const others = shuffled(rng, SUBJECTS)
  const isOwn = ({ tenant }: Subject): boolean => tenant === subject.tenant
  return [subject, ...others.filter(isOwn), ...others.filter((one) => !isOwn(one)).slice(0, 2)]
}

/** Tries subjects until the request is accepted: as the owner or its parent, if tenants may. */
async function request(
  run: Run,
  draw: DrawRequest,
  subjects: readonly Subject[],
): Promise<boolean> {
  for (const subject of subjects) {
    const drawn = await draw(run, subject)
    if (!drawn) break

    const caller = run.pick([subject.tenant, subject.tenant, subject.tenant.split('-')[0]!, ''])

    let refusal = await run.send(drawn, caller)
    if (caller && refusal?.code === 'PERMISSION_DENIED') refusal = await run.send(drawn)
    if (!refusal) return true
  }

  return false
}

function shuffled<T>(rng: Rng, items: readonly T[]): T[] {
  return items
    .map((item) => ({ item, rank: rng.next() }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ item }) => item)
}
