/** Last week's metrics stay available after the coordinator that recorded them is lost. */

import { readdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { systemRng } from '@keelson/shared/runtime'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { startEtcd, type TestEtcd } from '../../coordinator/src/store/etcd/fixture.ts'
import { createMetricsHistory } from '../../coordinator/src/telemetry/metrics-history/index.ts'
import { type Cluster, createCluster } from '../programs/cluster.ts'
import { until } from '../programs/index.ts'

const QUARTER_MS = 15 * 60_000
const DAY_MS = 24 * 3_600_000

let etcd: TestEtcd
let cluster: Cluster

const keelson: Cluster['keelson'] = (...args) => cluster.keelson(...args)
const readingsOf = (index: number): string => join(cluster.dataOf(index), 'readings')

/** Resolves when so many coordinators are there and one leads. */
const untilThere = (count: number) =>
  until(`${count} coordinators`, async () => {
    const { code, json } = await keelson('cluster', 'status', '-o', 'json')
    return code === 0 && json().status.coordinators.length === count ? true : undefined
  })

beforeAll(async () => {
  etcd = await startEtcd()
  cluster = await createCluster({ coordinators: 2, etcd: [etcd.endpoint] })
})

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]()
  await etcd?.[Symbol.asyncDispose]()
})

it('serves the metrics history after a failover, and after a restart of all coordinators', async () => {
  const first = cluster.startCoordinator(0)
  await cluster.untilServing()
  cluster.startSimulatedNodes(1)

  const { name, uid } = await until('the host', async () => {
    const { code, json } = await keelson('node', 'list', '-o', 'json')
    return code === 0 ? json().nodes[0]?.meta : undefined
  })

  // What it would have written, had it run last week.
  await first.stop()

  const history = createMetricsHistory(readingsOf(0), systemRng)

  // This day stays within the last seven even if midnight passes during the test.
  const begin = Math.floor(Date.now() / DAY_MS) * DAY_MS - 5 * DAY_MS
  const told = Array.from({ length: 96 }, (_, quarter) => quarter / 4)
  for (const [quarter, value] of told.entries()) {
    await history.record(begin + quarter * QUARTER_MS, () => [
      { of: `node/${uid}`, names: ['load.oneMinute'], numbers: [value] },
    ])
  }

  const lastWeek = async () => {
    const ran = await keelson('node', 'metrics', 'show', name, '--since', '7d', '-o', 'json')
    if (ran.code !== 0) return undefined

    const series = ran.json().series.find((one: { name: string }) => one.name === 'load.oneMinute')
    return series?.points
      .filter(({ time }: { time: string }) => Date.parse(time) < begin + DAY_MS)
      .map(({ value = 0 }: { value?: number }) => value)
  }

  const again = cluster.startCoordinator(0)
  await untilThere(1)
  expect(await lastWeek()).toEqual(told)

  const second = cluster.startCoordinator(1)
  await untilThere(2)

  // Last week's one-minute samples have expired, so only the 15-minute files matter.
  const files = (await history.files()).filter(({ name: file }) => file.includes('-15m-'))
  expect(files).not.toEqual([])
  await until('the copies', async () => {
    const copies: readonly string[] = await readdir(readingsOf(1)).catch(() => [])
    const sizes = await Promise.all(
      files.map(async (file) => {
        const isThere = copies.includes(file.name)
        return isThere && (await stat(join(readingsOf(1), file.name))).size === file.sizeBytes
      }),
    )

    return sizes.every(Boolean) ? true : undefined
  })
  await again.stop('SIGKILL')
  await rm(cluster.dataOf(0), { recursive: true })
  expect(await until('the other one', lastWeek)).toEqual(told)

  await second.stop()
  cluster.startCoordinator(1)
  expect(await until('a start', lastWeek)).toEqual(told)
})
