/** The backup of a VMInstance restores to the records of a VMInstance and its VMDisks. */
import { kubernetesRecordName } from '@keelson/shared/kubernetes-names'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { type BackupCluster, startBackupCluster } from './backup-cluster.ts'
import { vm } from './examples.ts'

const namespace = 'tenant-shop'
const INSTANCE = { kind: 'VMInstance', namespace, name: 'web', uid: 'u1', manifest: '{"spec":{}}' }
const RESTORE = { backup: 'shop/monday' }
const SOURCE = 'shop/source'

let cluster: BackupCluster

const recordOf = (kind: string, name: string) =>
  kubernetesRecordName({ kind, name, namespace }, 'shop')

const instance = (name: string) => cluster.state.virtualMachines.get(recordOf('VMInstance', name))

async function restore(request: object = {}, tenant?: string): Promise<void> {
  await cluster.run('RestoreBackup', { ...RESTORE, ...request }, tenant)
  await cluster.wait(5)
}

beforeEach(async () => {
  cluster = await startBackupCluster()
  const disks = [{ name: 'root', newVolume: { keep: true, spec: { sizeBytes: 2 ** 20 } } }]

  await cluster.call('CreateTenant', { name: 'shop', spec: { quota: {} } })
  await cluster.run('CreateVirtualMachine', { ...vm('source', { disks }), tenant: 'shop' })
  await cluster.call('UpdateVirtualMachine', { name: SOURCE, kubernetes: INSTANCE })
  await cluster.run('CreateBackup', { name: 'monday', virtualMachine: SOURCE })
  await cluster.call('ReportKubeVirt', { installed: true })
})
afterEach(() => cluster[Symbol.asyncDispose]())

it("restores a VMInstance's manifest for its tenant, and starts the VM", async () => {
  await restore({ start: true }, 'shop')

  expect(instance('web')).toMatchObject({
    meta: { tenant: 'shop', kubernetes: { ...INSTANCE, uid: '' } },
    spec: { runPolicy: 'Always' },
    status: { disks: [{ name: 'root', volume: recordOf('VMDisk', 'root') }] },
  })
})

it('refuses to restore under the name of an existing VMInstance, and gives a restored copy its own disks', async () => {
  await restore()
  await expect(restore()).rejects.toThrow('VMInstance "tenant-shop/web" already exists')
  await expect(restore({ name: 'a'.repeat(52) })).rejects.toThrow('at most 51 characters')

  await restore({ name: 'copy' })

  expect(instance('copy')).toMatchObject({
    spec: { runPolicy: 'Halted' },
    status: { disks: [{ name: 'copy-root', volume: recordOf('VMDisk', 'copy-root') }] },
  })
  expect(cluster.state.runningOperations()).toEqual([])
})

it('a restore does not touch the disks that a deleted VMInstance has left behind', async () => {
  await restore()
  await cluster.run('DeleteVirtualMachine', { name: recordOf('VMInstance', 'web'), force: true })

  const kept = cluster.state.volumes.get(recordOf('VMDisk', 'root'))!

  await restore()

  expect(instance('web')?.spec.disks).toMatchObject([{ name: 'web-root' }])
  expect(cluster.state.volumes.get(kept.meta.name)).toEqual(kept)
})

it('a cancelled restore of a VMInstance leaves nothing behind', async () => {
  await cluster.submit('RestoreBackup', RESTORE)
  await cluster.run('CancelOperation', { name: cluster.state.runningOperations()[0]!.meta.name })

  expect(instance('web')).toBeUndefined()
  expect(cluster.state.volumes.has(recordOf('VMDisk', 'root'))).toBe(false)
})

it("restores a VMInstance's backup as an ordinary VM if the cluster has no KubeVirt", async () => {
  await cluster.call('ReportKubeVirt', { installed: false })
  await restore({ name: 'copy' })

  expect(cluster.state.virtualMachines.get('shop/copy')!.meta.kubernetes).toBeUndefined()
})
