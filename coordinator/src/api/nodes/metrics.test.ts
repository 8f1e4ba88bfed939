import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { GetReadingsRequest, GetResourceReadingsRequest } from '@keelson/shared/api'
import type { CallContext } from '@keelson/shared/grpc'
import { type HardwareReadings, NO_METRICS } from '@keelson/shared/model'
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { createClusterState } from '../../state/index.ts'
import { createPipeline } from '../../store/commit/index.ts'
import { createMemoryDisk, openMemoryStore } from '../../store/index.ts'
import {
  collectSamples,
  createMetricsHistory,
  createRecentMetrics,
} from '../../telemetry/metrics-history/index.ts'
import { createStamps, initializeCluster, populate, stampedCommand } from '../../testing/index.ts'
import type { Term } from '../term.ts'
import { coordinatorHandlers, metricsHandlers } from './metrics.ts'

const MINUTE_MS = 60_000
const WEEK_SECONDS = 7 * 24 * 3_600

const as = (identity: CallContext['identity']) => ({ identity, method: 'a.B.C' }) as CallContext
const VIEWER = as({ kind: 'user', name: 'ada', role: 'viewer' })
const ANOTHER = as({ kind: 'coordinator' })

let directory: string
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'keelson-readings-'))
})
afterEach(() => rm(directory, { recursive: true }))

const load = (oneMinute: number): HardwareReadings => ({
  node: 'n0',
  collectedAt: 0,
  ...NO_METRICS,
  uptimeSeconds: 1,
  load: { oneMinute, fiveMinutes: 0, fifteenMinutes: 0 },
})

/** The handlers on a cluster that is measured for a while. */
async function start() {
  const state = createClusterState()
  const scene = { state, ...createStamps() }
  const store = openMemoryStore(createMemoryDisk())
  const pipeline = createPipeline({ store, state, checked: true, onFailure: () => undefined })
  await pipeline.submit(initializeCluster(scene))
  for (const command of populate(scene)) await pipeline.submit(command)
  const clock = createFakeClock()
  const readings = createMetricsHistory(directory, seededRng(1))
  const memory = { recent: createRecentMetrics() }
  const current = () => ({ pipeline, dispatcher: { readings: memory.recent } }) as unknown as Term
  const service = metricsHandlers({ clock, current, readings })
  return {
    clock,
    pipeline,
    readings,
    scene,
    service,
    state,
    async measure(lastMs: number, stepMs = MINUTE_MS) {
      for (let passed = 0; passed < lastMs; passed += stepMs) {
        const now = load(passed / MINUTE_MS)
        memory.recent.add('n0', clock.now(), now)
        await readings.record(clock.now(), () =>
          collectSamples(state, (node) => (node === 'n0' ? now : undefined)),
        )
        await clock.advance(stepMs)
      }
    },
    /** As after a start, or on another coordinator. */
    forget() {
      memory.recent = createRecentMetrics()
    },
    /** Interval, and how many points each reading has. */
    async count(request: Partial<GetResourceReadingsRequest>) {
      const ask = GetResourceReadingsRequest.fromPartial({ kind: 'node', name: 'n0', ...request })
      const { intervalSeconds, series } = await service.getResourceReadings(ask, VIEWER)
      const points = series?.map((one) => [one.name, one.points?.length])
      return [intervalSeconds, Object.fromEntries(points ?? [])]
    },
  }
}

