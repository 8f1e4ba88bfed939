/** Backups and restores of managed apps. The test reports in place of the Kubernetes layer. */
import { inspect } from 'node:util'
import { type AppRestore, ReportAppRequest, ReportAppRestoresRequest } from '@keelson/shared/api'
import type { CallContext } from '@keelson/shared/grpc'
import type { Replica } from '@keelson/shared/model'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { layerHandlers } from '../../coordinator/src/api/apps/index.ts'
import { forecastLoss } from '../../coordinator/src/kinds/index.ts'
import { type BackupCluster, startBackupCluster } from './backup-cluster.ts'

const DB = 'tenant-shop/Postgres/db'
const QUEUE = 'tenant-shop/Kafka/queue'
const DEFINITION = '{"spec":{},"passwords":{"ann":"open-sesame"}}'

let cluster: BackupCluster

const uidOf = (volume: string) => cluster.state.volumes.get(`shop/${volume}`)!.meta.uid
const asLayer = (method: string) =>
  ({
    identity: { kind: 'user', user: 'layer', role: 'kubernetes' },
    method: `/keelson.layer.v1.LayerService/${method}`,
  }) as unknown as CallContext

async function report(app: string, fields: Partial<ReportAppRequest>, site = cluster) {
  const createdAtSeconds = Math.floor(site.clock.now() / 1_000)
  const request = ReportAppRequest.fromPartial({ app, createdAtSeconds, ...fields })
  await layerHandlers(site.term).reportApp!(request, asLayer('ReportApp'))
  await site.settle()
}

function reportDatabase(primary: string) {
  return report(DB, {
    uid: 'db-uid',
    definition: DEFINITION,
    volumeUids: ['one', 'two'].map(uidOf),
    savesData: true,
    dataVolumeUid: primary && uidOf(primary),
  })
}

async function answer(results: object[] = [], site = cluster): Promise<AppRestore[]> {
  const request = ReportAppRestoresRequest.fromPartial({ results })
  const handlers = layerHandlers(site.term)
  const { restores } = await handlers.reportAppRestores!(request, asLayer('ReportAppRestores'))
  await site.wait(3)
  return restores
}

const sourcesOfBackups = () =>
  [...cluster.state.table('dataBackup').values()].map(({ spec }) => spec.app ?? spec.volume).sort()

beforeEach(async () => {
  cluster = await startBackupCluster()

  for (const name of ['shop', 'bank']) {
    await cluster.call('CreateTenant', { name, spec: { quota: {} } })
  }

  for (const name of ['one', 'two', 'log']) {
    await cluster.call('CreateVolume', { name, spec: { sizeBytes: 2 ** 20 } }, 'shop')
  }

  await reportDatabase('one')
  await report(QUEUE, { uid: 'queue-uid', definition: DEFINITION, volumeUids: [uidOf('log')] })
})

afterEach(async () => {
  await using ended = cluster
  expect(ended.problems).toEqual([])
})

it("the failure forecast names an app only for the node of its primary's only replica", async () => {
  await cluster.call('CreateVolume', {
    name: 'lone',
    spec: { sizeBytes: 2 ** 20, replicas: 1 },
    tenant: 'shop',
  })

  const uid = uidOf('lone')
  await report(DB, {
    uid: 'db-uid',
    definition: DEFINITION,
    volumeUids: [uid],
    savesData: true,
    dataVolumeUid: uid,
  })

  const { state } = cluster
  const appsLostWith = (node: string) =>
    forecastLoss(state, { nodes: [node], keepsControlPlane: true }, new Set()).apps

  const [{ node: home }] = state.volumes.get('shop/lone')!.status.replicas as [Replica]
  expect(appsLostWith(home)).toMatchObject([{ subject: `app/${DB}`, reason: 'AppVolume' }])

  const others = [...state.nodes.sortedIds()].filter((node) => node !== home)
  expect(others.map(appsLostWith)).toEqual(others.map(() => []))
})

