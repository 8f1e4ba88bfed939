/** A bad or large record harms only itself. */
import { tenantRequest } from '@keelson/coordinator/testing'
import { expect, it } from 'vitest'
import { itemsBytes } from '../../coordinator/src/kinds/index.ts'
import { messageBytes } from './agent.ts'
import { startCluster, type TestCluster } from './cluster.ts'
import { createRoutedVm, network, nic, patchSpec, vm } from './examples.ts'

const ON_N0 = { rules: { nodes: ['n0'] } }
const cloudInit = { userData: `#!/bin/sh\n# ${'é'.repeat(16_000)}` }

const phasesOf = ({ state }: TestCluster): ReadonlySet<string> =>
  new Set([...state.virtualMachines.values()].map(({ status }) => status.phase))

it('handles the loss of a node whose VM records are too large to update in one transaction', async () => {
  await using cluster = await startCluster({ checked: false })
  const requests = Array.from({ length: 125 }, (_, index) =>
    vm(`vm${index}`, { ...ON_N0, ...(index < 65 && { cloudInit }) }),
  )

  await cluster.call('BatchCreateVirtualMachines', { requests })
  expect([cluster.state.virtualMachines.size, phasesOf(cluster)]).toEqual([
    125,
    new Set(['Running']),
  ])
  await expect(
    cluster.call('CreateVirtualMachine', vm('more', { ...ON_N0, cloudInit })),
  ).rejects.toThrow('above the limit of 2 MiB')
  cluster.agents[0]!.disconnect()
  await cluster.wait(17)
  expect(phasesOf(cluster)).toEqual(new Set(['Unknown']))
  await cluster.call('ConfirmNodeOff', { name: 'n0' })
  await cluster.call('DeleteNode', { name: 'n0', lost: true, acceptDataLoss: true })
  await cluster.wait(1)
  expect([cluster.state.nodes.has('n0'), cluster.problems]).toEqual([false, []])
})

it('reports a VM whose corrupt record cannot be sent to its node, and still starts other VMs on that node', async () => {
  await using cluster = await startCluster({ checked: false })
  await cluster.call('CreateVirtualMachine', vm('bad', { ...ON_N0, cloudInit }))
  await cluster.restart(patchSpec(await cluster.records(), 'virtualMachine/bad', { disks: [null] }))
  await cluster.connect()
  await cluster.call('CreateVirtualMachine', vm('good', ON_N0))
  expect(cluster.agents[0]!.guests.size).toBe(2)

  const findings = await cluster.findings()
  expect(findings[0]).toMatchObject({
    reason: 'SyncFailed',
    summary: expect.stringContaining('vm/bad'),
  })
  expect(findings[1]).toMatchObject({
    reason: 'ControllerFails',
    effect: expect.stringContaining('skipped vm/bad'),
  })
  expect(await cluster.call('GetClusterStatus', {}, 'shop')).toMatchObject({
    status: { findings: [] },
  })
})

it('a node keeps its previous desired state while the record of one of its security groups is corrupt', async () => {
  await using cluster = await startCluster()
  await cluster.call('CreateNetwork', network('lan', '10.1.0'))
  await cluster.call('CreateVirtualMachine', vm('web', { ...ON_N0, ...nic('lan') }))
  await cluster.call('CreateSecurityGroup', { name: 'bad', spec: {} })

  const before = cluster.agents[0]!.desired()
  await cluster.restart(patchSpec(await cluster.records(), 'securityGroup/bad', { rules: [null] }))
  await cluster.connect()
  expect(cluster.agents[0]!.desired()).toBe(before)
  expect((await cluster.findings())[0]!.summary).toContain('node/n0, network/lan')
  await cluster.call('CreateVirtualMachine', vm('other', { rules: { nodes: ['n1'] } }))
  expect(cluster.agents[1]!.guests.size).toBe(1)
  await cluster.call('UpdateSecurityGroup', { name: 'bad', spec: {} })
  await cluster.wait(75)
  expect(await cluster.findings()).toEqual([])
})

