import { GetHardwareHistoryRequest, GetNodeHardwareRequest } from '@keelson/shared/api'
import type { CallContext } from '@keelson/shared/grpc'
import type { HardwareSection } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { createClusterState } from '../../state/index.ts'
import { createPipeline } from '../../store/commit/index.ts'
import { createMemoryDisk, openMemoryStore } from '../../store/index.ts'
import { createStamps, initializeCluster, populate, stampedCommand } from '../../testing/index.ts'
import type { Term } from '../term.ts'
import { hardwareHandlers } from './hardware.ts'

const reader = { identity: { kind: 'user', name: 'ada', role: 'viewer' }, method: 'a.B.C' }
const VIEWER = reader as CallContext

const HOUR_MS = 3_600_000

/** The handlers on a cluster with the host n0, whose kernel became another one every hour. */
async function start(kernels: readonly string[]) {
  const state = createClusterState()
  const scene = { state, ...createStamps() }
  const store = openMemoryStore(createMemoryDisk())
  const pipeline = createPipeline({ store, state, checked: true, onFailure: () => undefined })
  await pipeline.submit(initializeCluster(scene))
  for (const command of populate(scene)) await pipeline.submit(command)

  for (const [hour, kernelRelease] of kernels.entries()) {
    const meta = { name: 'os', sha256: kernelRelease, status: 'OK', gaps: [], collectedAt: 0 }
    const section = { name: 'os', meta, facts: { kernelRelease } } as unknown as HardwareSection
    const command = stampedCommand(scene, 'RecordInventory', 'n0', {
      node: 'n0',
      sections: [section],
    })

    await pipeline.submit({ ...command, stamp: { ...command.stamp, now: hour * HOUR_MS } })
  }

  const term = { pipeline, dispatcher: { presence: () => undefined } } as unknown as Term
  return hardwareHandlers(() => term)
}

describe('the hardware history of a node', () => {
  it('lists every change with its times, and the current components', async () => {
    const service = await start(['6.1', '6.2', '6.3'])
    const ask = GetHardwareHistoryRequest.fromPartial({ node: 'n0' })
    const { sections } = await service.getHardwareHistory!(ask, VIEWER)
    expect(sections).toMatchObject([
      {
        section: 'os',
        since: new Date(0),
        parts: { kernel: '6.3' },
        changes: [
          { part: 'kernel', before: '6.1', after: '6.2', firstSeenAt: new Date(HOUR_MS) },
          { part: 'kernel', before: '6.2', after: '6.3', firstSeenAt: new Date(2 * HOUR_MS) },
        ],
      },
    ])

    const later = { ...ask, since: new Date(HOUR_MS) }
    const filtered = await service.getHardwareHistory!(later, VIEWER)
    expect(filtered.sections?.[0]?.changes).toHaveLength(1)

    const other = await service.getHardwareHistory!({ ...ask, sections: ['cpu'] }, VIEWER)
    expect(other.sections).toEqual([])
  })
})

it.each(['getNodeHardware', 'getHardwareHistory'] as const)(
  '%s refuses an anonymous caller and an unknown node',
  async (method) => {
    const service = await start([])
    const request = {
      ...GetNodeHardwareRequest.fromPartial({ node: 'n9' }),
      since: undefined,
    }

    const anonymous = { ...VIEWER, identity: { kind: 'anonymous' } } as CallContext
    await expect(service[method]!(request, anonymous)).rejects.toThrow('needs a user token')
    await expect(service[method]!(request, VIEWER)).rejects.toThrow('node "n9" does not exist')
  },
)
