import type { HardwareSection } from '@keelson/shared/model'
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { createClusterState } from '../state/index.ts'
import { createAdmission, createPipeline } from '../store/commit/index.ts'
import { createMemoryDisk, openMemoryStore } from '../store/index.ts'
import { createStamps, initializeCluster, populate } from '../testing/index.ts'
import { createHardwareController } from './hardware.ts'

const memory = (gib: number): HardwareSection => ({
  name: 'memory',
  meta: {
    name: 'memory',
    sha256: String(gib),
    collectMs: 1,
    status: 'OK',
    gaps: [],
    collectedAt: 0,
  },
  facts: { installedBytes: gib * 2 ** 30, dimms: [], emptySlots: [], hugePages: [] },
})

it('a node is checked against its hardware profile when its hardware or the profile changes; otherwise nothing is written', async () => {
  const state = createClusterState()
  const store = openMemoryStore(createMemoryDisk())
  const pipeline = createPipeline({ store, state, checked: true, onFailure: () => undefined })
  const admission = createAdmission({ clock: createFakeClock(), rng: seededRng(1) })
  const scene = { state, ...createStamps() }
  await pipeline.submit(initializeCluster(scene))
  for (const command of populate(scene)) await pipeline.submit(command)
  const node = state.nodes.sortedIds()[0]!
  const report = (gib: number) =>
    pipeline.submit(admission.plain('RecordInventory', node, { node, sections: [memory(gib)] }))

  const profile = (gib: number) => ({ expect: { 'memory.installedBytes': `${gib}GiB` } })
  const pass = createHardwareController({ admission, clock: createFakeClock(), pipeline })

  const judged = async () => {
    await pass()
    const before = state.revision
    await pass()
    expect(state.revision, 'a second look writes nothing').toBe(before)
    return state.nodes.get(node)!.status.conditions.find(({ type }) => type === 'Conformant')
      ?.status
  }

  expect(await judged()).toBeUndefined()
  await report(64)

  const adopted = [{ name: 'p', spec: profile(64), uid: 'p' }]
  await pipeline.submit(
    admission.plain('UpdateNode', 'user/ada', {
      node,
      setLabels: {},
      removeLabels: [],
      profile: 'p',
      adopted,
    }),
  )
  expect(await judged()).toBe('True')
  await report(32)
  expect(await judged()).toBe('False')

  const changed = { name: 'p', spec: profile(32), adopted: [], expectedResourceVersion: 0 }
  await pipeline.submit(admission.plain('UpdateHardwareProfile', 'user/ada', changed))
  expect(await judged()).toBe('True')
})
