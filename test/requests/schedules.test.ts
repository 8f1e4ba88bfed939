/** Schedules on a whole coordinator, whose clock jumps from one due time to the next. */
import { tenantRequest } from '@keelson/coordinator/testing'
import type { GetScheduleResponse, ListBackupCoverageResponse } from '@keelson/shared/api'
import type { ScheduleStatus } from '@keelson/shared/model'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type BackupCluster, SECRETS, startBackupCluster } from './backup-cluster.ts'
import { vm } from './examples.ts'

const HOUR_MS = 3_600_000
const BACKUP = { cron: '@hourly', target: 'nas', keepLast: 2 }
const SNAPSHOT = { action: 'SCHEDULE_ACTION_SNAPSHOT', cron: '@hourly', keepLast: 2 }
const RESTORE_TEST = { action: 'SCHEDULE_ACTION_RESTORE_TEST', cron: '@monthly' }
const VOLUME = { sizeBytes: 2 ** 20, replicas: 2 }
const WEB = vm('web', {
  disks: ['root', 'logs'].map((name) => ({ name, newVolume: { spec: VOLUME } })),
})

let cluster: BackupCluster

beforeEach(async () => {
  cluster = await startBackupCluster()
  await cluster.call('CreateVolume', { name: 'data', spec: VOLUME })
})

afterEach(async () => {
  await cluster[Symbol.asyncDispose]()
  expect(cluster.problems).toEqual([])
})

const statusOf = (name = 'plan'): ScheduleStatus =>
  cluster.state.table('schedule').get(name)!.status

const ids = (kind: 'dataBackup' | 'snapshot' | 'vmSnapshot' | 'volume'): readonly string[] =>
  cluster.state.table(kind).sortedIds()

/** Such as "data@0100" for the run at 01:00. */
const points = (kind: Parameters<typeof ids>[0] = 'dataBackup'): string[] =>
  ids(kind).map((id) => id.replace(/-\d{8}-(\d{4})-\w+$/, '@$1'))

const create = (spec: object, name = 'plan', tenant?: string): Promise<object> =>
  cluster.call('CreateSchedule', { name, spec }, tenant)

const coverage = (request = {}, tenant?: string): Promise<ListBackupCoverageResponse> =>
  cluster.call('ListBackupCoverage', request, tenant) as Promise<ListBackupCoverageResponse>

const findings = async (): Promise<string[]> =>
  (await cluster.findings())
    .map(({ reason }) => reason)
    .filter((one) => /^(Backup|Schedule)/.test(one))

async function jumpTo(time: number): Promise<void> {
  cluster.clock.set(time - cluster.clock.now())
  await cluster.settle()
  await cluster.wait(2)
}

async function finishRun(name = 'plan'): Promise<void> {
  for (let second = 0; second < 60 && statusOf(name).currentRun; second++) {
    const tasks = cluster.state.table('schedule').get(name)!.progress!.tasks
    const retryAt = Math.min(...tasks.map(({ since }) => since))
    await (tasks.length > 0 && retryAt > cluster.clock.now() ? jumpTo(retryAt) : cluster.wait(1))
  }

  expect(statusOf(name).currentRun).toBeUndefined()
  await cluster.wait(2)
}

async function nextRuns(count = 1): Promise<void> {
  for (let run = 0; run < count; run++) await jumpTo(statusOf().nextRunAt!).then(() => finishRun())
}

async function runNow(name = 'plan'): Promise<ScheduleStatus['lastRun']> {
  await cluster.call('RunSchedule', { name })
  await finishRun(name)
  return statusOf(name).lastRun
}

async function drainNodeOf(volume: string): Promise<void> {
  const { attachments, replicas } = cluster.state.volumes.get(volume)!.status
  const { node } = attachments?.[0] ?? replicas[0]!
  const drain = (await cluster.call('DrainNode', { name: node })) as { steps: unknown[] }
  expect(drain).toMatchObject({ blockers: [] })
  await cluster.wait(30)
  expect([...cluster.state.nodeIndex.volumesOn(node)]).toEqual([])

  // A node with nothing but a restore test's volume has no moves, and so no operation.
  const drains = [...cluster.state.operations.values()].filter(({ kind }) => kind === 'NodeDrain')
  expect(drains.map(({ phase }) => phase)).toEqual(drain.steps.length > 0 ? ['Succeeded'] : [])
}

