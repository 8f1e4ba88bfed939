import { seededRng, systemClock } from '@keelson/shared/runtime'
import { expect, it, onTestFinished } from 'vitest'
import { pendingFailoverNodes } from '../kinds/index.ts'
import { createPlacementFixture } from '../placement/fixture.ts'
import { createPlacementWorker, type RunPlacementQuery } from '../placement-worker/index.ts'
import { createClusterState, RECORD_KINDS, type RecordKind, type Write } from '../state/index.ts'
import { createAdmission, createPipeline } from '../store/commit/index.ts'
import { createMemoryDisk, openMemoryStore } from '../store/index.ts'
import { createFailoverNodeController, MAX_VMS_PLANNED_INLINE } from './failover-nodes.ts'

it('failover nodes for a large cluster are planned in the worker thread, and stay valid if a VM is deleted meanwhile', async () => {
  const scene = createPlacementFixture()
  const nodes = Array.from({ length: 60 }, (_, number) => `n${number}`)
  for (const node of nodes) scene.node(node, node)
  const small = { vcpus: 1, memoryBytes: 2 ** 27 }
  for (let number = 0; number <= MAX_VMS_PLANNED_INLINE; number++) {
    scene.vm(`m${number}`, nodes[number % nodes.length]!, small)
  }

  // The records of the scene, at the revision of an empty store.
  const state = createClusterState()

  const take = (kind: RecordKind) => {
    for (const [id, value] of scene.state.table(kind).entries()) {
      state.apply([{ kind, id, value } as Write], 0)
    }
  }

  for (const kind of RECORD_KINDS) take(kind)
  const aside = createPlacementWorker()
  onTestFinished(aside.close)

  let asked = 0

  const ask: RunPlacementQuery = async (...question) => {
    asked++
    const answered = await aside.ask(...question)
    state.apply([{ kind: 'virtualMachine', id: 'm0', value: undefined }], 0)
    return answered
  }

  const store = openMemoryStore(createMemoryDisk())
  const pipeline = createPipeline({ store, state, checked: false, onFailure: () => undefined })
  const admission = createAdmission({ clock: systemClock, rng: seededRng(1) })
  const pass = () =>
    createFailoverNodeController({ admission, ask, pipeline })(new AbortController().signal)

  await pass()
  expect(asked, 'no thread without a guarantee').toBe(0)
  scene.policy({ guarantees: [{ failureDomain: '', losses: 1, mode: 'Enforce' }] })
  take('policy')
  await pass()
  expect(asked).toBe(1)

  const covered = [...state.virtualMachines.values()].filter(({ status }) => status.standbyNode)
  expect(covered).toHaveLength(MAX_VMS_PLANNED_INLINE)
  expect(pendingFailoverNodes(state)).toEqual([])
})
