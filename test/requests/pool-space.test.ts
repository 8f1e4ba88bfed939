/** Snapshots and backups in a pool whose capacity is promised to volumes. */
import { afterEach, describe, expect, it } from 'vitest'
import { type BackupCluster, startBackupCluster } from './backup-cluster.ts'

const GIB = 2 ** 30
const HOURLY = { action: 'SCHEDULE_ACTION_SNAPSHOT', cron: '@hourly', keepLast: 24 }

let cluster: BackupCluster

afterEach(async () => {
  await cluster[Symbol.asyncDispose]()
  expect(cluster.problems).toEqual([])
})

/** The pool n0/own has 100 GiB, and a quarter of each volume holds data. */
async function start(kind: string, volumeGib: Record<string, number>, spec = {}): Promise<void> {
  cluster = await startBackupCluster()
  await setFree(100)

  const pool = { node: 'n0', kind: `STORAGE_POOL_KIND_${kind}`, path: '/own', ...spec }
  await cluster.run('CreateStoragePool', { name: 'own', spec: pool })
  for (const [name, gib] of Object.entries(volumeGib)) await createVolume(name, gib)
}

function createVolume(name: string, gib: number): Promise<object> {
  return cluster.run('CreateVolume', {
    name,
    spec: { sizeBytes: gib * GIB, pool: 'own', replicas: 1 },
  })
}

async function setFree(gib: number): Promise<void> {
  const space = { totalBytes: 100 * GIB, freeBytes: gib * GIB }
  cluster.agents[0]!.setPools({ space, dataShare: 0.25 })
  await cluster.wait(5)
}

/** The volumes of the snapshots, oldest first, with a star for a backup's. */
function held(): string[] {
  return [...cluster.state.snapshots.values()]
    .sort((a, b) => a.meta.createdAt - b.meta.createdAt)
    .map(({ meta, spec }) => `${spec.volume}${meta.name.startsWith('backup-') ? '*' : ''}`)
}

async function takeScheduled(count: number): Promise<void> {
  await cluster.call('CreateSchedule', { name: 'plan', spec: HOURLY })
  for (let run = 0; run < count; run++) await cluster.run('RunSchedule', { name: 'plan' })
}

describe('a thin pool with default settings', () => {
  it('promises its size less the reserve once, to volumes and the data of manual snapshots', async () => {
    await start('FILE_THIN', { data: 60, small: 10 })
    await cluster.run('CreateSnapshot', { name: 'first', volume: 'data' })

    await expect(cluster.run('CreateSnapshot', { name: 'second', volume: 'data' })).rejects.toThrow(
      'a snapshot of volume "data" keeps 15 GiB of data, 10 GiB can be provisioned',
    )
    await expect(createVolume('last', 11)).rejects.toThrow('cannot be placed')
    await createVolume('last', 10)

    await setFree(1)
    expect(held()).toEqual(['data'])
  })

  it('keeps incremental backups and scheduled snapshots although all of it is promised', async () => {
    await start('FILE_THIN', { data: 95 })
    await setFree(70)
    await takeScheduled(3)

    expect([await cluster.backUp('a'), await cluster.backUp('b')]).toEqual([1, 2])
    expect(held()).toEqual(['data', 'data', 'data', 'data*'])

    const [name] = cluster.state.snapshots.sortedIds().filter((id) => !id.startsWith('backup-'))
    const pin = { kind: 'snapshot', name, removeLabels: ['keelson.io/schedule'] }
    await expect(cluster.call('UpdateLabels', pin)).rejects.toThrow('insufficient capacity')
  })

  it('gives up the base, and then the oldest snapshots of the largest volume, until the rest fit', async () => {
    await start('FILE_THIN', { data: 60, small: 12 })
    await takeScheduled(2)
    await cluster.backUp('a', { volume: 'small' })

    const newest = [...cluster.state.snapshots.values()].findLast(
      ({ spec }) => spec.volume === 'data',
    )!

    await setFree(14)
    expect(held()).toHaveLength(5)

    await setFree(12)
    await cluster.wait(10)
    expect(held().sort()).toEqual(['data', 'small', 'small'])
    expect(cluster.state.snapshots.has(newest.meta.name)).toBe(true)
  })

  it('refuses a scheduled snapshot that it would have to delete at once', async () => {
    await start('FILE_THIN', { data: 95 })
    await setFree(10)
    await takeScheduled(1)

    expect(held()).toEqual([])
    expect(JSON.stringify(cluster.state.table('schedule').get('plan'))).toContain(
      'insufficient capacity',
    )
  })

  it('stops a running backup only when half of the reserve is used', async () => {
    await start('FILE_THIN', { data: 95 })
    cluster.store.faults.set('Upload', 'Hang')
    await cluster.backUp('a')

    await setFree(3)
    expect(cluster.status('a')?.phase).toBe('Running')

    await setFree(2)
    expect([cluster.status('a')?.phase, held()]).toEqual(['Failed', []])
  })
})

it('an overcommitted pool keeps scheduled snapshots until it reaches its reserve', async () => {
  await start('FILE_THIN', { data: 150 }, { overcommitPercent: 200 })
  await takeScheduled(2)

  await setFree(6)
  expect(held()).toHaveLength(2)

  await setFree(4)
  await cluster.wait(10)
  expect(held()).toEqual([])
})

it('a request without a ratio matches a pool that has one', async () => {
  await start('FILE_THIN', {}, { overcommitPercent: 200 })
  const spec = { node: 'n0', kind: 'STORAGE_POOL_KIND_FILE_THIN', path: '/own' }
  await cluster.call('CreateStoragePool', { name: 'own', spec })
  expect(cluster.state.pools.get('n0/own')?.spec.overcommitPercent).toBe(200)

  await cluster.call('SetStoragePoolOvercommit', { name: 'own', overcommitPercent: 100 })
  await expect(createVolume('data', 96)).rejects.toThrow('cannot be placed')
})

describe('the base of incremental backups in a thick pool', () => {
  it('is deleted when a volume needs its space', async () => {
    await start('FILE', { data: 10 })
    await cluster.backUp('a')
    expect(held()).toEqual(['data*'])

    await createVolume('big', 90)
    expect(held()).toEqual([])
  })

  it('is deleted if the pool has no space for another snapshot', async () => {
    await start('FILE', { data: 40 })
    expect([await cluster.backUp('a'), await cluster.backUp('b')]).toEqual([1, 1])
  })
})

it('a backup reads another replica if the preferred pool is at its reserve', async () => {
  cluster = await startBackupCluster()
  await cluster.run('CreateVolume', { name: 'data', spec: { sizeBytes: GIB, replicas: 2 } })

  const [full, other] = cluster.state.volumes.get('data')!.status.replicas
  const agent = cluster.agents.find(({ node }) => node === full!.node)!
  agent.setPools({ space: { totalBytes: 100 * GIB, freeBytes: 4 * GIB } })
  await cluster.wait(1)

  expect(await cluster.backUp('a')).toBe(1)
  expect(cluster.status('a')!.disks[0]!.node).toBe(other!.node)
})