describe('a backup schedule', () => {
  it('backs up each VM as a whole, and expires only the backups that it created', async () => {
    await cluster.run('CreateVirtualMachine', WEB)
    await cluster.backUp('manual')
    await create(BACKUP)
    await nextRuns()

    const pinned = {
      kind: 'backup',
      name: ids('dataBackup')[0],
      removeLabels: ['keelson.io/schedule'],
    }

    await cluster.call('UpdateLabels', pinned)
    await nextRuns(2)

    const kept = ['data@0100', 'data@0200', 'data@0300', 'manual', 'web@0200', 'web@0300']
    expect(points()).toEqual(kept)
    expect(cluster.store.manifests.size).toBe(kept.length)

    const shorter = { name: 'plan', spec: { ...BACKUP, keepLast: 1 }, dryRun: true }
    expect(await cluster.call('UpdateSchedule', shorter)).toMatchObject({
      schedule: { status: { sourceCount: 2, expiredCount: 2 } },
    })
    await cluster.run('DeleteSchedule', { name: 'plan' })
    expect(points()).toEqual(kept)
  })

  it('runs only once after missing several due times, although the leader keeps changing', async () => {
    await cluster.run('CreateVirtualMachine', WEB)
    await create({ ...BACKUP, keepLast: 99 })
    cluster.clock.set(5 * HOUR_MS)

    for (let change = 0; change < 8; change++) {
      await cluster.restart(await cluster.records())
      await cluster.connect(change % 2 === 0 ? [] : cluster.agents)
    }

    await finishRun()
    await jumpTo(statusOf().lastRun!.startedAt - 60_000)
    await jumpTo(statusOf().nextRunAt! - 60_000)
    expect(statusOf().lastRun).toMatchObject({ sequence: 1, succeeded: 2, failed: 0 })
    expect(points()).toEqual(['data@0500', 'web@0500'])
  })

  it('keeps the last good backup while the target is full, and reports it', async () => {
    await create({ ...BACKUP, keepLast: 1 })
    await nextRuns()
    cluster.store.faults.set('Upload', 'Full')
    await nextRuns()
    expect(await findings()).toEqual(['BackupTargetUnwritable', 'ScheduleFailed'])
    await nextRuns()
    expect(await findings()).toEqual(['BackupTargetUnwritable', 'ScheduleFailed', 'BackupOverdue'])
    expect(ids('dataBackup').map((id) => cluster.status(id)?.phase)).toEqual(['Ready', 'Failed'])
    expect(statusOf().lastRun?.failures).toEqual([
      { subject: 'volume/data', message: expect.stringContaining('Full') },
    ])
    cluster.store.faults.clear()
    await nextRuns()
    expect([points(), await findings()]).toEqual([['data@0400'], []])
  })

  it('keeps a damaged backup and older ones, because newer ones may share the damage', async () => {
    await create(BACKUP)
    await nextRuns(2)

    const damaged = { name: ids('dataBackup')[1] }
    cluster.store.faults.set('Verify', 'Damaged')
    await cluster.run('VerifyBackup', damaged)
    await nextRuns(3)
    expect(points()).toEqual(['data@0100', 'data@0200', 'data@0400', 'data@0500'])
    expect(await findings()).toEqual(['BackupDamaged'])
    await cluster.run('DeleteBackup', damaged)
    await nextRuns()
    expect(points()).toEqual(['data@0500', 'data@0600'])
  })

  it('does not expire a pinned backup after the backup target is deleted and added again', async () => {
    await create({ ...BACKUP, keepLast: 1 })
    await nextRuns()

    const backup = { kind: 'backup', name: ids('dataBackup')[0] }
    await cluster.call('UpdateLabels', { ...backup, removeLabels: ['keelson.io/schedule'] })
    await cluster.run('DeleteBackupTarget', { name: 'nas' })
    await cluster.call('CreateBackupTarget', { name: 'nas', spec: { location: '/mnt/moved' } })
    await cluster.run('SetBackupTargetSecrets', { name: 'nas', ...SECRETS })
    await nextRuns()
    expect(points()).toEqual(['data@0100', 'data@0200'])
    await cluster.call('UpdateLabels', { ...backup, setLabels: { 'keelson.io/schedule': 'plan' } })
    await nextRuns()
    expect(points()).toEqual(['data@0300'])
  })

  it('retries at once on request, instead of waiting for the delay', async () => {
    await create(BACKUP)
    cluster.store.faults.set('Upload', 'Other')
    await cluster.run('RunSchedule', { name: 'plan' })
    await cluster.wait(15)
    expect(statusOf().currentRun).toMatchObject({ sequence: 1 })

    cluster.store.faults.clear()
    await cluster.run('RunSchedule', { name: 'plan' })
    await cluster.wait(3)
    expect(statusOf().lastRun).toMatchObject({ sequence: 1, succeeded: 1, failed: 0 })
  })

  it('neither repeats a cancelled backup nor waits forever for a stuck one', async () => {
    await create(BACKUP)
    cluster.store.faults.set('Upload', 'Hang')
    await cluster.run('RunSchedule', { name: 'plan' })
    await expect(runNow()).rejects.toThrow('already running')
    await cluster.run('DeleteBackup', { name: ids('dataBackup')[0] })
    expect(statusOf().lastRun?.failures[0]?.message).toContain('cancelled')
    await cluster.run('RunSchedule', { name: 'plan' })
    await jumpTo(cluster.clock.now() + HOUR_MS)
    expect(statusOf().lastRun?.failures[0]?.message).toContain('still in progress')

    const { schedule } = (await cluster.call('GetSchedule', {
      name: 'plan',
    })) as GetScheduleResponse

    expect(schedule?.status?.currentRun?.failures).toMatchObject([{ retryAt: expect.any(Date) }])
  })

  it('does not run while suspended, and is then reported as overdue', async () => {
    await create({ ...BACKUP, suspended: true })
    await jumpTo(cluster.clock.now() + 3 * HOUR_MS)
    expect([points(), await findings()]).toEqual([[], ['BackupOverdue']])
    await cluster.run('UpdateSchedule', { name: 'plan', spec: BACKUP })
    await nextRuns()
    expect(points()).toEqual(['data@0400'])
  })

  it("accepts an update although a run has happened since the client's read, but not if another update has", async () => {
    await create(BACKUP)
    const expectedResourceVersion = cluster.state.table('schedule').get('plan')!
      .meta.resourceVersion

    const update = (keepLast: number): Promise<object> =>
      cluster.call('UpdateSchedule', {
        name: 'plan',
        spec: { ...BACKUP, keepLast },
        expectedResourceVersion,
      })

    await runNow()
    await update(3)
    await expect(update(4)).rejects.toThrow('has changed')
  })
})

