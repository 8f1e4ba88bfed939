/** A request names its effects on other resources, and the nodes and findings bear that out. */
import type { Effects } from '@keelson/shared/api'
import { presentSpecs } from '@keelson/shared/node-items'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { type BackupCluster, startBackupCluster } from './backup-cluster.ts'
import { EXTERNAL, network, vm } from './examples.ts'

const PREFIX = '2001:db8:100::/64'
const ADDRESS = '198.51.100.9'
const OUT = {
  ...EXTERNAL,
  subnets: [
    { cidr: '192.0.2.0/24', gateway: '192.0.2.1' },
    { cidr: '2001:db8::/64', gateway: '2001:db8::1' },
  ],
  routedRanges: ['2001:db8:100::/48', '198.51.100.0/24'],
}

const NICS = {
  front: { name: 'eth0', network: 'front', ipAddresses: [] },
  admin: { name: 'eth1', network: 'admin', ipAddresses: [] },
}

const WWW = { name: 'www', spec: { network: 'out', address: ADDRESS, virtualMachine: 'web' } }

const edge = (exit: object, networks = ['front', 'admin']) => ({
  name: 'edge',
  spec: { networks, exit: { network: 'out', ...exit } },
})

const webWith = (...interfaces: object[]) => ({
  name: 'web',
  updateMask: 'interfaces',
  specPatch: { interfaces },
})

let cluster: BackupCluster

beforeEach(async () => {
  cluster = await startBackupCluster()
  const { call } = cluster
  await call('CreateNetwork', { name: 'out', spec: OUT })
  await call('CreateNetwork', network('second', '203.0.113', { ...EXTERNAL, physicalNetwork: 'b' }))
  await call('CreateNetwork', network('front', '10.1.0', { ipv6From: 'out' }))
  await call('CreateNetwork', network('admin', '10.2.0'))
  await call('CreateVirtualMachine', vm('web', { interfaces: [NICS.front, NICS.admin] }))
})
afterEach(() => cluster[Symbol.asyncDispose]())

/** Makes the request after its dry run, which must have the same effects. */
async function effectsOf(method: string, request: object) {
  const ask = async (dryRun: boolean) =>
    ((await cluster.call(method, { ...request, dryRun })) as { effects?: Effects }).effects?.items

  const predicted = await ask(true)
  expect(await ask(false)).toEqual(predicted)
  return predicted?.map(({ finding, message, subject }) => `${subject} ${finding || message}`) ?? []
}

/** The networks to which the gateways translate floating IPs. */
async function exposed() {
  await cluster.wait(2)
  return cluster.agents.flatMap(({ desired, node }) =>
    [...presentSpecs('router', desired()?.items ?? []).values()]
      .flatMap(({ exit }) => (exit?.node === node ? exit.floating : []))
      .map(({ inside }) => (inside.startsWith('10.1.') ? 'front' : 'admin')),
  )
}

async function reasons() {
  await cluster.wait(130)
  return (await cluster.findings()).map(({ reason }) => reason)
}

it('a router names the routes and addresses that it gains and loses', async () => {
  expect(await effectsOf('CreateRouter', edge({}))).toEqual([
    expect.stringContaining(`network/out The upstream router needs a route to ${PREFIX} via`),
  ])
  expect(await effectsOf('CreateFloatingIp', WWW)).toEqual([
    expect.stringContaining(`needs a route to ${ADDRESS}/32 via 192.0.2.`),
  ])
  expect(await effectsOf('UpdateRouter', edge({}))).toEqual([])
  expect(await reasons()).not.toContain('PrefixUnrouted')

  expect(await effectsOf('UpdateRouter', edge({ network: 'second' }))).toEqual([
    'network/front PrefixUnrouted',
    'floating-ip/www FloatingIpNotReady',
    'router/edge GatewayDown',
    expect.stringContaining(`no longer needs the route to ${ADDRESS}/32`),
    expect.stringContaining(`no longer needs the route to ${PREFIX}`),
  ])
  expect(await exposed()).toEqual([])
  expect(await reasons()).toEqual(
    expect.arrayContaining(['PrefixUnrouted', 'FloatingIpNotReady', 'GatewayDown']),
  )
})

it.each([
  ['before', ['CreateFloatingIp', 'CreateRouter']],
  ['after', ['CreateRouter', 'CreateFloatingIp']],
])("a floating IP from %s the router never moves to the VM's other network", async (_, methods) => {
  for (const method of methods) {
    await cluster.call(method, method === 'CreateRouter' ? edge({}) : WWW)
  }

  const unplugged = await effectsOf('UpdateVirtualMachine', webWith(NICS.admin))
  expect([...unplugged.slice(0, 2), await exposed()]).toEqual([
    'vm/web VM "web" loses its interface eth0 in network "front"',
    'floating-ip/www FloatingIpNotReady',
    [],
  ])

  await cluster.call('UpdateVirtualMachine', webWith(NICS.admin, { ...NICS.front, name: 'eth2' }))
  expect(await exposed()).toEqual(['front'])

  await cluster.call('UpdateRouter', edge({}, ['admin']))
  expect(await exposed()).toEqual([])

  await cluster.call('UpdateFloatingIp', { ...WWW, spec: { ...WWW.spec, virtualMachine: '' } })
  await cluster.call('UpdateFloatingIp', WWW)
  expect(await exposed()).toEqual(['admin'])
})

