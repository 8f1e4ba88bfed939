/**
 * Backups of apps with a real API server, layer, agent and restic. The test stands in for the
 * database's operator; `operators/app-backups.operator.ts` has the real one.
 */
import { randomBytes } from 'node:crypto'
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { examplesAt } from '../docs/example-sites.ts'
import { expectSuccess } from '../docs/run-example.ts'
import { poolDirectory } from '../e2e/cluster.ts'
import { until, untilSlowly } from '../programs/index.ts'
import { type Driver, startDriver } from './driver.ts'

const SPACE = 'tenant-shop'
const DB = `${SPACE}/Postgres/db`
const DATA = randomBytes(4_096)
const GROUP = 'postgresql.cnpg.io'

let driver: Driver

const kubectl = (line: string) => driver.kubernetes.kubectl(...line.split(' '), '-n', SPACE)
const read = async (object: string) => JSON.parse(await kubectl(`get ${object} -o json`))
const awaitObject = (object: string) =>
  untilSlowly(object, () => read(object).catch(() => undefined))

async function keelson(line: string): Promise<string> {
  const { code, stderr, stdout } = await driver.keelson.keelson(...line.split(' '))
  if (code !== 0) throw new Error(stderr)

  return stdout
}

async function openVolume(claim: string) {
  const { spec } = await read(`pvc/${claim}`)
  const volume = JSON.parse(
    await keelson(`volume show ${spec.volumeName.replace('--', '/')} -o json`),
  )

  return open(volume.volume.status.replicas[0].devicePath, 'r+')
}

beforeAll(async () => {
  driver = await startDriver()

  const schema = {
    openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
  }

  await driver.kubernetes.apply({
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `clusters.${GROUP}` },
    spec: {
      group: GROUP,
      scope: 'Namespaced',
      names: { kind: 'Cluster', plural: 'clusters' },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  })

  await keelson('tenant create shop')
  await awaitObject(`serviceaccount/${SPACE}`)

  const target = await poolDirectory(driver.keelson, 'target')
  const key = join(driver.keelson.directory, 'nas.key')
  await keelson(`backup-target create nas --location ${target} --save-key ${key}`)
})
afterAll(() => driver?.[Symbol.asyncDispose]())

it('backs up an app once it has a primary', async () => {
  const spec = '--set replicas=1 --set size=64Mi --set users.ann={}'
  await until('the kind', () =>
    keelson(`app create ${DB} ${spec} --no-wait`).catch(() => undefined),
  )
  await awaitObject(`clusters.${GROUP}/postgres-db`)
  await expect
    .poll(() => keelson(`backup create --app ${DB}`).catch(String))
    .toContain('has no primary server')

  const annotations = { 'volume.kubernetes.io/selected-node': driver.keelson.node }
  await driver.kubernetes.apply({
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'postgres-db-2', namespace: SPACE, annotations },
    spec: {
      accessModes: ['ReadWriteOnce'],
      storageClassName: 'local',
      resources: { requests: { storage: '64Mi' } },
    },
  })
  await kubectl('wait --for=jsonpath={.status.phase}=Bound pvc/postgres-db-2 --timeout=5m')

  await using device = await openVolume('postgres-db-2')
  await device.write(DATA, 0, DATA.length, 2 ** 20)
  await device.sync()

  const status = '{"status":{"currentPrimary":"postgres-db-2"}}'
  await kubectl(`patch clusters.${GROUP}/postgres-db --type=merge -p ${status}`)
  await expect.poll(() => keelson('backup status'), { interval: 500 }).toContain(`app/${DB}`)

  const config = join(driver.keelson.directory, 'config.yaml')
  const surroundings = { site: 'app-backups', config, localize: (line: string) => line } as const
  const examples = await examplesAt('app-backups')
  const { create, restore } = Object.groupBy(examples, (line) => line.split(' ')[1]!)

  await expectSuccess(surroundings, create!)
  await keelson(`backup create db-monday --app ${DB}`)
  await expectSuccess(surroundings, restore!)
})

it('restores it with its data and passwords, on a claim that its operator adopts', async () => {
  await keelson('backup restore db-monday --name copy --no-wait')
  await awaitObject('pvc/postgres-copy-1')
  await kubectl('wait --for=jsonpath={.status.phase}=Bound pvc/postgres-copy-1 --timeout=5m')

  const { data } = await awaitObject('secret/postgres-copy-credentials')
  expect(data).toEqual((await read('secret/postgres-db-credentials')).data)

  const { metadata, spec } = await read('pvc/postgres-copy-1')
  expect(metadata.labels['cnpg.io/cluster']).toBe('postgres-copy')
  expect(metadata.ownerReferences).toBeUndefined()

  await using device = await openVolume('postgres-copy-1')
  const { buffer } = await device.read(Buffer.alloc(DATA.length), 0, DATA.length, 2 ** 20)
  expect(buffer).toEqual(DATA)

  await expect
    .poll(async () => (await read(`pv/${spec.volumeName}`)).spec.persistentVolumeReclaimPolicy)
    .toBe('Delete')
})

it('fails without touching a claim of that name, and leaves nothing of its own', async () => {
  await driver.kubernetes.apply({
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'postgres-other-1', namespace: SPACE },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } },
  })

  const inventory = async () => [
    await kubectl('get pv,pvc,secrets,postgreses -o name'),
    await keelson('volume list -o name'),
  ]

  await awaitObject('secret/postgres-copy-user-ann')
  const before = await inventory()

  await expect(keelson('backup restore db-monday --name other')).rejects.toThrow(
    /the app was not created: .*postgres-other-1.* already exists/,
  )
  await expect.poll(inventory, { interval: 500 }).toEqual(before)
})
