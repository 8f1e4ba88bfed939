/** Reserved floating IPs, checked in the NAT rules that gateway nodes receive. */
import { decodeItem } from '@keelson/shared/node-items'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type BackupCluster, startBackupCluster } from './backup-cluster.ts'
import { EXTERNAL, network, nic, vm } from './examples.ts'

const ADDRESS = '192.0.2.9'
const OUT = network('out', '192.0.2', { ...EXTERNAL, sharedWithChildren: true })
const EDGE = { name: 'edge', spec: { networks: ['lan'], exit: { network: 'out' } } }
const DISKS = [{ name: 'root', newVolume: { spec: { sizeBytes: 2 ** 20 } } }]

let cluster: BackupCluster
const shop = (method: string, request: object): Promise<object> =>
  cluster.call(method, request, 'shop')

const ip = (name: string, spec: object = {}): object => ({
  name,
  spec: { network: 'out', ...spec },
})

const edgeWith = (...floatingAddresses: object[]): object => ({
  ...EDGE,
  spec: { ...EDGE.spec, exit: { network: 'out', floatingAddresses } },
})

async function natRules({ agents, wait }: BackupCluster = cluster): Promise<string[]> {
  await wait(2)
  return agents.flatMap(({ desired, node }) =>
    (desired()?.items ?? [])
      .filter(({ intent, kind }) => kind === 'router' && intent === 'Present')
      .map(({ spec }) => decodeItem('router', 'spec', spec).exit)
      .flatMap((exit) => (exit?.node === node ? exit.floating : []))
      .map(({ inside, outside }) => `${outside}=${inside}`),
  )
}

beforeAll(async () => {
  cluster = await startBackupCluster()
  await cluster.call('CreateNetwork', OUT)
  await cluster.call('CreateTenant', { name: 'shop', spec: { quota: { outsideAddresses: 3 } } })
  await shop('CreateNetwork', network('lan', '10.1.0'))
  await shop('CreateVirtualMachine', vm('web', { ...nic('lan', '10.1.0.2'), disks: DISKS }))
  await shop('CreateVirtualMachine', vm('db', nic('lan', '10.1.0.3')))
})
afterAll(() => cluster[Symbol.asyncDispose]())

it('a floating IP reserves its address and keeps its network in use, even without a VM or router', async () => {
  const { call } = cluster
  await shop('CreateFloatingIp', ip('www', { address: ADDRESS }))
  await expect(call('CreateFloatingIp', ip('other', { address: ADDRESS }))).rejects.toThrow('taken')
  await expect(call('CreateVirtualMachine', vm('other', nic('out', ADDRESS)))).rejects.toThrow(
    'taken',
  )
  await expect(call('DeleteNetwork', { name: 'out' })).rejects.toThrow('has 1 floating IP')
  await expect(call('UpdateNetwork', network('out', '192.0.2', EXTERNAL))).rejects.toThrow(
    'must stay shared',
  )
})

it('a floating IP forwards traffic once a router exists, and follows its assignment to another VM', async () => {
  expect(await shop('UpdateFloatingIp', ip('www', { virtualMachine: 'db' }))).toMatchObject({
    floatingIp: { status: { address: ADDRESS, message: expect.stringContaining('no router') } },
  })
  await shop('CreateRouter', EDGE)
  expect(await natRules()).toEqual([`${ADDRESS}=10.1.0.3`])
  await shop('UpdateFloatingIp', ip('www', { virtualMachine: 'web' }))
  expect(await natRules()).toEqual([`${ADDRESS}=10.1.0.2`])
})

it.each([
  ['CreateFloatingIp', 'already has the floating IP', ip('new', { virtualMachine: 'web' })],
  ['CreateFloatingIp', 'is an overlay network', ip('new', { network: 'lan' })],
  ['CreateFloatingIp', 'is not an IPv4 address', ip('new', { address: 'fd00::1' })],
  ['UpdateFloatingIp', 'are immutable', ip('www', { address: '192.0.2.10' })],
  ['UpdateRouter', 'already has the reserved', edgeWith({ virtualMachine: 'web' })],
])('%s is refused: %s', (method, reason, request) =>
  expect(shop(method, request)).rejects.toThrow(reason),
)

it("a floating IP cannot be assigned to another owner's VM", () =>
  expect(
    cluster.call('CreateFloatingIp', ip('new', { virtualMachine: 'shop/db' })),
  ).rejects.toThrow('different owners'))