describe('metrics of a node', () => {
  const one = { nameFilter: 'one' } as const
  const count = (points: number) => ({ 'load.oneMinute': points })

  it('have a resolution of one minute for periods up to an hour, 15 minutes up to a week, and two hours beyond that', async () => {
    const cluster = await start()
    await cluster.measure(90 * MINUTE_MS)
    expect(await cluster.count(one)).toEqual([60, count(59)])
    expect(await cluster.count({ ...one, periodSeconds: 600 })).toEqual([60, count(10)])
    expect(await cluster.count({ ...one, periodSeconds: 7_200 })).toEqual([900, count(6)])
    expect(await cluster.count({ ...one, periodSeconds: WEEK_SECONDS })).toEqual([900, count(6)])

    const weeks = { ...one, periodSeconds: WEEK_SECONDS + 1 }
    expect(await cluster.count(weeks)).toEqual([7_200, count(1)])
  })

  it('are still returned after the in-memory history is lost, and new samples are appended to them', async () => {
    const cluster = await start()
    await cluster.measure(40 * MINUTE_MS)
    expect((await cluster.count({}))[1]).toHaveProperty('uptimeSeconds')
    cluster.forget()
    expect(await cluster.count(one)).toEqual([60, count(40)])
    expect((await cluster.count({}))[1]).not.toHaveProperty('uptimeSeconds')
    await cluster.measure(10 * MINUTE_MS)
    expect(await cluster.count(one)).toEqual([60, count(50)])

    const ask = GetReadingsRequest.fromPartial({ node: 'n0', ...one })
    const { series } = await cluster.service.getReadings(ask, VIEWER)
    expect(series?.[0]?.points?.at(-1)?.value).toBe(9)
  })

  it('cannot be requested for a period longer than the retention period', async () => {
    const { count } = await start()
    await expect(count({ periodSeconds: 35 * 24 * 3_600 + 1 })).rejects.toThrow(
      'period_seconds is 3024001: metrics are kept for 35 days (3024000 s)',
    )
  })
})

describe('metrics of resources other than nodes', () => {
  it('are taken from the status of volumes and pools', async () => {
    const cluster = await start()
    const where = { storageClass: '', pool: '', nodes: [], sourceSnapshot: '' }
    const spec = { ...where, sizeBytes: 2 ** 30, replicas: 1 }
    const { pipeline, scene, state } = cluster
    await pipeline.submit(
      stampedCommand(scene, 'CreateVolume', 'test', { name: 'data', labels: {}, spec }),
    )
    await cluster.measure(2 * MINUTE_MS)

    const [pool = ''] = state.pools.sortedIds()
    const kinds = [
      { kind: 'volume', name: 'data' },
      { kind: 'pool', name: pool },
    ]

    const found = await Promise.all(kinds.map((request) => cluster.count(request)))
    expect(found).toEqual([
      [60, { actualSizeBytes: 2, allocatedBytes: 2 }],
      [60, { freeBytes: 2, promisedBytes: 2, totalBytes: 2 }],
    ])
  })

  it('exclude those of a deleted resource with the same name', async () => {
    const cluster = await start()
    await cluster.measure(2 * MINUTE_MS)

    const { state } = cluster
    const name = state.nodes.sortedIds().at(-1)!
    const before = state.nodes.get(name)!
    const metrics = { ...load(1), node: name }
    await cluster.readings.record(cluster.clock.now(), () => collectSamples(state, () => metrics))
    expect(await cluster.count({ name, nameFilter: 'one' })).toEqual([60, { 'load.oneMinute': 1 }])

    const remade = { ...before, meta: { ...before.meta, uid: 'another' } }
    state.apply([{ kind: 'node', id: name, value: remade }], state.revision + 1)
    expect(await cluster.count({ name })).toEqual([60, {}])
  })

  it('cannot be requested for a resource kind that has no metrics, or for a name that does not exist', async () => {
    const { count } = await start()
    await expect(count({ kind: 'class' })).rejects.toThrow(
      'kind: "class" has no metrics; use one of node, pool, volume, vm',
    )
    await expect(count({ name: 'n9' })).rejects.toThrow('node "n9" does not exist')
  })
})

describe('metrics history files', () => {
  it('can be read only by other coordinators', async () => {
    const { measure, readings } = await start()
    await measure(MINUTE_MS)

    const { listReadingFiles, readReadingFile } = coordinatorHandlers({ readings })
    const { files = [] } = await listReadingFiles!({}, ANOTHER)
    expect(files).toHaveLength(3)

    const { name = '', sizeBytes } = files[0]!
    const { data } = await readReadingFile!({ name, offset: 0n }, ANOTHER)
    expect(data).toHaveLength(Number(sizeBytes))

    const outside = readReadingFile!({ name: '../cluster-id', offset: 0n }, ANOTHER)
    await expect(outside).rejects.toThrow('metrics history file "../cluster-id" does not exist')
    await expect(listReadingFiles!({}, VIEWER)).rejects.toThrow("a coordinator's certificate")
  })
})
