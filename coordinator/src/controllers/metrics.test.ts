import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { NO_METRICS } from '@keelson/shared/model'
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { createClusterState } from '../state/index.ts'
import type { Pipeline } from '../store/commit/index.ts'
import { createMetricsHistory, RETENTION_LEVELS } from '../telemetry/metrics-history/index.ts'
import { recordMetricsHistory } from './metrics.ts'

const MINUTE_MS = 60_000

let directory: string
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'keelson-readings-'))
})
afterEach(() => rm(directory, { recursive: true }))

it('the metrics history has a sample of a connected node for every minute, even if the controller runs late', async () => {
  const state = createClusterState()
  const node = { meta: { name: 'n0', uid: 'u0' } }
  state.apply([{ kind: 'node', id: 'n0', value: node } as never], 1)

  const pipeline = { state } as unknown as Pipeline
  const clock = createFakeClock()
  const readings = createMetricsHistory(directory, seededRng(1))
  const begin = clock.now()
  const minute = () => Math.floor((clock.now() - begin) / MINUTE_MS)
  const presence = () => ({
    connected: minute() !== 20,
    lastSeenAt: clock.now(),
    appliedGeneration: 0,
    readings: {
      node: 'n0',
      collectedAt: 0,
      ...NO_METRICS,
      load: { oneMinute: minute(), fiveMinutes: 0, fifteenMinutes: 0 },
    },
  })

  while (minute() < 30) {
    await recordMetricsHistory({ clock, pipeline, presence, readings })
    await clock.advance(13_000)
  }

  const series = await readings.read('node/u0', begin - 1, clock.now(), RETENTION_LEVELS[0]!)
  const load = series.find(({ name }) => name === 'load.oneMinute')
  const all = Array.from({ length: 30 }, (_, n) => n).filter((n) => n !== 20)
  expect(load?.points.map(({ value }) => value)).toEqual(all)
})