describe('a backup of an app', () => {
  it("saves the primary's volume, and its passwords only in the target", async () => {
    const answers = [await cluster.run('CreateBackup', { name: 'a', app: DB }, 'shop')]
    expect(cluster.status('shop/a')).toMatchObject({
      phase: 'Ready',
      disks: [{ volume: 'shop/one' }],
    })
    expect(inspect([...cluster.store.manifests.values()], { depth: 9 })).toContain('open-sesame')

    for (const method of ['ListBackups', 'ListEvents', 'ListOperations', 'ListBackupCoverage']) {
      answers.push(await cluster.call(method, {}))
    }

    expect(inspect(answers, { depth: 20 })).not.toContain('open-sesame')
  })

  it('is refused if its name is in use, unless the request repeats an idempotency key', async () => {
    const create = (options = {}) =>
      cluster.call('CreateBackup', { name: 'a', app: DB }, 'shop', options)

    const first = (await create({ idempotencyKey: 'key' })) as { operation: string }
    await cluster.settle()
    expect(await create({ idempotencyKey: 'key' })).toMatchObject({ operation: first.operation })
    await expect(create()).rejects.toMatchObject({ code: 'ALREADY_EXISTS' })
    expect(sourcesOfBackups()).toEqual([DB])
  })

  it('says so if it has only the spec', async () => {
    await cluster.run('CreateBackup', { name: 'q', app: QUEUE })
    expect(cluster.status('shop/q')).toMatchObject({ phase: 'Ready', disks: [], lacksData: true })

    await cluster.run('VerifyBackup', { name: 'shop/q' })
    expect(cluster.status('shop/q')?.verifiedAt).toBeDefined()

    await cluster.run('DeleteBackup', { name: 'shop/q' })
    expect(cluster.store.manifests.size).toBe(0)
  })

  it('fails if the app fails over meanwhile, and the next one saves the new primary', async () => {
    await cluster.submit('CreateBackup', { name: 'a', app: DB })
    await reportDatabase('two')
    await cluster.wait(3)
    expect(cluster.status('shop/a')).toMatchObject({
      phase: 'Failed',
      message: expect.stringContaining('failed over'),
    })

    await reportDatabase('')
    await cluster.run('CreateBackup', { name: 'b', app: DB })
    expect(cluster.status('shop/b')).toMatchObject({
      phase: 'Ready',
      disks: [{ volume: 'shop/two' }],
    })
  })

  it('is refused to another tenant, as for an app that does not exist', async () => {
    const create = (app: string) => cluster.call('CreateBackup', { name: 'a', app }, 'bank')
    await expect(create(DB)).rejects.toMatchObject({ code: 'NOT_FOUND' })
    await expect(create('tenant-bank/Postgres/db')).rejects.toMatchObject({ code: 'NOT_FOUND' })
    await expect(create('db')).rejects.toThrow('is not an app such as')
    expect(await cluster.call('ListBackupCoverage', {}, 'bank')).toMatchObject({ sources: [] })
  })

  it('outlives the app, and shows that it was deleted', async () => {
    await cluster.run('CreateBackup', { name: 'a', app: DB })
    await cluster.run('CreateBackup', { name: 'q', app: QUEUE })
    expect(cluster.status('shop/q')?.sourceDeletedAt).toBeUndefined()

    await report(QUEUE, { uid: '' })
    await cluster.wait(3)
    expect(cluster.status('shop/a')?.sourceDeletedAt).toBeUndefined()
    expect(cluster.status('shop/q')?.sourceDeletedAt).toBeDefined()
  })
})

describe('a schedule', () => {
  async function run(action: string, more = {}): Promise<void> {
    const name = action.toLowerCase().replace('_', '-')
    const spec = { action: `SCHEDULE_ACTION_${action}`, cron: '0 2 * * *', ...more }
    await cluster.call('CreateSchedule', { name, spec }, 'shop')
    await cluster.call('RunSchedule', { name }, 'shop')
    await cluster.wait(15)
  }

  it("saves a database once, and the volumes that an app's backup lacks", async () => {
    await run('BACKUP', { target: 'nas', keepLast: 1 })
    expect(sourcesOfBackups()).toEqual(['shop/log', QUEUE, DB])

    await run('RESTORE_TEST')
    expect(await cluster.call('ListBackupCoverage', {}, 'shop')).toMatchObject({
      sources: [
        { subject: `app/${QUEUE}`, backupCount: 1, specOnly: true },
        { subject: `app/${DB}`, backupCount: 1, lastRestoreAt: expect.any(Date) },
        { subject: 'volume/log', backupCount: 1 },
      ],
      summary: { missing: 0, untested: 0 },
    })
  })

  it('keeps one series of backups across a failover', async () => {
    await run('BACKUP', { target: 'nas', keepLast: 1 })
    await reportDatabase('two')
    await cluster.call('RunSchedule', { name: 'backup' }, 'shop')
    await cluster.wait(30)

    const backups = [...cluster.state.table('dataBackup').values()]
    expect(backups.filter(({ spec }) => spec.app === DB)).toMatchObject([
      { status: { phase: 'Ready', disks: [{ volume: 'shop/two' }] } },
    ])
  })

  it("snapshots an app's volumes", async () => {
    await run('SNAPSHOT', { keepLast: 1 })
    expect(cluster.state.snapshots.size).toBe(3)
  })
})