it("a router's own floating IP cannot be moved to the VM's other network", async () => {
  const exit = { floatingAddresses: [{ virtualMachine: 'web', address: ADDRESS }] }
  await cluster.call('CreateRouter', edge(exit))

  const refusal = 'in network "admin" instead of "front"'
  await expect(cluster.call('UpdateVirtualMachine', webWith(NICS.admin))).rejects.toThrow(refusal)
  await expect(cluster.call('UpdateRouter', edge(exit, ['admin']))).rejects.toThrow(refusal)
  expect(await exposed()).toEqual(['front'])
})

it("a backup target's deletion names the schedule that it leaves without one", async () => {
  const spec = {
    action: 'SCHEDULE_ACTION_BACKUP',
    cron: '0 3 * * *',
    target: 'nas',
    virtualMachines: ['web'],
  }

  await cluster.call('CreateSchedule', {
    name: 'nightly',
    spec: { ...spec, keepLast: 1 },
  })

  expect(await effectsOf('DeleteBackupTarget', { name: 'nas' })).toEqual([
    'schedule/nightly ScheduleTargetMissing',
  ])
  expect(await reasons()).toContain('ScheduleTargetMissing')
})

it('a label or rule names what it opens of a closed VM, and nothing if it closes one', async () => {
  const rule = (fromPort: number, cidrs: string[] = []) => ({
    protocol: 'TRAFFIC_PROTOCOL_TCP',
    fromPort,
    cidrs,
  })

  const group = (name: string, machineSelector: string, ...rules: object[]) => ({
    name,
    spec: { machineSelector, rules },
  })

  expect(await effectsOf('CreateSecurityGroup', group('web', 'app=web', rule(443)))).toEqual([])
  expect(await effectsOf('CreateSecurityGroup', group('ssh', 'ssh=on', rule(22)))).toEqual([])

  expect(
    await effectsOf('UpdateLabels', { kind: 'vm', name: 'web', setLabels: { ssh: 'on' } }),
  ).toEqual(['vm/web VM "web" also accepts TCP 22 from any address'])

  const wider = group('web', 'app=web', rule(443), rule(80, ['10.0.0.0/8']))
  expect(await effectsOf('UpdateSecurityGroup', wider)).toEqual([
    'vm/web VM "web" also accepts TCP 80 from 10.0.0.0/8',
  ])
})

it('a rollback names the restart, the former size and the disk that it detaches', async () => {
  const { call, run, wait } = cluster
  const disk = (name: string) => ({ name, newVolume: { spec: { sizeBytes: 2 ** 20 } } })
  await call('CreateVirtualMachine', vm('db', { disks: [disk('root')] }))
  await wait(10)
  await run('CreateVmSnapshot', { name: 'before', virtualMachine: 'db' })

  await call('CreateVolume', { name: 'data', spec: { sizeBytes: 2 ** 20 } })
  await wait(5)

  const disks = [disk('root'), { name: 'data', volume: 'data' }]
  const specPatch = { compute: { vcpus: 2 }, disks }
  await call('UpdateVirtualMachine', { name: 'db', updateMask: 'compute.vcpus,disks', specPatch })
  await wait(10)

  expect(
    await effectsOf('RollbackVirtualMachine', { name: 'db', snapshot: 'before', restart: true }),
  ).toEqual([
    'vm/db VM "db" restarts',
    'vm/db VM "db" gets 1 vCPU and 128 MiB instead of 2 vCPU and 128 MiB',
    'vm/db VM "db" loses its disk data',
  ])
})

it('a suspension names the VMs that it stops', async () => {
  await cluster.call('CreateTenant', { name: 'shop', spec: { quota: {} } })
  await cluster.call('CreateVirtualMachine', vm('till'), 'shop')
  await cluster.wait(10)

  expect(await effectsOf('SuspendTenant', { name: 'shop', stopVms: true })).toEqual([
    expect.stringMatching(/^vm\/\S*till VM "\S*till" stops$/),
  ])
})

it("names a quota that is nearly used, without an ancestor's amounts", async () => {
  const volume = (name: string, tenant: string) => ({ name, tenant, spec: { sizeBytes: 2 ** 20 } })
  await cluster.call('CreateTenant', { name: 'shop', spec: { quota: { volumes: 2 } } })
  await cluster.call('CreateTenant', { name: 'shop-web', spec: { parent: 'shop', quota: {} } })
  expect(await effectsOf('CreateVolume', volume('one', 'shop'))).toEqual([])

  const dryRun = (tenant: string) =>
    cluster.submit('CreateVolume', { ...volume('two', tenant), dryRun: true }, tenant)

  const message = 'Tenant shop has used up its quota after this'
  expect(await dryRun('shop-web')).toMatchObject({ effects: { items: [{ message }] } })
  expect(await dryRun('shop')).toMatchObject({
    effects: { items: [{ message: `${message}: volumes: 2 of 2` }] },
  })

  expect(await effectsOf('CreateVolume', volume('two', 'shop'))).toEqual([
    'tenant/shop QuotaNearlyUsed',
  ])
  expect(await reasons()).toContain('QuotaNearlyUsed')
})

it("gives no router the address of its network's BGP peer", async () => {
  const bgp = { asn: 65_001, peers: [{ address: '192.0.2.2', asn: 65_000 }] }
  await cluster.call('UpdateNetwork', { name: 'out', updateMask: 'bgp', specPatch: { bgp } })
  await cluster.call('CreateRouter', edge({}))
  expect(cluster.state.table('router').get('edge')!.status.exitAddress).toBe('192.0.2.3')
})
