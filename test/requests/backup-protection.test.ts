/** Whether backups protect their sources after lost data, clock jumps, restores and deletions. */

import type { ListBackupCoverageResponse } from '@keelson/shared/api'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type BackupCluster, startBackupCluster } from './backup-cluster.ts'
import { restoreBackup } from './restored.ts'

const MIB = 2 ** 20
const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS
const PLAN = { cron: '@hourly', target: 'nas', keepLast: 1 }
const PIN = { removeLabels: ['keelson.io/schedule'] }

let cluster: BackupCluster

beforeEach(async () => {
  cluster = await startBackupCluster()
  await cluster.call('CreateVolume', { name: 'data', spec: { sizeBytes: MIB } })
})

afterEach(async () => {
  await using ended = cluster
  expect(ended.problems).toEqual([])
})

const backups = (): string[] => [...cluster.state.table('dataBackup').sortedIds()]

async function findings(): Promise<string[]> {
  const reasons = (await cluster.findings()).map(({ reason }) => reason)
  return reasons.filter((one) => /^(Backup(?!Old)|Schedule)/.test(one))
}

async function atRisk(): Promise<ListBackupCoverageResponse['sources']> {
  const response = await cluster.call('ListBackupCoverage', { atRisk: true })
  return (response as ListBackupCoverageResponse).sources
}

async function jump(byMs: number): Promise<void> {
  cluster.clock.set(byMs)
  await cluster.settle()
  await cluster.wait(6)
}

async function runPlan(request = {}): Promise<void> {
  await cluster.run('RunSchedule', { name: 'plan', ...request })
  await cluster.wait(3)
}

describe('a backup target', () => {
  it('is scanned regularly, and backups that have vanished from it are marked until they reappear', async () => {
    await cluster.backUp('a')
    const [[uid, stored] = []] = cluster.store.manifests
    cluster.store.manifests.clear()
    await jump(6 * HOUR_MS)
    expect([await findings(), await atRisk()]).toMatchObject([
      ['BackupDamaged'],
      [{ backupCount: 0 }],
    ])
    cluster.store.manifests.set(uid!, stored!)
    await jump(6 * HOUR_MS)
    expect([await findings(), await atRisk()]).toEqual([[], []])
  })

  it('is reported as failed while it is unreachable, and its backups count as unavailable until it recovers', async () => {
    await cluster.backUp('a')
    cluster.store.faults.set('Verify', 'Unreachable')
    await cluster.run('VerifyBackup', { name: 'a' })
    expect([await findings(), await atRisk()]).toMatchObject([
      ['BackupTargetFailed'],
      [{ unavailableCount: 1 }],
    ])
    await jump(5 * 60_000)
    expect([await findings(), await atRisk()]).toEqual([[], []])
  })

  it('is written by only one cluster, until another cluster takes it over', async () => {
    await cluster.backUp('a')
    await using second = await startBackupCluster(cluster.store, 2)
    await expect(second.call('DeleteBackup', { name: 'a' })).rejects.toThrow('another cluster')
    await second.run('ScanBackupTarget', { name: 'nas', takeOver: true })
    await second.run('DeleteBackup', { name: 'a' })
    await cluster.backUp('b')
    expect(cluster.status('b')?.phase).toBe('Failed')
    expect(await findings()).toEqual(['BackupDamaged', 'BackupTargetUnwritable'])
    await cluster.run('DeleteBackup', { name: 'a' })
    expect(backups()).toEqual(['b'])
  })

  it('tells a new cluster which of the backed-up VMs and volumes had been deleted', async () => {
    await cluster.call('CreateVolume', { name: 'live', spec: { sizeBytes: MIB } })
    await cluster.backUp('a')
    await cluster.backUp('b', { volume: 'live' })
    await cluster.run('DeleteVolume', { name: 'data' })
    await jump(5 * 60_000)

    await using fresh = await startBackupCluster(cluster.store, 2)
    expect(fresh.status('a')).toHaveProperty('sourceDeletedAt')
    expect(fresh.status('b')).not.toHaveProperty('sourceDeletedAt')
    await cluster.run('RestoreBackup', { backup: 'a' })
    expect(cluster.status('a')).not.toHaveProperty('sourceDeletedAt')
  })
})

