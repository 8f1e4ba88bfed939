/** Findings of a cluster that lacks backups, or a way to notify anyone. */
import type { ListBackupCoverageResponse } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { startBackupCluster } from './backup-cluster.ts'
import { startCluster, type TestCluster } from './cluster.ts'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS
const DATA = { name: 'data', spec: { sizeBytes: 2 ** 20, replicas: 2 } }
const OPT_OUT = { kind: 'volume', name: 'data', setLabels: { 'keelson.io/no-backup': 'true' } }

async function skip(cluster: TestCluster, ms: number): Promise<void> {
  cluster.clock.set(ms)
  await cluster.settle()
  await cluster.wait(2)
}

async function summaries(cluster: TestCluster, reasons: RegExp): Promise<string[]> {
  const findings = await cluster.findings()
  return findings.filter(({ reason }) => reasons.test(reason)).map(({ summary }) => summary)
}

it('a cluster without targets and schedules reports missing backups after a day', async () => {
  await using cluster = await startCluster()
  await cluster.call('CreateVolume', DATA)
  await skip(cluster, 23 * HOUR_MS)
  expect(await cluster.findings()).toEqual([])

  await skip(cluster, 2 * HOUR_MS)
  expect(await summaries(cluster, /./)).toEqual([
    'The cluster state has no backup',
    'volume/data has no backup',
  ])

  await cluster.call('UpdateLabels', OPT_OUT)
  expect(await summaries(cluster, /./)).toEqual(['The cluster state has no backup'])
})

it('the backup of an unscheduled source is stale after 8 days, in the findings and the backup status', async () => {
  await using cluster = await startBackupCluster()

  async function backUp(name: string): Promise<void> {
    await cluster.call('CreateBackup', { name, volume: 'data' })
    await cluster.wait(10)
  }

  async function reported(): Promise<unknown[]> {
    const atRisk = await cluster.call('ListBackupCoverage', { atRisk: true })
    const { sources } = atRisk as ListBackupCoverageResponse
    const isAtRisk = sources.some(({ subject }) => subject === 'volume/data')
    return [isAtRisk, ...(await summaries(cluster, /^Backup(Stale|Overdue)/))]
  }

  await cluster.call('CreateVolume', DATA)
  await backUp('first')
  await skip(cluster, 8 * DAY_MS - HOUR_MS)
  expect(await reported()).toEqual([false])

  await skip(cluster, HOUR_MS)
  expect(await reported()).toEqual([
    true,
    'volume/data has no backup schedule, and its last backup is over a week old',
  ])

  await backUp('second')
  expect(await reported()).toEqual([false])
})

it('a schedule that is rarely due does not hide a missing backup', async () => {
  await using cluster = await startBackupCluster()
  await cluster.call('CreateVolume', DATA)

  const spec = { cron: '0 0 30 11 *', target: 'nas', keepLast: 1 }
  await cluster.call('CreateSchedule', { name: 'yearly', spec })
  await skip(cluster, 7 * DAY_MS)
  expect(await summaries(cluster, /BackupMissing/)).toEqual([])
  await skip(cluster, 2 * DAY_MS)
  expect(await summaries(cluster, /BackupMissing/)).toHaveLength(1)
})

it('a suspended schedule of state backups is reported once it has been due twice', async () => {
  await using cluster = await startBackupCluster()
  const spec = {
    action: 'SCHEDULE_ACTION_CLUSTER_BACKUP',
    cron: '@hourly',
    target: 'nas',
    keepLast: 1,
    suspended: true,
  }

  await cluster.call('CreateSchedule', { name: 'state', spec })
  await skip(cluster, HOUR_MS)
  expect(await summaries(cluster, /BackupOld/)).toEqual([])
  await skip(cluster, HOUR_MS)
  expect(await summaries(cluster, /BackupOld/)).toEqual([
    'The scheduled backup of the cluster state is overdue',
  ])
})

it('reports that nobody is notified, unless a target works or the metrics are scraped', async () => {
  let isScraped = false
  await using cluster = await startCluster({ isScraped: () => isScraped })
  const isReported = async () => (await summaries(cluster, /NobodyNotified/)).length > 0
  const url = 'https://hooks.example.com/keelson'
  expect(await isReported()).toBe(true)

  await cluster.call('CreateNotificationTarget', {
    name: 'alive',
    spec: { url, heartbeatSeconds: 60 },
  })
  expect(await isReported()).toBe(true)

  await cluster.call('CreateNotificationTarget', { name: 'ops', spec: { url } })
  expect(await isReported()).toBe(false)

  const { admission, pipeline } = cluster.term()
  await pipeline.submit(
    admission.plain('ReportNotificationDelivery', 'test', {
      name: 'ops',
      targetUid: cluster.state.table('notificationTarget').get('ops')!.meta.uid,
      messageId: '',
      result: { isDelivered: false, error: 'connection refused' },
    }),
  )
  expect(await cluster.findings()).toMatchObject([
    { reason: 'NotificationFailing' },
    { reason: 'NobodyNotified', causedBy: 'NotificationFailing' },
  ])

  isScraped = true
  expect(await isReported()).toBe(false)
})
