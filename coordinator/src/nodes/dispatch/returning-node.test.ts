import { KeelsonError } from '@keelson/shared/errors'
import type { HardwareSection } from '@keelson/shared/model'
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { createClusterState } from '../../state/index.ts'
import { createAdmission, createPipeline } from '../../store/commit/index.ts'
import { createMemoryDisk, openMemoryStore } from '../../store/index.ts'
import { createStamps, helloOf, initializeCluster, populate } from '../../testing/index.ts'
import { createDispatcher } from './dispatcher.ts'

const HOUR_MS = 3_600_000

it("if a node's inventory changed while it was offline, the old value is recorded as last seen when the node went offline", async () => {
  const clock = createFakeClock()
  const state = createClusterState()
  const scene = { state, ...createStamps() }
  const store = openMemoryStore(createMemoryDisk())
  const pipeline = createPipeline({ store, state, checked: true, onFailure: () => undefined })
  await pipeline.submit(initializeCluster(scene))
  for (const command of populate(scene)) await pipeline.submit(command)
  const admission = createAdmission({ clock, rng: seededRng(1) })
  const dispatcher = createDispatcher({
    pipeline,
    admission,
    clock,
    heartbeatIntervalMs: 1_000,
    onError: () => undefined,
  })

  const begin = async () => {
    const link = { node: 'n0', address: '', offer: () => true, close: () => undefined }
    const session = dispatcher.accept(link)
    await session.receive({ type: 'hello', hello: helloOf('n0') })

    return (kernelRelease: string) => {
      const meta = { name: 'os', sha256: kernelRelease, status: 'OK', gaps: [], collectedAt: 0 }
      const section = { name: 'os', meta, facts: { kernelRelease } } as unknown as HardwareSection
      return session.receive({ type: 'inventory', sections: [section] })
    }
  }

  await (await begin())('6.1')

  const gone = { node: 'n0', phase: 'Offline', reason: 'silent' } as const
  await pipeline.submit(admission.plain('SetNodePhase', 'controller/node-liveness', gone))
  await clock.advance(HOUR_MS)

  const report = await begin()
  await report('6.2')
  await clock.advance(HOUR_MS)
  await report('6.3')

  const changes = state.hardwareHistory.get('n0/os')?.changes ?? []
  const unseenMs = changes.map(({ firstSeenAt, lastSeenAt }) => firstSeenAt - lastSeenAt)
  expect(unseenMs).toEqual([HOUR_MS, 0])
  dispatcher.stop(new KeelsonError('CANCELLED', 'end of the test'))
})
