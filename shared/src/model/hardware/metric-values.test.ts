import { expect, it } from 'vitest'
import type { HardwareReadings } from '../../gen/model/index.ts'
import { eachMetric, flattenMetrics } from './metric-values.ts'
import { NO_METRICS } from './metrics.ts'

it('flattening the hardware metrics keeps every numeric value under its original name', () => {
  const metrics: HardwareReadings = {
    ...NO_METRICS,
    node: 'n1',
    collectedAt: 1,
    memory: { freeBytes: 7 },
    clock: { synchronized: true },
    numa: [{ id: 0, freeBytes: 5, hugePages: [{ pageBytes: 2048, free: 3 }] }],
    links: [{ name: 'eth0', carrierChanges: 2 }],
    disks: [{ uid: 'serial:X:1', collectedAt: 1, mediaErrors: 4 }],
    gaps: [{ path: 'load', reason: 'none' }],
  }

  const found = new Map<string, number>()
  eachMetric(metrics, (name, value) => found.set(name, value))
  expect(flattenMetrics(metrics).map(({ value }) => value)).toEqual([...found.values()])
  expect(Object.fromEntries(found)).toEqual({
    'memory.freeBytes': 7,
    'clock.synchronized': 1,
    'numa[0].freeBytes': 5,
    'numa[0].hugePages[2048].free': 3,
    'links[eth0].carrierChanges': 2,
    'disks[serial:X:1].mediaErrors': 4,
  })
})

it('flattening the hardware metrics keeps at most 64 network links', () => {
  const links = Array.from({ length: 300 }, (_, n) => ({ name: `tap${n}`, carrierChanges: 1 }))
  const metrics = { node: 'n1', collectedAt: 1, ...NO_METRICS, links }
  expect(flattenMetrics(metrics)).toHaveLength(64)
})
