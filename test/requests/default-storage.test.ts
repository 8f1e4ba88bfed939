/** The storage of volumes whose request names none, by every path that creates a volume. */
import { expect, it } from 'vitest'
import { startCluster, type TestCluster } from './cluster.ts'
import { vm } from './examples.ts'

const SIZE = { sizeBytes: 2 ** 20 }
const DISKS = [{ name: 'root', newVolume: { spec: SIZE } }]
const CONFIRMED = { 'keelson.io/single-replica': 'true' }

async function setDefaultClass({ call }: TestCluster, name: string, replicas: number) {
  await call('CreateStorageClass', { name, spec: { replicas } })
  await call('UpdateSettings', { values: { 'vm.storage-class': name } })
}

/** The class, and the number of replicas that have data. */
function storageOf({ state }: TestCluster, name: string): [string, number] {
  const { spec, status } = state.volumes.get(name)!
  return [spec.storageClass, status.replicas.filter(({ role }) => role === 'Diskful').length]
}

async function unreplicated({ findings }: TestCluster) {
  return (await findings()).filter(({ reason }) => reason === 'VolumeUnreplicated')
}

/** Creates a volume that is stored as 0.5.0 stored one with its default of one replica. */
async function createOldVolume(cluster: TestCluster, name: string): Promise<void> {
  await cluster.call('CreateVolume', { name, spec: { ...SIZE, replicas: 1 } })

  const records = await cluster.records()
  const key = `volume/${name}`
  records.set(key, records.get(key)!.replace('"hasChosenReplicas":true,', ''))
  await cluster.restart(records)
  await cluster.connect()
}

it.for([
  { what: 'a default class', options: {}, expected: ['standard', 2] },
  { what: 'four nodes', options: {}, expected: ['', 3] },
  { what: 'two nodes', options: { nodeCount: 2 }, expected: ['', 2] },
  { what: 'one node', options: { nodeCount: 1 }, expected: ['', 1] },
  { what: 'DRBD 8.4', options: { drbd: 8 as const }, expected: ['', 2] },
])('with $what, every new volume gets the default', async ({ expected, options }) => {
  await using cluster = await startCluster(options)
  const { call } = cluster
  if (expected[0]) await setDefaultClass(cluster, 'standard', 2)

  const kubernetes = { kind: 'PersistentVolumeClaim', namespace: 'a', name: 'b', uid: 'c' }

  async function createAll(): Promise<void> {
    await call('CreateVolume', { name: 'plain', spec: SIZE })
    await call('CreateVolume', { name: 'claim', spec: SIZE, kubernetes })
    await call('CreateVirtualMachine', vm('web', { disks: DISKS }))

    const batches = [
      await call('BatchCreateVolumes', { requests: [{ name: 'batch', spec: SIZE }] }),
      await call('BatchCreateVirtualMachines', { requests: [vm('db', { disks: DISKS })] }),
    ]

    expect(batches).toMatchObject([{ results: [{ code: 0 }] }, { results: [{ code: 0 }] }])

    for (const name of ['plain', 'claim', 'web-root', 'batch', 'db-root']) {
      expect(storageOf(cluster, name), name).toEqual(expected)
    }
  }

  await createAll()
  expect(await unreplicated(cluster)).toEqual([])

  // The same requests still match after the default has changed.
  await setDefaultClass(cluster, 'other', 1)
  await createAll()

  const { resourceVersion: expectedResourceVersion } =
    cluster.state.virtualMachines.get('web')!.meta

  await call('UpdateVirtualMachine', { ...vm('web', { disks: DISKS }), expectedResourceVersion })
  expect(cluster.state.virtualMachines.get('web')!.meta.generation).toBe(1)
})

it('a class, a count or nodes in the request replace the default', async () => {
  await using cluster = await startCluster()
  const { call } = cluster
  await setDefaultClass(cluster, 'standard', 3)
  await call('CreateStorageClass', { name: 'pair', spec: { replicas: 2 } })

  const single = { ...SIZE, replicas: 1 }
  await call('CreateVolume', { name: 'class', spec: { ...SIZE, storageClass: 'pair' } })
  await call('CreateVolume', { name: 'count', spec: single })
  await call('CreateVolume', { name: 'nodes', spec: { ...SIZE, nodes: ['n1'] } })
  await call('CloneVolume', { name: 'clone', volume: 'count' })
  await call(
    'CreateVirtualMachine',
    vm('web', { disks: [{ name: 'root', newVolume: { spec: single } }] }),
  )

  expect(storageOf(cluster, 'class')).toEqual(['pair', 2])

  for (const name of ['count', 'nodes', 'clone', 'web-root']) {
    expect(storageOf(cluster, name), name).toEqual(['', 1])
  }

  expect(await unreplicated(cluster)).toEqual([])
})

it('a volume that lacks replicas because nodes were unavailable is a finding', async () => {
  await using cluster = await startCluster({ nodeCount: 2 })
  await cluster.call('UpdateNode', { name: 'n1', schedulable: false })
  await cluster.call('CreateVolume', { name: 'data', spec: SIZE })
  expect(await unreplicated(cluster)).toMatchObject([
    { command: 'keelson volume migrate data --replicas 2' },
  ])
})

it('a volume with the old default stays, is reported, and its copies get the new one', async () => {
  await using cluster = await startCluster()
  const { call, wait } = cluster
  await createOldVolume(cluster, 'old')
  await setDefaultClass(cluster, 'standard', 3)

  await call('CreateVolume', { name: 'old', spec: SIZE })
  expect(storageOf(cluster, 'old')).toEqual(['', 1])

  await call('CloneVolume', { name: 'clone', volume: 'old' })
  await call('CreateSnapshot', { name: 'monday', volume: 'old' })
  await wait(3)
  await call('RestoreSnapshot', { snapshot: 'monday', volume: 'restored' })
  await call('CloneVolume', { name: 'single', volume: 'old', replicas: 1 })
  await wait(3)
  expect(storageOf(cluster, 'clone')).toEqual(['standard', 3])
  expect(storageOf(cluster, 'restored')).toEqual(['standard', 3])
  expect(storageOf(cluster, 'single')).toEqual(['', 1])

  expect(await unreplicated(cluster)).toMatchObject([
    {
      summary: 'Volume old has one replica, fewer than the default',
      command: 'keelson volume migrate old --class standard',
    },
  ])
  await call('UpdateLabels', { kind: 'volume', name: 'old', setLabels: CONFIRMED })
  await wait(6)
  expect(await unreplicated(cluster)).toEqual([])
})
