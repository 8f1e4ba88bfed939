import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { createAdmission, createPipeline } from '../commit/index.ts'
import { createClusterState } from '../state/index.ts'
import { createMemoryDisk, openMemoryStore } from '../store/index.ts'
import { createStamps, initializeCluster, populate } from '../testing/index.ts'
import { nodeJudge } from './liveness.ts'

it('waits for hosts while crowds of others are still being let in, and no longer', async () => {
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
  const names = state.nodes.sortedIds()
  const [heard, expelled] = [new Set<string>(), [] as string[]]
  const present = { connected: true, appliedGeneration: 0, readings: undefined }
  const judge = nodeJudge({
    ...{ pipeline, clock, admission: createAdmission({ clock, rng: seededRng(1) }) },
    ...{ livenessTimeoutMs: 2_500, startGraceMs: 3_000 },
    presence: (node) => (heard.has(node) ? { ...present, lastSeenAt: clock.now() } : undefined),
    expel: (node) => expelled.push(node),
  })
  await judge()
  for (let second = 1; second <= 8; second++) {
    expect(expelled).toEqual([])
    for (const name of names.slice(0, Math.min(100, 20 * second))) heard.add(name)
    await clock.advance(1_000)
    await judge()
  }
  expect(expelled).toEqual(names.slice(100))
})
