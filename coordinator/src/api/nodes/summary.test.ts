import type { CallContext } from '@keelson/shared/grpc'
import type { HardwareReadings } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { createPopulatedWorld } from '../../testing/index.ts'
import type { Term } from '../term.ts'
import { summaryHandlers } from './summary.ts'

const RACK = 'topology.kubernetes.io/rack'
const context = { identity: { kind: 'user', name: 'ada', role: 'viewer' } } as CallContext
const ALL = { domains: [] as string[], failureDomain: '', labelSelector: '', withNodes: true }

/** Three nodes in two racks, and one node without a rack. */
function summarize(request: Partial<typeof ALL> = {}) {
  const { run, state } = createPopulatedWorld()
  const racks = { n0: 'b', n1: 'a', n2: 'b', n3: undefined }
  const rest = { setTaints: [], removeTaints: [] }
  for (const [node, rack] of Object.entries(racks)) {
    run('UpdateNode', node, {
      node,
      ...rest,
      removeLabels: rack ? [] : [RACK],
      setLabels: rack ? { [RACK]: rack } : {},
    })
  }

  run('SetNodePhase', 'n0', { node: 'n0', phase: 'Offline', reason: 'silent' })

  const sensor = (name: string, value: number, unit: string) => ({ name, value, unit })
  const sensors = [sensor('Inlet Temp', 23, 'degrees C'), sensor('System Power', 310, 'Watts')]
  const metrics = { disks: [{ wearUsedPercent: 4 }, {}], bmc: { sensors } }
  const term = {
    dispatcher: {
      presence: () => ({ connected: true, readings: metrics as unknown as HardwareReadings }),
    },
    pipeline: { state, settled: async () => undefined },
  } as unknown as Term

  return summaryHandlers(() => term).summarizeNodes!({ ...ALL, ...request }, context)
}

it('the node summary groups nodes by rack, and lists nodes without a rack last', async () => {
  const { domains } = await summarize()
  expect(domains.map(({ domain, nodeCount }) => [domain, nodeCount])).toEqual([
    ['a', 1],
    ['b', 2],
    ['', expect.any(Number)],
  ])
  expect(domains[1]).toMatchObject({ offlineCount: 1, troubledCount: 1, powerWatts: 620 })

  const [off, on] = domains[1]!.nodes
  expect(off).toMatchObject({
    name: 'n0',
    trouble: 'HostOffline',
    inletCelsius: 23,
    wearPercent: 4,
  })
  expect(on).toMatchObject({ name: 'n2', trouble: '' })
  expect(on!.use!.poolPromised).toBe(0)
  expect(Number(on!.use!.poolBytes)).toBeGreaterThan(0)
})

it('the node summary covers only the requested racks, and lists individual nodes only if asked to', async () => {
  const { domains } = await summarize({ domains: ['a'], withNodes: false })
  expect(domains).toMatchObject([{ domain: 'a', nodeCount: 1, nodes: [] }])
  const one = await summarize({ failureDomain: 'no-such-label' })
  expect(one.domains.map(({ domain }) => domain)).toEqual([''])
})
