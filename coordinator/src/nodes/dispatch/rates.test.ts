import { type HardwareReadings, NO_METRICS } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { mergeMetricsWithRates } from './rates.ts'

const at = (collectedAt: number, more: Partial<HardwareReadings> = {}): HardwareReadings => ({
  node: 'n0',
  collectedAt,
  ...NO_METRICS,
  ...more,
})

const vm = (cpuSeconds: number, diskReads = 0) => ({
  uid: 'u',
  cpuSeconds,
  memoryBytes: 1,
  diskReads,
  diskWrites: 0,
  diskReadBytes: 0,
  diskWrittenBytes: 0,
  receivedBytes: 0,
  sentBytes: 0,
})

const port = (sentBytes: number) => ({
  id: 'p',
  sentBytes,
  receivedBytes: 0,
  receivedPackets: 0,
  sentPackets: 0,
  receivedDrops: 0,
  sentDrops: 0,
  receivedErrors: 0,
  sentErrors: 0,
})

const told = (collectedAt: number, cpuSeconds: number, diskReads = 0) =>
  at(collectedAt, { machines: { collectedAt, machines: [vm(cpuSeconds, diskReads)] } })

const ratesIn = ({ machines }: HardwareReadings) => machines?.machines[0]?.rates

it('the CPU usage of a VM is available only once two metrics samples have arrived', () => {
  const first = mergeMetricsWithRates(undefined, told(1_000, 10))
  expect(ratesIn(first)).toBeUndefined()

  const second = mergeMetricsWithRates(first, told(16_000, 40, 30))
  expect(ratesIn(second)).toMatchObject({ cpus: 2, diskReadsPerSecond: 2, sentBytesPerSecond: 0 })

  // A heartbeat may carry what the one before did.
  expect(ratesIn(mergeMetricsWithRates(second, told(16_000, 40, 30)))).toEqual(ratesIn(second))

  // The VM was restarted.
  expect(ratesIn(mergeMetricsWithRates(second, told(31_000, 1)))).toMatchObject({ cpus: 0 })
})

it('port traffic rates are computed from counters, which outlast reports without port data until they expire', () => {
  const rates = { receivedBytesPerSecond: 9e9, sentBytesPerSecond: 9e9 }
  const said = (collectedAt: number, sentBytes: number) =>
    at(collectedAt, { ports: { collectedAt, ports: [{ ...port(sentBytes), rates }] } })

  const first = mergeMetricsWithRates(undefined, said(0, 100))
  expect(first.ports?.ports).toEqual([port(100)])

  const kept = mergeMetricsWithRates(first, at(15_000))
  expect(kept.ports).toBe(first.ports)

  const second = mergeMetricsWithRates(kept, said(60_000, 700))
  expect(second.ports?.ports[0]?.rates).toEqual({
    receivedBytesPerSecond: 0,
    sentBytesPerSecond: 10,
  })
  expect(mergeMetricsWithRates(second, at(209_999)).ports).toBe(second.ports)
  expect(mergeMetricsWithRates(second, at(210_000)).ports).toBeUndefined()
})
