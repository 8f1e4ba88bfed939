/** Every node with a pool checks a backup target, and all its data is read within 30 days. */
import type { BackupTarget } from '@keelson/shared/model'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type BackupCluster, SECRETS, startBackupCluster } from './backup-cluster.ts'

const MINUTE_MS = 60_000
const DAY_MS = 86_400_000
const NAS = { name: 'nas' }

let cluster: BackupCluster

beforeEach(async () => {
  cluster = await startBackupCluster()
  await cluster.call('CreateVolume', { name: 'data', spec: { sizeBytes: 2 ** 20, nodes: ['n2'] } })
})

afterEach(async () => {
  await using ended = cluster
  expect(ended.problems).toEqual([])
})

const target = (name = 'nas'): BackupTarget['status'] =>
  cluster.state.table('dataBackupTarget').get(name)!.status

const uidOf = (backup: string): string => cluster.state.table('dataBackup').get(backup)!.meta.uid

async function findings(): Promise<string[]> {
  return (await cluster.findings())
    .filter(({ reason }) => reason.startsWith('BackupTarget'))
    .map(({ effect, reason }) => `${reason}: ${effect}`)
}

async function jump(byMs: number, seconds = 6): Promise<void> {
  cluster.clock.set(byMs)
  await cluster.settle()
  await cluster.wait(seconds)
}

describe('a node that cannot open the target', () => {
  it.each(['n0', 'n2'])(
    'is named until %s itself succeeds, whatever other nodes scan',
    async (node) => {
      await cluster.backUp('a')
      cluster.store.mounts.set(node, 'Missing')

      for (let scan = 0; scan < 3; scan++) {
        await cluster.run('ScanBackupTarget', NAS)
        expect(target()).toMatchObject({ phase: 'Failed', message: `on ${node}: Unreachable` })
      }

      await cluster.failOver()
      await jump(DAY_MS)
      expect(await findings()).toEqual([expect.stringMatching(`^BackupTargetFailed: .*on ${node}`)])
      cluster.store.mounts.clear()
      await jump(5 * MINUTE_MS)
      expect([target().phase, await findings()]).toEqual(['Ready', []])
    },
  )

  it('keeps a new target from taking backups, and its location can be corrected', async () => {
    cluster.store.mounts.set('n3', 'Missing')
    await cluster.call('CreateBackupTarget', { name: 'oops', spec: { location: '/var/backups' } })
    await cluster.run('SetBackupTargetSecrets', { name: 'oops', ...SECRETS })
    expect(target('oops')).toMatchObject({ phase: 'Failed', message: 'on n3: Unreachable' })
    await expect(cluster.backUp('a', { target: 'oops' })).rejects.toThrow('is Failed')

    cluster.store.mounts.clear()
    await cluster.run('UpdateBackupTarget', { name: 'oops', spec: { location: '/mnt/share' } })
    expect(target('oops').phase).toBe('Ready')
  })

  it('does not keep a new cluster from restoring', async () => {
    await cluster.backUp('a')
    cluster.store.mounts.set('n3', 'Missing')

    await using fresh = await startBackupCluster(cluster.store, 2)
    expect(fresh.status('a')?.phase).toBe('Ready')
  })

  it('counts only while it has a pool, and is checked as soon as it gets one', async () => {
    const pools = [...cluster.state.nodeIndex.poolsOn('n3')].map(
      (id) => cluster.state.pools.get(id)!,
    )

    cluster.store.mounts.set('n3', 'Missing')
    await cluster.run('ScanBackupTarget', NAS)

    for (const { meta } of pools) {
      await cluster.run('DeleteStoragePool', { name: meta.name, node: 'n3' })
    }

    expect(target().phase).toBe('Ready')

    const spec = { node: 'n3', kind: 'STORAGE_POOL_KIND_FILE_THIN', path: '/pool' }
    await cluster.run('CreateStoragePool', { name: 'new', spec })
    expect(target()).toMatchObject({ phase: 'Failed', message: 'on n3: Unreachable' })
  })
})