describe.each(['snapshot', 'upload'])('a scheduled backup with a slow %s', (step) => {
  function setSlow(isSlow: boolean): void {
    if (step === 'snapshot') {
      for (const agent of cluster.agents) agent.setPools({ isSlow })
    } else if (isSlow) {
      cluster.store.faults.set('Upload', 'Hang')
    } else {
      cluster.store.faults.clear()
    }
  }

  async function startBackup(spec: object = {}): Promise<string> {
    await create({ ...BACKUP, ...spec })
    setSlow(true)
    await cluster.run('RunSchedule', { name: 'plan' })
    await jumpTo(cluster.clock.now() + 60_000)
    return ids('dataBackup')[0]!
  }

  it('is cancelled for a drain, and taken again after the move', async () => {
    const name = await startBackup()
    const { node } = cluster.status(name)!.disks[0]!
    await drainNodeOf('data')

    const message = `cancelled for the drain of ${node}`
    expect(cluster.status(name)).toMatchObject({ phase: 'Failed', message })
    expect([cluster.state.nodeIndex.snapshotsOn(node).size, cluster.store.manifests.size]).toEqual([
      0, 0,
    ])
    setSlow(false)
    await finishRun()
    expect(statusOf().lastRun).toMatchObject({ succeeded: 1, failed: 0 })
    expect(cluster.store.manifests.size).toBe(1)
  })

  it('continues on a node that is only cordoned', async () => {
    const name = await startBackup()
    const { node } = cluster.status(name)!.disks[0]!
    await cluster.run('UpdateNode', { name: node, schedulable: false })
    expect(cluster.state.nodes.get(node)?.spec.schedulable).toBe(false)
    setSlow(false)
    await finishRun()
    expect(cluster.status(name)?.phase).toBe('Ready')
  })

  it('is cancelled when its volume is deleted', async () => {
    const name = await startBackup()
    await cluster.run('DeleteVolume', { name: 'data' })

    const message = 'cancelled because volume "data" was deleted'
    expect(cluster.status(name)).toMatchObject({ phase: 'Failed', message })
    expect([ids('volume'), statusOf().lastRun?.skipped]).toEqual([[], 1])
    setSlow(false)
    await cluster.wait(3)
    expect(cluster.store.manifests.size).toBe(0)
  })

  it('is cancelled when its VM is deleted', async () => {
    const disks = [{ name: 'root', newVolume: { spec: { ...VOLUME, replicas: 1 } } }]
    await cluster.run('CreateVirtualMachine', vm('web', { disks }))

    const name = await startBackup({ sources: 'SCHEDULE_SOURCES_VMS' })
    await cluster.run('DeleteVirtualMachine', { name: 'web' })
    await cluster.wait(11)
    expect(cluster.status(name)?.message).toMatch(/^cancelled because .* was deleted$/)
    expect([ids('volume'), ids('snapshot')]).toEqual([['data'], []])
  })
})

