/** No request deletes a protected VM or volume. */
import { afterEach, beforeEach, expect, it } from 'vitest'
import { startCluster, type TestCluster } from './cluster.ts'
import { vm } from './examples.ts'

const SMALL = { sizeBytes: 2 ** 20, nodes: ['n0'] }
const DISKS = {
  disks: [{ name: 'root', newVolume: { spec: { sizeBytes: 2 ** 20, nodes: ['n1'] } } }],
}

let cluster: TestCluster

beforeEach(async () => {
  cluster = await startCluster()
  await cluster.call('CreateVolume', { name: 'data', spec: { ...SMALL, deletionProtection: true } })
  await cluster.call('CreateVirtualMachine', vm('web', DISKS))
})

afterEach(() => cluster[Symbol.asyncDispose]())

async function expectProtected(method: string, request: object): Promise<void> {
  await expect(cluster.call(method, request)).rejects.toMatchObject({ reason: 'protected' })
}

it('refuses to delete a volume until it is unprotected, and does not protect its clone', async () => {
  await cluster.call('CreateVolume', { name: 'data', spec: SMALL })

  for (const dryRun of [true, false]) {
    await expectProtected('DeleteVolume', { name: 'data', dryRun })
  }

  await cluster.call('CloneVolume', { volume: 'data', name: 'copy' })
  await cluster.call('DeleteVolume', { name: 'copy' })
  await cluster.call('ProtectVolume', { name: 'data', enabled: false })
  await cluster.call('DeleteVolume', { name: 'data' })
  expect(cluster.state.volumes.sortedIds()).toEqual(['web-root'])
})

it('keeps a VM protected through an update that omits the setting', async () => {
  function update(spec: object): Promise<object> {
    const expectedResourceVersion = cluster.state.virtualMachines.get('web')!.meta.resourceVersion
    return cluster.call('UpdateVirtualMachine', { ...vm('web', spec), expectedResourceVersion })
  }

  await cluster.call('ProtectVirtualMachine', { name: 'web', enabled: true })
  await update({ ...DISKS, priority: 1 })

  for (const flags of [{}, { force: true }, { keepVolumes: true }]) {
    await expectProtected('DeleteVirtualMachine', { name: 'web', ...flags })
  }

  await update({ ...DISKS, deletionProtection: false })
  await cluster.call('DeleteVirtualMachine', { name: 'web' })
  expect(cluster.state.virtualMachines.has('web')).toBe(false)
})

it('deletes a VM that has a protected disk only if the disk is kept', async () => {
  await cluster.call('ProtectVolume', { name: 'web-root', enabled: true })

  for (const force of [true, false]) {
    await expectProtected('DeleteVirtualMachine', { name: 'web', force })
  }

  await cluster.call('DeleteVirtualMachine', { name: 'web', keepVolumes: true })
  expect(cluster.state.volumes.get('web-root')?.status.phase).toBe('Ready')
})

it('keeps a disk that becomes protected while its deleted VM is shutting down', async () => {
  await cluster.submit('DeleteVirtualMachine', { name: 'web' })
  await cluster.call('ProtectVolume', { name: 'web-root', enabled: true })
  expect(cluster.state.virtualMachines.has('web')).toBe(false)
  expect(cluster.state.volumes.get('web-root')?.status.phase).toBe('Ready')
})

it('refuses to cancel the restore of a protected volume', async () => {
  await cluster.call('CreateSnapshot', { name: 'monday', volume: 'data' })
  const restore = { snapshot: 'monday', volume: 'old', deletionProtection: true }
  const { operation } = (await cluster.submit('RestoreSnapshot', restore)) as { operation: string }
  await expectProtected('CancelOperation', { name: operation })
})

it('refuses to delete a node that has the last replica of a protected volume', async () => {
  cluster.agents[0]!.disconnect()
  await cluster.wait(35)
  await expectProtected('DeleteNode', { name: 'n0', lost: true, acceptDataLoss: true })
})

it('refuses to delete the tenant of a protected volume', async () => {
  await cluster.call('CreateTenant', { name: 'shop', spec: { quota: {} } })
  await cluster.call('CreateVolume', { name: 'cart', spec: { sizeBytes: 2 ** 20 } }, 'shop')
  await cluster.call('ProtectVolume', { name: 'cart', enabled: true }, 'shop')
  await expect(cluster.call('DeleteTenant', { name: 'shop', force: true })).rejects.toMatchObject({
    code: 'FAILED_PRECONDITION',
  })
})

it('refuses to cancel the creation of a protected clone, which would delete it', async () => {
  await cluster.call('CloneVirtualMachine', { virtualMachine: 'web', name: 'copy' })
  await cluster.call('ProtectVirtualMachine', { name: 'copy', enabled: true })
  const { name } = cluster.state.runningOperation('VirtualMachineClone', 'vm/copy')!.meta

  await expect(cluster.call('CancelOperation', { name })).rejects.toThrow('deletion protection')
})
