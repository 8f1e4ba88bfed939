import {
  CreateVolumeRequest,
  type MoveReplicaRequest,
  type VolumeServiceService,
} from '@keelson/shared/api'
import type { CallContext, ServiceHandlers } from '@keelson/shared/grpc'
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import { createClusterState } from '../../state/index.ts'
import { createAdmission, createPipeline } from '../../store/commit/index.ts'
import { createMemoryDisk, openMemoryStore } from '../../store/index.ts'
import { convergedReport, createStamps, initializeCluster, populate } from '../../testing/index.ts'
import type { Term } from '../term.ts'
import { volumeHandlers } from './volumes.ts'

function context(role: 'admin' | 'viewer'): CallContext {
  const identity = { kind: 'user', name: 'ada', role } as const
  const { signal } = new AbortController()
  return { identity, method: '/keelson.v1.VolumeService/MoveReplica', signal } as CallContext
}

/** Volume "data" with two replicas that are Ready, and the host of one of them. */
async function start() {
  const state = createClusterState()
  const scene = { state, ...createStamps() }
  const store = openMemoryStore(createMemoryDisk())
  const pipeline = createPipeline({
    store,
    state,
    checked: true,
    onFailure: () => undefined,
  })

  const admission = createAdmission({ clock: createFakeClock(), rng: seededRng(1) })
  await pipeline.submit(initializeCluster(scene))
  for (const command of populate(scene)) await pipeline.submit(command)
  const spec = { sizeBytes: 2 ** 30, storageClass: '', pool: '', replicas: 2, nodes: [] }
  await pipeline.submit(
    admission.plain('CreateVolume', 'user/ada', {
      name: 'data',
      labels: {},
      spec: { ...spec, sourceSnapshot: '' },
    }),
  )

  for (const node of state.nodes.sortedIds()) {
    await pipeline.submit(
      admission.plain('RecordObserved', `node/${node}`, {
        node,
        observed: convergedReport(state, node),
      }),
    )
  }

  const term = { pipeline, admission } as unknown as Term
  const { createVolume, moveReplica } = volumeHandlers(() => term) as Required<
    ServiceHandlers<typeof VolumeServiceService>
  >

  const fromNode = state.volumes.get('data')!.status.replicas[0]!.node
  const request = { volume: 'data', fromNode, toNode: '', toPool: '', dryRun: false }
  return { createVolume, moveReplica, request, state }
}

it('CreateVolume with omitReport returns no placement report on success, but still includes it if placement fails', async () => {
  const { createVolume } = await start()
  const create = (name: string, omitReport?: boolean, sizeBytes = 2n ** 30n) =>
    createVolume(
      CreateVolumeRequest.fromPartial({ name, omitReport, spec: { sizeBytes, replicas: 1 } }),
      context('admin'),
    )

  expect((await create('told')).placementReport).toMatchObject({ placeable: true })

  const { placementReport, volume } = await create('untold', true)
  expect([placementReport, volume?.status?.replicas.length]).toEqual([undefined, 1])
  await expect(create('large', true, 2n ** 49n)).rejects.toMatchObject({
    report: { placeable: false },
  })
})

describe('MoveReplica', () => {
  it('in a dry run reports the target node without starting the move', async () => {
    const { moveReplica, request, state } = await start()
    const { revision } = state
    const answer = await moveReplica({ ...request, dryRun: true }, context('admin'))
    expect(answer.operation).toBe('')
    expect(answer.placementReport).toMatchObject({ placeable: true })
    expect(answer.volume?.status?.move).toMatchObject({ fromNode: request.fromNode })
    expect(state.revision).toBe(revision)
  })

  it('starts the move and returns the name of the operation that tracks it', async () => {
    const { moveReplica, request, state } = await start()
    const { operation, volume } = await moveReplica(request, context('admin'))
    expect(state.operations.get(operation)).toMatchObject({ kind: 'VolumeMove', phase: 'Running' })
    expect(volume?.status?.move).toMatchObject({ fromNode: request.fromNode, operation })

    // Two replicas, and the one that joins.
    expect(volume?.status?.replicas).toHaveLength(3)
  })

  const refused: [name: string, change: Partial<MoveReplicaRequest>, code: string][] = [
    ['a volume that does not exist', { volume: 'none' }, 'NOT_FOUND'],
    ['a host without a replica', { fromNode: 'n9' }, 'NOT_FOUND'],
    ['a goal that does not exist', { toNode: 'n9' }, 'NOT_FOUND'],
    ['a pool that does not exist', { toPool: 'none' }, 'RESOURCE_EXHAUSTED'],
  ]

  it.each(refused)('refuses %s', async (_name, change, code) => {
    const { moveReplica, request } = await start()
    const asked = moveReplica({ ...request, ...change }, context('admin'))
    await expect(asked).rejects.toMatchObject({ code })
  })

  it('is denied to viewers', async () => {
    const { moveReplica, request } = await start()
    await expect(moveReplica(request, context('viewer'))).rejects.toMatchObject({
      code: 'PERMISSION_DENIED',
    })
  })
})
