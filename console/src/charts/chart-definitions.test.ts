import type { ReadingSeries } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { selectCharts } from './chart-definitions.ts'

const series = (name: string, ...values: readonly number[]): ReadingSeries => ({
  name,
  points: values.map((value, minute) => ({ time: minute * 60_000, value })),
})

it('selects charts only for the metrics that a node reports', () => {
  const found = selectCharts({ kind: 'node', name: 'a' }, [
    series('bmc.sensors[Inlet Temp].value', 21, 22),
    series('bmc.sensors[System Power].value', 212, 1_250),
    series('clock.offsetUs', 3),
    series('memory.totalBytes', 400, 400),
    series('memory.availableBytes', 300, 100),
  ])

  const told = found.map(({ points, title, write }) => [
    title,
    points.map((one) => write(one.value)),
  ])

  expect(told).toEqual([
    ['Memory in use', ['25 %', '75 %']],
    ['Power', ['212 W', '1.25 kW']],
    ['Inlet temperature', ['21 °C', '22 °C']],
  ])
})

it('plots the highest disk temperature at each point in time, even if one disk lacks a sample', () => {
  const [disks] = selectCharts({ kind: 'node', name: 'a' }, [
    series('disks[a].temperatureCelsius', 30, 44),
    series('disks[b].temperatureCelsius', 35),
  ])

  expect(disks?.points.map(({ value }) => value)).toEqual([35, 44])
})

it('selects charts with the expected titles and units for volumes, pools and VMs', () => {
  const written = (kind: 'volume' | 'pool' | 'vm', ...told: readonly ReadingSeries[]) =>
    selectCharts({ kind, name: 'a/data' }, told).map(
      ({ points, title, write }) => `${title}: ${write(points[0]!.value)}`,
    )

  expect(written('volume', series('allocatedBytes', 2 ** 30))).toEqual(['Written: 1 GiB'])

  const pool = [series('freeBytes', 2 ** 40), series('totalBytes', 3 * 2 ** 40)]
  expect(written('pool', ...pool, series('promisedBytes', 2 ** 41))).toEqual([
    'Written in data: 2 TiB',
    'Provisioned in data: 2 TiB',
  ])

  const used = [
    series('used.cpuMillis', 700),
    series('disks.readBytesPerSecond', 3 * 2 ** 20),
    series('reserved.cpuMillis', 1_500),
  ]

  expect(written('vm', series('running', 1), ...used)).toEqual([
    'Running: yes',
    'CPUs busy: 0.7',
    'Read from disks: 3 MiB/s',
  ])
})

it("derives a node's CPU usage and physical NIC traffic from counters, and skips the interval in which the node rebooted", () => {
  const charts = selectCharts({ kind: 'node', name: 'a', links: ['eno1', 'eno2'] }, [
    series('uptimeSeconds', 1_000, 1_060, 20, 50),
    series('load.cpuBusySeconds', 100, 115, 5, 20),
    series('links[eno1].sentBytes', 6_000, 12_000, 0, 300),
    series('links[eno2].sentBytes', 0, 600, 0, 0),
    series('links[bond0].sentBytes', 6_000, 12_600, 0, 300),
  ])

  expect(charts.map(({ points, title }) => [title, points.map(({ value }) => value)])).toEqual([
    ['CPU usage', [0.25, 0.5]],
    ['Network sent', [110, 10]],
  ])
})
