import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { createClusterState, RECORD_SCHEMAS } from '../state/index.ts'
import { createAdmission, createPipeline } from '../store/commit/index.ts'
import { createMemoryDisk, openMemoryStore } from '../store/index.ts'
import { createStamps, initializeCluster, populate } from '../testing/index.ts'
import { createLivenessController, type LivenessDeps } from './liveness.ts'

const PRESENT = { connected: true, appliedGeneration: 0, readings: undefined }

/** A judge of 101 hosts that are online. */
async function start(presence: LivenessDeps['presence'], nowOf = (now: number) => now) {
  const [clock, state] = [createFakeClock(), createClusterState()]
  const store = openMemoryStore(createMemoryDisk())
  const pipeline = createPipeline({ store, state, checked: false, onFailure: () => undefined })
  const scene = { state, ...createStamps() }
  await pipeline.submit(initializeCluster(scene))
  for (const command of populate(scene)) await pipeline.submit(command)
  const model = state.nodes.get('n0')!
  for (let number = state.nodes.size; number < 101; number++) {
    const value = { ...model, meta: { ...model.meta, name: `n${number}` } }
    state.apply([{ kind: 'node', id: value.meta.name, value }], state.revision)
  }

  const expelled: string[] = []
  const judge = createLivenessController({
    pipeline,
    presence,
    admission: createAdmission({ clock, rng: seededRng(1) }),
    livenessTimeoutMs: 2_500,
    startGraceMs: 3_000,
    clock: { after: clock.after, now: () => nowOf(clock.now()) },
    expel: (node) => expelled.push(node),
  })

  await judge()
  return { clock, expelled, judge, pipeline, names: state.nodes.sortedIds() }
}

it('an unreachable node is marked offline only after the time set in node.offline-after', async () => {
  const { clock, expelled, judge, names, pipeline } = await start(() => undefined)
  const admission = createAdmission({ clock, rng: seededRng(2) })
  const forms = { written: RECORD_SCHEMAS.newest, oldest: 1 }
  await pipeline.submit(admission.plain('SetRecordForms', 'test', { forms }))

  const values = { 'node.offline-after': 20_000 }
  await pipeline.submit(admission.plain('UpdateSettings', 'user/ada', { values }))

  for (let second = 1; second <= 21; second++) {
    expect(expelled).toEqual([])
    await clock.advance(1_000)
    await judge()
  }

  expect(expelled).toEqual(names)
})

it('absent nodes are not marked offline while many other nodes are still connecting, but only once the new connections stop', async () => {
  const heard = new Set<string>()
  const { clock, expelled, judge, names } = await start((node) =>
    heard.has(node) ? { ...PRESENT, lastSeenAt: clock.now() } : undefined,
  )

  for (let second = 1; second <= 8; second++) {
    expect(expelled).toEqual([])
    for (const name of names.slice(0, Math.min(100, 20 * second))) heard.add(name)
    await clock.advance(1_000)
    await judge()
  }

  expect(expelled).toEqual(names.slice(100))
})

it('a heartbeat that arrives during the liveness check is not mistaken for a clock jump', async () => {
  let [nowMs, lookingMs] = [0, 0]

  const timeOf = (now: number) => {
    nowMs = now
    return now + lookingMs
  }

  const heardNow = () => {
    lookingMs = 1
    return { ...PRESENT, lastSeenAt: nowMs + lookingMs }
  }

  const { clock, expelled, judge } = await start(heardNow, timeOf)
  for (let second = 1; second <= 8; second++) {
    await clock.advance(1_000)
    lookingMs = 0
    await judge()
  }

  expect(expelled).toEqual([])
})

it('when a standby coordinator fails, the nodes connected through it are not marked offline while they are still reconnecting', async () => {
  let cutOffAt: number | undefined
  let nowMs = 0
  const back = new Set<string>()
  const { clock, expelled, judge, names } = await start((node) =>
    cutOffAt === undefined || back.has(node)
      ? { ...PRESENT, lastSeenAt: nowMs }
      : { ...PRESENT, lastSeenAt: cutOffAt - 5_000, cutOffAt },
  )

  async function pass(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second++) {
      await clock.advance(1_000)
      nowMs = clock.now()
      await judge()
    }
  }

  await pass(5)
  cutOffAt = clock.now()
  await pass(2)

  for (let count = 20; count <= 100; count += 20) {
    for (const name of names.slice(0, count)) back.add(name)
    await pass(1)
  }

  expect(expelled).toEqual([])
  await pass(3)
  expect(expelled).toEqual(names.slice(100))
})