it.each([
  ['backup', BACKUP],
  ['snapshot', SNAPSHOT],
])(
  'a slow scheduled %s waits for a long node drain without using up its retries, and then succeeds',
  async (_, spec) => {
    await create(spec)
    for (const agent of cluster.agents) agent.setPools({ isSlow: true })
    await cluster.run('RunSchedule', { name: 'plan' })

    const { node } = cluster.state.volumes.get('data')!.status.replicas[0]!
    await cluster.run('DrainNode', { name: node })

    // No node reports meanwhile, so the move cannot finish.
    for (const minutes of [1, 2, 2, 11]) {
      cluster.clock.set(minutes * 60_000)
      await cluster.clock.advance(1_500)
    }

    expect(cluster.state.volumes.get('data')!.status.move?.fromNode).toBe(node)
    for (const agent of cluster.agents) agent.setPools({ isSlow: false })
    await cluster.settle()
    await finishRun()
    expect(statusOf().lastRun).toMatchObject({ sequence: 1, succeeded: 1, failed: 0 })
    expect([...cluster.state.nodeIndex.volumesOn(node)]).toEqual([])
  },
)

it('scheduled snapshots expire, and block neither a drain nor a deletion', async () => {
  await cluster.run('CreateVirtualMachine', WEB)
  await create(SNAPSHOT)
  await nextRuns(3)
  expect(points('vmSnapshot')).toEqual(['web@0200', 'web@0300'])
  expect(ids('snapshot')).toHaveLength(6)
  await drainNodeOf('web-root')
  await nextRuns()
  expect(statusOf().lastRun).toMatchObject({ succeeded: 2, failed: 0 })
  await cluster.run('DeleteVolume', { name: 'data' })
  await cluster.run('DeleteVirtualMachine', { name: 'web' })
  await cluster.wait(11)
  expect([...ids('volume'), ...ids('snapshot'), ...ids('vmSnapshot')]).toEqual([])
})

it.each([
  ['a drain', () => drainNodeOf('web-root')],
  ['a deletion', () => cluster.run('DeleteVirtualMachine', { name: 'web' })],
])('a scheduled snapshot that is being taken does not block %s', async (_, request) => {
  await cluster.run('CreateVirtualMachine', WEB)
  await create(SNAPSHOT)
  await cluster.submit('RunSchedule', { name: 'plan' })
  await cluster.clock.advance(1_500)
  expect([...cluster.state.table('vmSnapshot').values()]).toMatchObject([
    { status: { phase: 'Pending' } },
  ])
  await request()
  await finishRun()
  expect(statusOf().lastRun).toMatchObject({ failed: 0 })
})

it('a scheduled snapshot that never completes is deleted, so that it cannot pin its volume', async () => {
  await cluster.call('CreateVolume', {
    name: 'solo',
    labels: { solo: '' },
    spec: { ...VOLUME, replicas: 1 },
  })
  await create({ ...SNAPSHOT, selector: 'solo', suspended: true })
  await cluster.submit('RunSchedule', { name: 'plan' })
  await cluster.clock.advance(1_500)
  cluster.clock.set(HOUR_MS)
  await cluster.clock.advance(1_500)
  await finishRun()
  expect(points('snapshot')).toEqual(['solo@0100'])
})

describe('a restore test', () => {
  beforeEach(() => create(RESTORE_TEST, 'proof').then(() => undefined))

  it('restores every disk, cleans up, and protects the tested backup from retention', async () => {
    await cluster.run('CreateVirtualMachine', WEB)
    await create({ ...BACKUP, sources: 'SCHEDULE_SOURCES_VMS', keepLast: 1 })
    await nextRuns()
    expect((await coverage()).summary).toMatchObject({ sources: 2, missing: 1, untested: 1 })
    expect(await runNow('proof')).toMatchObject({ succeeded: 1, skipped: 1, failed: 0 })

    const restored = cluster.store.log.flatMap(({ task }) =>
      task.type === 'Restore' ? task.disk : [],
    )

    expect(restored).toEqual(['root', 'logs'])
    expect(ids('volume')).toEqual(['data', 'web-logs', 'web-root'])
    await nextRuns(2)
    expect(points()).toEqual(['web@0100', 'web@0300'])
    expect((await coverage()).summary).toMatchObject({
      untested: 0,
      lastRestoreAt: expect.any(Date),
    })
  })

  it('fails on a damaged backup instead of passing with an older one', async () => {
    await cluster.backUp('old')
    await cluster.backUp('new')
    cluster.store.manifests.delete(cluster.state.table('dataBackup').get('new')!.meta.uid)
    expect(await runNow('proof')).toMatchObject({ succeeded: 0, failed: 1 })
    expect(await findings()).toEqual(['BackupDamaged', 'ScheduleFailed'])
    expect(ids('volume')).toEqual(['data'])
  })

  it('yields to a node drain, and is cleaned up when its schedule is deleted', async () => {
    await cluster.backUp('manual')
    cluster.store.faults.set('Restore', 'Hang')
    await cluster.run('RunSchedule', { name: 'proof' })
    await drainNodeOf(ids('volume')[1]!)

    const { labels, name } = cluster.state.volumes.get(ids('volume')[1]!)!.meta
    await cluster.call('UpdateLabels', { kind: 'volume', name: 'data', setLabels: labels })

    const keep = { kind: 'volume', name, removeLabels: Object.keys(labels) }
    await expect(cluster.call('UpdateLabels', keep)).rejects.toThrow('belongs to a restore test')
    await cluster.run('DeleteSchedule', { name: 'proof' })
    expect(ids('volume')).toEqual(['data'])
  })
})

