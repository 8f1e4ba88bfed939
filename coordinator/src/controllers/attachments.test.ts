import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { createAdmission, createPipeline, loadState } from '../store/commit/index.ts'
import { createMemoryDisk, openMemoryStore } from '../store/index.ts'
import { convergedReport, createStamps, initializeCluster, populate } from '../testing/index.ts'
import { expireAttachments } from './attachments.ts'

const SHARED_MS = 60_000

it("a volume's temporary attachment to a second node expires exactly at its deadline, even after a leader change", async () => {
  const clock = createFakeClock()
  const admission = createAdmission({ clock, rng: seededRng(1) })
  const disk = createMemoryDisk()

  const lead = async () => {
    const store = openMemoryStore(disk)
    const state = await loadState(store)
    return createPipeline({ store, state, checked: true, onFailure: () => undefined })
  }

  const first = await lead()
  const scene = { state: first.state, ...createStamps() }
  await first.submit(initializeCluster(scene))
  for (const command of populate(scene)) await first.submit(command)
  const spec = { sizeBytes: 2 ** 30, storageClass: '', pool: '', replicas: 2, nodes: [] }
  const volume = { name: 'data', labels: {}, spec: { ...spec, sourceSnapshot: '' } }
  await first.submit(admission.plain('CreateVolume', 'user/ada', volume))

  const report = async () => {
    for (const node of first.state.nodes.sortedIds()) {
      const observed = convergedReport(first.state, node)
      await first.submit(admission.plain('RecordObserved', `node/${node}`, { node, observed }))
    }
  }

  await report()

  const [one, other] = first.state.volumes.get('data')!.status.replicas.map(({ node }) => node)
  const attach = (node: string, sharedMs: number) =>
    first.submit(
      admission.plain('AttachVolume', 'user/ada', { volume: 'data', node, sharedMs, force: false }),
    )

  await attach(one!, 0)
  await report()
  await attach(other!, SHARED_MS)

  disk.crash()

  const next = await lead()
  const users = () => next.state.volumes.get('data')!.status.attachments?.map(({ node }) => node)
  await clock.advance(SHARED_MS - 1)
  await expireAttachments({ pipeline: next, admission, clock })
  expect(users()).toEqual([one, other])
  await clock.advance(1)
  await expireAttachments({ pipeline: next, admission, clock })
  expect(users()).toEqual([one])
})