describe('a restore of an app', () => {
  const restoredVolumes = (site = cluster) =>
    [...site.state.volumes.values()].filter(({ meta }) => meta.name.includes('pvc-'))

  async function begin(): Promise<AppRestore> {
    await cluster.run('CreateBackup', { name: 'a', app: DB })
    await cluster.run('RestoreBackup', { backup: 'a', name: 'copy' }, 'shop')
    await cluster.wait(3)
    return (await answer())[0]!
  }

  it('never overwrites one', async () => {
    await begin()
    await expect(cluster.call('RestoreBackup', { backup: 'shop/a' })).rejects.toMatchObject({
      code: 'ALREADY_EXISTS',
    })
    await expect(cluster.call('RestoreBackup', { backup: 'shop/a', name: 'copy' })).rejects.toThrow(
      'already being restored',
    )
  })

  it('hands the written volume to the layer, also under a new leader', async () => {
    const restore = await begin()
    const { operation } = restore
    expect(restore).toMatchObject({
      app: 'tenant-shop/Postgres/copy',
      definition: DEFINITION,
      volumeUid: restoredVolumes()[0]!.meta.uid,
      isForTenant: true,
    })

    await cluster.failOver()
    expect(await answer([{ operation, isWaiting: true, message: 'no quota' }])).toEqual([restore])
    expect(cluster.state.operations.get(operation)?.message).toContain('no quota')

    expect(await answer([{ operation, claim: 'postgres-copy-1', claimUid: 'c' }])).toEqual([])
    expect(cluster.state.operations.get(operation)?.phase).toBe('Succeeded')

    const [{ meta, status }] = restoredVolumes() as [ReturnType<typeof restoredVolumes>[0]]
    expect(meta).toMatchObject({
      tenant: 'shop',
      kubernetes: { name: 'postgres-copy-1', uid: 'c' },
    })
    expect(status.conditions.map(({ type }) => type)).not.toContain('Restoring')
  })

  it('deletes the volume if the layer refuses the app', async () => {
    const { operation } = await begin()
    await answer([{ operation, message: 'version: unsupported' }])
    await cluster.wait(3)

    expect(cluster.state.operations.get(operation)).toMatchObject({
      phase: 'Failed',
      message: 'the app was not created: version: unsupported',
    })
    expect(restoredVolumes()).toEqual([])
  })

  it('keeps the volume if it is cancelled once the layer may have begun', async () => {
    const { operation } = await begin()
    await cluster.run('CancelOperation', { name: operation })

    expect(await answer()).toEqual([])
    expect(restoredVolumes()).toHaveLength(1)
    await cluster.run('DeleteVolume', { name: restoredVolumes()[0]!.meta.name }, 'shop')
    expect(restoredVolumes()).toEqual([])
  })

  it('works on a new cluster, once the backup has an owner there', async () => {
    await cluster.run('CreateBackup', { name: 'a', app: DB })
    await cluster.run('CreateBackup', { name: 'q', app: QUEUE })

    await using site = await startBackupCluster(cluster.store, 2)
    await site.call('CreateTenant', { name: 'store', spec: { quota: {} } })
    await expect(site.call('RestoreBackup', { backup: 'a' })).rejects.toThrow('has no tenant')

    for (const name of ['a', 'q']) await site.call('AssignBackup', { name, tenant: 'store' })
    await site.run('RestoreBackup', { backup: 'a' }, 'store')
    expect(await site.run('RestoreBackup', { backup: 'q' }, 'store')).toMatchObject({
      app: 'tenant-store/Kafka/queue',
      notes: expect.arrayContaining([expect.stringContaining('starts empty')]),
    })

    await site.wait(3)
    const restores = (await answer([], site)).toSorted((a, b) => a.app.localeCompare(b.app))
    expect(restores).toMatchObject([
      { app: 'tenant-store/Kafka/queue', definition: DEFINITION, volumeUid: '' },
      { app: 'tenant-store/Postgres/db', volumeUid: restoredVolumes(site)[0]!.meta.uid },
    ])
  })
})