describe('with tenants', () => {
  beforeEach(async () => {
    for (const name of ['bank', 'shop', 'shop-eu']) {
      await cluster.call('CreateTenant', tenantRequest(name))
      await cluster.call('CreateVolume', { name: 'db', tenant: name, spec: VOLUME })
    }
  })

  it("a tenant's schedule and backup status reach only the tenant and its descendants", async () => {
    await create(BACKUP, 'plan', 'shop')
    await runNow('shop/plan')
    expect(points()).toEqual(['shop-eu/db@0000', 'shop/db@0000'])
    expect(await coverage({}, 'bank')).toMatchObject({
      sources: [{ subject: 'volume/db', tenant: 'bank', scheduled: false }],
      summary: { sources: 1, missing: 1 },
    })
    await expect(cluster.call('RunSchedule', { name: 'shop/plan' }, 'bank')).rejects.toThrow(
      'does not exist',
    )
    await expect(create({ ...BACKUP, sourceTenants: ['shop'] }, 'x', 'bank')).rejects.toThrow(
      'or a descendant',
    )

    const state = { ...BACKUP, action: 'SCHEDULE_ACTION_CLUSTER_BACKUP' }
    await expect(create(state, 'x', 'shop')).rejects.toThrow('cannot back up the cluster state')
    await expect(
      cluster.call('UpdateSchedule', { name: 'plan', spec: state }, 'shop'),
    ).rejects.toThrow('cannot change')
  })

  it("a full quota stops a tenant's schedule, but not the administrator's restore test", async () => {
    await cluster.call('UpdateTenant', {
      name: 'bank',
      expectedResourceVersion: cluster.state.table('tenant').get('bank')!.meta.resourceVersion,
      spec: { quota: { volumes: 1, snapshots: 0 } },
    })
    await create(SNAPSHOT, 'plan', 'bank')
    expect((await runNow('bank/plan'))?.failures[0]?.message).toContain('quota')
    await create({ ...BACKUP, sourceTenants: ['bank'] })
    await create(RESTORE_TEST, 'proof')
    expect([await runNow(), await runNow('proof')]).toMatchObject([
      { succeeded: 1 },
      { succeeded: 1 },
    ])
  })

  it('a schedule selects Kubernetes claims by namespace, and the remaining volumes are reported as lacking a backup', async () => {
    const kubernetes = { kind: 'PersistentVolumeClaim', namespace: 'prod', name: 'pg', uid: '1' }
    const labels = { 'csi.keelson.io/claim-namespace': 'prod' }
    await cluster.call('CreateVolume', { name: 'pvc-1', labels, kubernetes, spec: VOLUME })
    await cluster.call('UpdateLabels', {
      kind: 'volume',
      name: 'data',
      setLabels: { 'keelson.io/no-backup': 'true' },
    })
    await create({ ...BACKUP, cron: '0 2 2 * *', selector: 'csi.keelson.io/claim-namespace=prod' })
    expect(await findings()).toEqual([])
    await nextRuns()
    expect([points(), await findings()]).toEqual([['pvc-1@0200'], ['BackupOld', 'BackupMissing']])

    const first = await coverage({ atRisk: true, pageSize: 2 })
    const second = await coverage({ atRisk: true, pageToken: first.nextPageToken })
    const tenants = [...first.sources, ...second.sources].map(({ tenant }) => tenant)
    expect(tenants).toEqual(['bank', 'shop-eu', 'shop'])
  })
})
