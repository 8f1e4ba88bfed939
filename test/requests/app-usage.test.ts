/** The usage report by app. */
import type { ListTenantUsageResponse } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { appUsageRows } from '../../coordinator/src/kinds/index.ts'
import { startCluster, type TestCluster } from './cluster.ts'

const GIB = 2 ** 30
const DAY_MS = 86_400_000
const DB = 'tenant-shop/Postgres/db'

async function report(cluster: TestCluster, app: string, fields: object): Promise<void> {
  const reported = cluster.submit('ReportApp', { app, ...fields }, '', { role: 'kubernetes' })
  await cluster.wait(0.1)
  await reported
}

async function usageOf(cluster: TestCluster, request: object = {}, tenant = '') {
  const answer = await cluster.call('ListTenantUsage', { byApp: true, ...request }, tenant)
  return answer as ListTenantUsageResponse
}

it('meters each app through changes and its deletion, and shows a tenant only its own', async () => {
  await using cluster = await startCluster({ nodeCount: 1 })

  for (const name of ['shop', 'bank']) {
    await cluster.call('CreateTenant', { name, spec: { quota: {} } })
  }

  const db = { uid: 'db', memoryBytes: GIB, classStorageBytes: { fast: 10 * GIB } }
  await report(cluster, DB, { ...db, cpuMillis: 1_000 })
  await report(cluster, 'tenant-bank/Redis/cache', { uid: 'cache', cpuMillis: 500 })
  await cluster.wait(180)
  await report(cluster, DB, { ...db, cpuMillis: 3_000 })
  await cluster.failOver()
  await cluster.wait(180)
  await report(cluster, DB, { uid: '' })
  await cluster.wait(180)

  const [own, ...others] = (await usageOf(cluster, {}, 'shop')).usage
  expect([own!.app, others]).toEqual([DB, []])
  expect(own!.cpuHours).toBeCloseTo(0.2, 1)
  expect(own!.memoryGibHours).toBeCloseTo(0.1, 1)
  expect(own!.storageGibHours).toEqual({ fast: expect.closeTo(1, 0) })

  const first = await usageOf(cluster, { pageSize: 1 })
  const second = await usageOf(cluster, { pageSize: 1, pageToken: first.nextPageToken })
  expect([...first.usage, ...second.usage].map(({ app }) => app)).toEqual([
    'tenant-bank/Redis/cache',
    DB,
  ])

  // An app that never changes has full days, across the ends of months.
  const query = { fromDay: '', toDay: '9999', includesTenant: (name: string) => name === 'bank' }
  const later = appUsageRows(cluster.state, query, cluster.clock.now() + 70 * DAY_MS)
  expect(later.slice(1, -1).map(({ cpuHours }) => cpuHours)).toEqual(Array(69).fill(12))

  await cluster.call('DeleteTenant', { name: 'shop' })
  await cluster.call('CreateTenant', { name: 'shop', spec: { quota: {} } })
  expect((await usageOf(cluster, {}, 'shop')).usage).toEqual([])
  expect((await usageOf(cluster)).usage).toHaveLength(2)
})

it("sums the apps past a month's limit in one row, and loses no usage", async () => {
  await using cluster = await startCluster({ nodeCount: 1 })
  await cluster.call('CreateTenant', { name: 'shop', spec: { quota: {} } })

  const apps = Array.from({ length: 1_004 }, (_, index) => `tenant-shop/Redis/r${index}`)
  const reportAll = (some: string[], fields: object) =>
    Promise.all(
      some.map((app) =>
        cluster.submit('ReportApp', { app, ...fields }, '', { role: 'kubernetes' }),
      ),
    )

  // Two of the apps past the limit are deleted, and two still run.
  const started = reportAll(apps, { uid: 'one', cpuMillis: 1_000 })
  await cluster.wait(36)
  const deleted = started.then(() => reportAll(apps.slice(0, -2), { uid: '' }))
  await cluster.wait(1)
  await deleted

  const query = { fromDay: '', toDay: '9999', includesTenant: () => true }
  const rows = appUsageRows(cluster.state, query, cluster.clock.now())
  expect(rows).toHaveLength(1_001)
  expect(rows.find(({ app }) => app === 'other')?.cpuHours).toBeCloseTo(0.04, 2)
})