it("omits the largest VM from a node's desired state if the stored records exceed the message size limit", async () => {
  await using cluster = await startCluster()
  const names = ['a', 'b', 'c', 'd']
  for (const name of names) await cluster.call('CreateVirtualMachine', vm(name, ON_N0))
  const records = await cluster.records()
  for (const [index, name] of names.entries()) {
    patchSpec(records, `virtualMachine/${name}`, {
      cloudInit: { userData: '', sshKeys: ['k'.repeat(1_100_000 + index)] },
    })
  }

  await cluster.restart(records)
  await cluster.connect()
  await cluster.call('CreateVolume', {
    name: 'data',
    spec: { sizeBytes: 2 ** 20, nodes: ['n0'], replicas: 1 },
  })
  expect(cluster.state.volumes.get('data')!.status.phase).toBe('Ready')
  expect([cluster.agents[0]!.guests.size, cluster.problems]).toEqual([4, []])
  expect(await cluster.findings()).toMatchObject([
    { summary: 'vm/d is out of sync' },
    { reason: 'RecordInvalid', effect: expect.stringContaining('ssh_keys') },
  ])
})

it('computes the same size for desired-state items as their protobuf encoding has', async () => {
  await using cluster = await startCluster()
  await createRoutedVm(cluster)
  await cluster.call('CreateVirtualMachine', vm('seeded', { ...ON_N0, ...nic('lan'), cloudInit }))

  const desired = cluster.agents[0]!.desired()!
  const excess =
    itemsBytes(desired.items!) + messageBytes({ ...desired, items: [] }) - messageBytes(desired)

  expect(excess).toBeGreaterThanOrEqual(0)
  expect(excess).toBeLessThan(50)
})

it("refuses a new VM or security group that would put more than 1 MiB of a tenant's rules on a node", async () => {
  await using cluster = await startCluster()
  await cluster.call('CreateTenant', { name: 'shop', spec: { quota: {} } })

  const call = (method: string, request: object) => cluster.call(method, request, 'shop')
  const cidrs = Array.from(
    { length: 64 },
    (_, index) => `fd00:1111:2222:3333:4444:5555:6666:${1_000 + index}/128`,
  )

  const spec = { rules: Array(64).fill({ direction: 'TRAFFIC_DIRECTION_INGRESS', cidrs }) }
  await call('CreateNetwork', network('lan', '10.1.0'))
  for (const name of 'abcdef') await call('CreateSecurityGroup', { name, spec })
  await expect(call('CreateVirtualMachine', vm('web', nic('lan')))).rejects.toThrow(
    'limit is 1 MiB',
  )
  await call('DeleteSecurityGroup', { name: 'f' })
  await call('CreateVirtualMachine', vm('web', nic('lan')))
  await expect(call('CreateSecurityGroup', { name: 'f', spec })).rejects.toThrow('limit is 1 MiB')
})

it('counts the objects of a tenant and of its descendants against one limit', async () => {
  await using cluster = await startCluster({ checked: false })
  const create = (name: string, tenant: string) =>
    cluster.call('CreateSecurityGroup', { name, tenant, spec: {} })

  for (const name of ['shop', 'shop-web', 'bank']) {
    await cluster.call('CreateTenant', tenantRequest(name))
  }

  for (let index = 0; index < 500; index++) await create(`group${index}`, 'shop')
  await expect(create('more', 'shop-web')).rejects.toThrow('limited to 500 security groups')
  await create('more', 'bank')
})

it('stops a force-deleted VM before it starts a new VM of the same name', async () => {
  await using cluster = await startCluster()
  const agent = cluster.agents[0]!
  await cluster.call('CreateVirtualMachine', vm('web', ON_N0))
  agent.disconnect()
  await cluster.call('DeleteVirtualMachine', { name: 'web', force: true })
  await cluster.call('CreateVirtualMachine', vm('web', ON_N0))
  await cluster.connect([agent])
  expect([...agent.guests]).toEqual([cluster.state.virtualMachines.get('web')!.meta.uid])
})

it('refuses to delete an image while a cached copy of the image has a snapshot', async () => {
  await using cluster = await startCluster()
  const { call, state } = cluster
  const spec = { url: 'https://images.invalid/disk.raw', sha256: 'a'.repeat(64) }
  await call('CreateImage', { name: 'os', spec })
  await call('CreateVolume', {
    name: 'root',
    spec: { sizeBytes: 2 ** 20, replicas: 1, image: 'os' },
  })
  await cluster.wait(10)

  const { volume } = state.table('image').get('os')!.status.copies[0]!
  await call('CreateSnapshot', { name: 'kept', volume })
  await expect(call('DeleteImage', { name: 'os' })).rejects.toThrow('kept')
})