it('a node with a copy of the directory fails its check, and stores no backup there', async () => {
  cluster.store.mounts.set('n2', 'Copy')
  await cluster.run('ScanBackupTarget', NAS)
  await cluster.backUp('a')
  expect([target().phase, cluster.status('a')?.phase]).toEqual(['Failed', 'Failed'])
  expect(cluster.store.manifests.size).toBe(0)
})

it("a directory on a node's own disk is a finding", async () => {
  cluster.store.mounts.set('n1', 'OwnDisk')
  await cluster.run('ScanBackupTarget', NAS)
  expect(await findings()).toEqual([expect.stringMatching(/^BackupTargetLocal: .*lost with n1/)])
  expect(await cluster.call('GetBackupTarget', NAS, 'root')).not.toHaveProperty(
    'backupTarget.status.localTo',
    'n1',
  )
})

describe('the full read', () => {
  const periods = (): { from: number; to: number }[] =>
    cluster.store.log.flatMap(({ task }) => (task.type === 'Scan' && task.readPeriod) || [])

  it('continues without gap or overlap across leaders and failed scans, and ends after 28 days', async () => {
    await cluster.backUp('a')
    const before = target().fullyReadAt
    for (let week = 0; week < 4; week++) {
      expect(target().fullyReadAt).toBe(before)
      cluster.store.faults.set('Scan', 'Other')
      await jump(7 * DAY_MS)
      cluster.store.log.pop()
      cluster.store.faults.clear()
      await cluster.failOver()
      await jump(5 * MINUTE_MS)
    }

    await cluster.run('ScanBackupTarget', NAS)
    expect(
      periods()
        .slice(1)
        .map(({ from }) => from),
    ).toEqual(
      periods()
        .slice(0, -1)
        .map(({ to }) => to),
    )
    expect(target().fullyReadAt).toBeGreaterThan(before! + 28 * DAY_MS)
  })

  it.each([0, 9, 27])(
    'catches up after a pause, and finds corruption that is due on day %d',
    async (day) => {
      await cluster.backUp('a')
      cluster.store.rot.set(uidOf('a'), day * DAY_MS)
      cluster.store.faults.set('Scan', 'Hang')
      await jump(90 * DAY_MS)
      expect(await findings()).toEqual([expect.stringMatching(/^BackupTargetReadOverdue/)])

      cluster.store.faults.clear()
      await cluster.wait(20)
      expect([cluster.status('a')?.damaged, await findings()]).toEqual([true, []])
    },
  )

  it('makes a running backup start over if it finds corruption in its base', async () => {
    await cluster.backUp('a')
    cluster.store.faults.set('Commit', 'Hang')
    await cluster.backUp('b')
    cluster.store.rot.set(uidOf('a'), 0)
    await cluster.run('ScanBackupTarget', { ...NAS, readData: true })
    cluster.store.faults.clear()
    await cluster.wait(3)
    expect(cluster.status('b')).toMatchObject({ phase: 'Ready', disks: [{ layers: 1 }] })
    expect(cluster.store.log.findLast(({ task }) => task.type === 'Upload')?.task).toMatchObject({
      readData: true,
    })
  })

  it('decides which backup retention keeps besides the newest', async () => {
    const names = (): readonly string[] =>
      [...cluster.state.table('dataBackup').values()]
        .sort((a, b) => a.meta.createdAt - b.meta.createdAt)
        .map(({ meta }) => meta.name)

    async function runPlan(): Promise<void> {
      await cluster.run('RunSchedule', { name: 'plan' })
      await cluster.wait(3)
    }

    const spec = { cron: '@yearly', target: 'nas', keepLast: 2 }
    await cluster.call('CreateSchedule', { name: 'plan', spec })
    await runPlan()
    await runPlan()

    // The newer backups have a layer that was read longer ago.
    const [verified] = names()
    await cluster.run('VerifyBackup', { name: verified })
    await runPlan()
    expect([names().length, names()[0]]).toEqual([3, verified])

    await cluster.run('ScanBackupTarget', { ...NAS, readData: true })
    await runPlan()
    expect(names()).toHaveLength(2)
    expect(names()).not.toContain(verified)
  })
})
