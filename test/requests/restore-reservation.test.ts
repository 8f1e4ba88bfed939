/** A VM that starts after its restore has its node and quota while its disks are written. */
import { afterEach, beforeEach, expect, it } from 'vitest'
import { type BackupCluster, startBackupCluster } from './backup-cluster.ts'
import { vm } from './examples.ts'

/** Only one such VM fits on the node, and in the quota. */
const LARGE = { compute: { vcpus: 1, memoryBytes: 100 * 2 ** 30 }, rules: { nodes: ['n0'] } }
const RESTORE = { backup: 'shop/monday', start: true }
const ON_NODE = vm('rival', LARGE)
const IN_QUOTA = { ...vm('small', {}), tenant: 'shop' }

let cluster: BackupCluster

beforeEach(async () => {
  cluster = await startBackupCluster()
  const disks = [{ name: 'root', newVolume: { spec: { sizeBytes: 2 ** 20, replicas: 1 } } }]

  await cluster.call('CreateTenant', { name: 'shop', spec: { quota: { cpuMillis: 1_000 } } })
  await cluster.run('CreateVirtualMachine', { ...vm('web', { ...LARGE, disks }), tenant: 'shop' })
  await cluster.run('CreateBackup', { name: 'monday', virtualMachine: 'shop/web' })
  await cluster.run('DeleteVirtualMachine', { name: 'shop/web' })
})
afterEach(() => cluster[Symbol.asyncDispose]())

function phase(): string | undefined {
  return cluster.state.virtualMachines.get('shop/web')?.status.phase
}

it('refuses new VMs that need the node capacity or quota reserved for a restore', async () => {
  await cluster.submit('RestoreBackup', RESTORE)
  await expect(cluster.submit('CreateVirtualMachine', ON_NODE)).rejects.toThrow('cannot be placed')
  await expect(cluster.submit('CreateVirtualMachine', IN_QUOTA)).rejects.toThrow('has a quota')

  await cluster.failOver()
  await cluster.wait(8)
  expect(phase()).toBe('Running')
})

it('releases the node capacity and quota when the restore is cancelled', async () => {
  await cluster.submit('RestoreBackup', RESTORE)
  await cluster.run('CancelOperation', { name: cluster.state.runningOperations()[0]!.meta.name })

  await cluster.call('CreateVirtualMachine', ON_NODE)
  await cluster.call('CreateVirtualMachine', IN_QUOTA)
  expect(phase()).toBeUndefined()
})

it('reports at once if the restored VM will not be able to start, and still restores its data', async () => {
  await cluster.call('CreateVirtualMachine', IN_QUOTA)

  expect(await cluster.run('RestoreBackup', RESTORE)).toMatchObject({
    notes: expect.arrayContaining([expect.stringMatching(/will stay stopped.*has a quota/)]),
  })
  expect([phase(), cluster.state.runningOperations()]).toEqual(['Stopped', []])
})