it("a new floating IP resource takes over the same address from a router's spec, even if the quota is used up", async () => {
  const entry = { virtualMachine: 'db', address: '192.0.2.20' }
  await shop('UpdateRouter', edgeWith(entry))

  const before = await natRules()
  await expect(shop('CreateFloatingIp', ip('new'))).rejects.toMatchObject({ reason: 'over-quota' })
  await shop('CreateFloatingIp', ip('db', entry))
  expect((await natRules()).sort()).toEqual(before.sort())
  await shop('DeleteFloatingIp', { name: 'db' })
  expect(await natRules()).toEqual([`${ADDRESS}=10.1.0.2`])
})

it('a floating IP outlives its VM, ignores a new VM of the same name, and returns to the VM when it is restored', async () => {
  const { run, store } = cluster
  await run('CreateBackup', { name: 'monday', virtualMachine: 'web' }, 'shop')
  await run('DeleteVirtualMachine', { name: 'web' }, 'shop')
  await shop('CreateVirtualMachine', vm('web', nic('lan')))
  expect(await natRules()).toEqual([])
  await run('DeleteVirtualMachine', { name: 'web' }, 'shop')
  await run('RestoreBackup', { backup: 'monday' }, 'shop')
  expect(await natRules()).toEqual([`${ADDRESS}=10.1.0.2`])

  await using recovered = await startBackupCluster(store, 2)
  await recovered.call('CreateNetwork', OUT)
  await recovered.call('CreateTenant', { name: 'shop', spec: { quota: {} } })
  await recovered.wait(5)
  await recovered.call('AssignBackup', { name: 'monday', tenant: 'shop' })
  await recovered.run('RestoreBackup', { backup: 'shop/monday' })
  expect(await recovered.call('GetFloatingIp', { name: 'shop/www' })).toMatchObject({
    floatingIp: { status: { address: ADDRESS, internalAddress: '10.1.0.2' } },
  })
  expect(cluster.problems).toEqual([])
})

it('a floating IP leads to the network that it names, and to the same one after a restore', async () => {
  const { run } = cluster
  await shop('CreateNetwork', network('admin', '10.2.0'))
  await shop('UpdateRouter', { ...EDGE, spec: { ...EDGE.spec, networks: ['lan', 'admin'] } })

  const interfaces = [
    { name: 'eth0', network: 'admin', ipAddresses: ['10.2.0.5'] },
    { name: 'eth1', network: 'lan', ipAddresses: ['10.1.0.5'] },
  ]

  await shop('CreateVirtualMachine', vm('two', { interfaces, disks: DISKS }))
  await shop('UpdateFloatingIp', ip('www', { virtualMachine: 'two', internalNetwork: 'lan' }))
  expect(await natRules()).toEqual([`${ADDRESS}=10.1.0.5`])

  // Only the status has the network now.
  await shop('UpdateFloatingIp', ip('www', { virtualMachine: 'two' }))
  await run('CreateBackup', { name: 'tuesday', virtualMachine: 'two' }, 'shop')
  await run('DeleteVirtualMachine', { name: 'two' }, 'shop')
  await run('RestoreBackup', { backup: 'tuesday' }, 'shop')
  expect(await natRules()).toEqual([`${ADDRESS}=10.1.0.5`])

  await shop('UpdateFloatingIp', ip('www', { virtualMachine: 'two', internalNetwork: 'admin' }))
  expect(await natRules()).toEqual([`${ADDRESS}=10.2.0.5`])
})

it('a floating IP refuses a network that its VM is not in', () =>
  expect(
    shop('UpdateFloatingIp', ip('www', { virtualMachine: 'db', internalNetwork: 'admin' })),
  ).rejects.toThrow('has no interface in network "admin"'))

it('an unreachable floating IP advises another network only if that has a route', async () => {
  const expectMessage = async (pattern: RegExp) =>
    expect(await shop('GetFloatingIp', { name: 'www' })).toMatchObject({
      floatingIp: { status: { message: expect.stringMatching(pattern) } },
    })

  await shop('UpdateRouter', EDGE)
  await expectMessage(/--internal-network lan$/)

  await shop('UpdateRouter', { ...EDGE, spec: { networks: ['lan'] } })
  await expectMessage(/to the external network$/)
})
