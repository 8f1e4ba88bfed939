/** A VM that has been in a security group never falls open. */
import { inspect } from 'node:util'
import { expect, it } from 'vitest'
import { startBackupCluster } from './backup-cluster.ts'
import { startCluster, type TestCluster } from './cluster.ts'
import { network, nic, vm } from './examples.ts'

const DISKS = [{ name: 'root', newVolume: { spec: { sizeBytes: 2 ** 20 } } }]
const GROUP = { name: 'db', spec: { machineSelector: 'app=db' } }

async function accepts({ call }: TestCluster, to: string): Promise<boolean> {
  const request = { from: 'client', to, protocol: 'TRAFFIC_PROTOCOL_TCP', port: 5_432 }
  return ((await call('TracePackets', request)) as { arrives?: boolean }).arrives === true
}

async function createClient({ call }: TestCluster): Promise<void> {
  await call('CreateNetwork', network('lan', '10.1.0'))
  await call('CreateVirtualMachine', vm('client', nic('lan')))
}

it.each([
  ['DeleteSecurityGroup', { name: 'db' }],
  ['UpdateSecurityGroup', { name: 'db', spec: { machineSelector: 'x' }, expectedGeneration: 1 }],
  ['UpdateVirtualMachine', { name: 'db', setLabels: { app: 'other' } }],
])('a VM stays closed after %s, until a group opens it', async (method, request) => {
  await using cluster = await startCluster()
  const { call, submit } = cluster
  await createClient(cluster)
  await call('CreateVirtualMachine', vm('db', nic('lan')))
  expect(await accepts(cluster, 'db')).toBe(true)

  await submit('CreateSecurityGroup', GROUP)
  await call(method, request)
  await cluster.failOver()
  expect(await accepts(cluster, 'db')).toBe(false)

  const shown = async () => inspect(await call('GetVirtualMachine', { name: 'db' }), { depth: 3 })
  expect(await shown()).toContain('left its last security group')

  const rules = [{ direction: 'TRAFFIC_DIRECTION_INGRESS', protocol: 'TRAFFIC_PROTOCOL_ANY' }]
  await call('CreateSecurityGroup', { name: 'open', spec: { rules } })
  expect(await accepts(cluster, 'db')).toBe(true)
  expect(await shown()).not.toContain('left its last security group')
})

it('copies are closed, also after their source and its group are gone', async () => {
  await using cluster = await startBackupCluster()
  const { call, run } = cluster
  await createClient(cluster)
  await run('CreateVirtualMachine', vm('db', { ...nic('lan'), disks: DISKS }))
  await run('CreateVmSnapshot', { name: 'before', virtualMachine: 'db' })
  await call('CreateSecurityGroup', GROUP)
  await call('DeleteSecurityGroup', { name: 'db' })
  await run('CreateBackup', { name: 'after', virtualMachine: 'db' })

  await run('CloneVirtualMachine', { virtualMachine: 'db', name: 'clone', start: true })
  await run('CloneVirtualMachine', { snapshot: 'before', name: 'old', start: true })
  await run('DeleteVmSnapshot', { name: 'before' })
  await run('DeleteVirtualMachine', { name: 'db' })
  await run('RestoreBackup', { backup: 'after', name: 'restored', start: true })

  for (const name of ['clone', 'old', 'restored']) {
    expect(cluster.state.virtualMachines.get(name)!.status.phase).toBe('Running')
    expect(await accepts(cluster, name), name).toBe(false)
  }

  await call('CreateVirtualMachine', vm('db', nic('lan')))
  expect(await accepts(cluster, 'db')).toBe(true)
})

it('a group with more members than one transaction holds can be deleted', async () => {
  await using cluster = await startCluster({ checked: false })
  const { call, state, submit } = cluster
  const halted = { runPolicy: 'RUN_POLICY_HALTED' }
  for (let index = 0; index < 130; index++) {
    await submit('CreateVirtualMachine', vm(`vm${index}`, halted))
  }

  await call('CreateSecurityGroup', { name: 'all', spec: {} })
  await cluster.wait(10)
  await call('DeleteSecurityGroup', { name: 'all' })

  expect([...state.table('virtualMachine').values()].filter(({ closed }) => !closed)).toEqual([])
})
