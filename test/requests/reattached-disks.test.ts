/** A disk that is detached and attached again is the same disk. */
import { afterEach, beforeEach, expect, it } from 'vitest'
import { startCluster, type TestCluster } from './cluster.ts'
import { vm } from './examples.ts'

const SIZE = { sizeBytes: 8 * 2 ** 20 }
const DISKS = {
  root: { name: 'root', bus: 'DISK_BUS_SATA', newVolume: { spec: { ...SIZE, image: 'os' } } },
  data: { name: 'data', bus: 'DISK_BUS_SCSI', sectorSizeBytes: 4096, newVolume: { spec: SIZE } },
  logs: { name: 'logs', newVolume: { spec: SIZE, keep: true } },
}

const { data, logs, root } = DISKS
const REINSTALL = { name: 'db', image: 'os' }

let cluster: TestCluster

const disksOf = (name: string) => cluster.state.virtualMachines.get(name)!.spec.disks

/** The entry that `vm update --volume` appends. */
const attached = (volume: string): object => ({ name: volume, volume })

async function setDisks(disks: object[], more: object = {}, name = 'db'): Promise<string> {
  const request = { name, updateMask: 'disks', specPatch: { disks }, ...more }
  const { warning = '' } = (await cluster.call('UpdateVirtualMachine', request)) as {
    warning?: string
  }

  await cluster.wait(3)
  return warning
}

async function stop(): Promise<void> {
  await cluster.call('UpdateVirtualMachine', { name: 'db', runPolicy: 'RUN_POLICY_HALTED' })
  await cluster.wait(5)
}

beforeEach(async () => {
  cluster = await startCluster()
  const spec = { url: 'https://images.invalid/os', sha256: 'a'.repeat(64) }
  await cluster.call('CreateImage', { name: 'os', spec })
  await cluster.call('CreateVirtualMachine', vm('db', { disks: [root, data, logs] }))
  await cluster.wait(15)
})

afterEach(() => cluster[Symbol.asyncDispose]())

it('the boot disk leaves a running VM only by force, and the update says what boots', async () => {
  await expect(setDisks([data, logs])).rejects.toThrow('"root" is its boot disk')
  expect(await setDisks([root, logs])).toBe('')
  expect(await setDisks([logs], { force: true })).toBe(
    'the boot disk changes from "root" (volume "db-root") to "logs" (volume "db-logs")',
  )
})

it('disks return as they were, in any order, and after a repair in another VM', async () => {
  const original = disksOf('db')
  await stop()
  await setDisks([data, logs])
  await setDisks([logs])

  await cluster.call('CreateVirtualMachine', vm('repair', { disks: [attached('db-root')] }))
  await cluster.wait(5)
  await cluster.call('DeleteVirtualMachine', { name: 'repair' })
  await cluster.wait(10)

  await setDisks([logs, attached('db-root')])
  await setDisks([root, logs, attached('db-data')])
  expect(disksOf('db')).toEqual(original)
})

it('a manifest gets its disk back by restoring the entry', async () => {
  const original = disksOf('db')
  await setDisks([root, logs])
  await setDisks([root, { name: 'data', newVolume: { spec: SIZE } }, logs])
  expect(disksOf('db')).toEqual(original)
})

it('a new volume with the name of a detached one is another disk', async () => {
  await setDisks([root, logs])
  await cluster.call('DeleteVolume', { name: 'db-data' })
  await cluster.wait(3)
  await cluster.call('CreateVolume', { name: 'db-data', spec: SIZE })
  await setDisks([root, logs, attached('db-data')])
  expect(disksOf('db').at(-1)).toEqual({
    name: 'db-data',
    source: { type: 'Volume', volume: 'db-data' },
    bus: 'Virtio',
    readOnly: false,
  })
})

it('a reinstall never replaces a data disk', async () => {
  const reinstall = () => cluster.call('ReinstallVirtualMachine', REINSTALL)
  await stop()
  await setDisks([data, root, logs])
  await expect(reinstall()).rejects.toThrow('"data", may be a data disk')

  await setDisks([root, data, logs])
  await setDisks([data, logs])
  await expect(reinstall()).rejects.toThrow('"data", may be a data disk')

  await setDisks([])
  await setDisks([attached('db-data')])
  await expect(reinstall()).rejects.toThrow('"data", may be a data disk')

  await setDisks([data, attached('db-root')])
  expect(await reinstall()).toMatchObject({ deletions: { volumes: ['db-root'] } })
})