describe('backup retention', () => {
  it('keeps working after the clock was set ahead, and never prefers the backup with the future date', async () => {
    await cluster.call('CreateSchedule', { name: 'plan', spec: { ...PLAN, keepLast: 2 } })
    await jump(7 * DAY_MS)

    const [misdated] = backups()
    await jump(-7 * DAY_MS)
    expect(await findings()).toEqual(['BackupMisdated'])
    await jump(HOUR_MS)

    const [later] = backups()
    expect(backups()).toEqual([later, misdated])
    await jump(7 * DAY_MS)
    expect(backups()).toContain(later)
    expect(backups()).not.toContain(misdated)
  })

  it('keeps older backups after a cluster state restore until the user releases them, because they may have been pinned', async () => {
    await cluster.call('CreateSchedule', { name: 'plan', spec: PLAN })
    await runPlan()

    const [name] = backups()
    const old = [...(await cluster.records())]
    await cluster.call('UpdateLabels', { kind: 'backup', name, ...PIN })
    await restoreBackup(cluster, new Map(old))
    await cluster.connect()
    await runPlan()
    await runPlan()
    expect(backups()).toContain(name)
    expect([backups().length, await findings()]).toEqual([2, ['ScheduleRetentionHeld']])
    await runPlan({ releaseHeld: true })
    expect([backups().length, await findings()]).toEqual([1, []])
  })

  it('expires the scheduled backups of a deleted VM or volume only on request', async () => {
    await cluster.backUp('manual')
    await cluster.call('CreateSchedule', { name: 'plan', spec: PLAN })
    await runPlan()
    await cluster.run('DeleteVolume', { name: 'data' })

    const spec = { ...PLAN, cron: '@daily' }
    await cluster.call('UpdateSchedule', { name: 'plan', spec })
    await jump(DAY_MS)
    await cluster.call('UpdateSchedule', { name: 'plan', spec: { ...spec, keepDeletedDays: 1 } })

    // A jump of the clock does not count.
    await jump(7 * DAY_MS)
    expect(backups()).toHaveLength(2)
    await jump(DAY_MS)
    expect(backups()).toEqual(['manual'])
  })

  it('treats a pinned snapshot as a manual one', async () => {
    const spec = { ...PLAN, action: 'SCHEDULE_ACTION_SNAPSHOT', target: '' }
    await cluster.call('CreateSchedule', { name: 'plan', spec })
    await runPlan()

    const [name] = cluster.state.snapshots.sortedIds()
    await cluster.call('UpdateLabels', { kind: 'snapshot', name, ...PIN })
    await expect(cluster.call('DeleteVolume', { name: 'data' })).rejects.toThrow('has 1 snapshot')
  })
})

it("a tenant's quota counts every full and incremental layer that its backups depend on", async () => {
  await cluster.call('CreateTenant', { name: 'shop', spec: { quota: { backupBytes: 2_500 } } })
  await cluster.call('CreateVolume', { name: 'db', spec: { sizeBytes: MIB } }, 'shop')

  const backUp = (name: string): Promise<object> =>
    cluster.run('CreateBackup', { name, volume: 'db' }, 'shop')

  await backUp('a')
  await backUp('b')
  await cluster.run('DeleteBackup', { name: 'a' }, 'shop')
  await backUp('c')
  expect(cluster.status('shop/c')).toMatchObject({
    phase: 'Failed',
    message: expect.stringContaining('quota'),
  })
  await cluster.call('CreateSchedule', { name: 'plan', spec: PLAN })
  await runPlan()
  expect(cluster.state.tenancy.load('shop', 'backupBytes')).toBe(3 * 1024)
  await expect(backUp('d')).rejects.toMatchObject({ reason: 'over-quota' })
})
