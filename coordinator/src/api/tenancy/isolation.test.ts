import { beforeEach, describe, expect, it } from 'vitest'
import { desiredItems, staleAssignments } from '../../kinds/index.ts'
import { findingsOf } from '../../telemetry/findings/index.ts'
import { createStamps, replicatingHello, stampedCommand } from '../../testing/index.ts'
import { type Cluster, startCluster, type TestCaller } from './fixture.ts'

const ADMIN: TestCaller = {}
const SHOP: TestCaller = { tenant: 'shop' }
const BANK: TestCaller = { tenant: 'bank' }
const GIB = String(2 ** 30)
const MAC = '02:00:00:00:00:07'

let cluster: Cluster

const create = (asker: TestCaller, kind: string, name: string, spec: object, tenant = '') =>
  cluster.ask(`Create${kind}`, { name, spec, tenant }, asker)

const subnet = (octet: number) => ({
  subnets: [{ cidr: `10.${octet}.0.0/24`, gateway: `10.${octet}.0.1` }],
})

const vmSpec = (network: string, macAddress = '') => ({
  runPolicy: 'RUN_POLICY_HALTED',
  compute: { vcpus: 1, memoryBytes: GIB },
  interfaces: [{ name: 'eth0', network, macAddress }],
})

const createVm = (asker: TestCaller, name: string, spec: object, tenant = '') =>
  create(asker, 'VirtualMachine', name, spec, tenant)

async function update(
  asker: TestCaller,
  kind: string,
  name: string,
  change: object,
): Promise<object> {
  const [{ meta, spec }] = Object.values(await cluster.ask(`Get${kind}`, { name }))
  const expectedResourceVersion = meta.resourceVersion
  const request = { name, spec: { ...spec, ...change }, expectedResourceVersion }
  return cluster.ask(`Update${kind}`, request, asker)
}

beforeEach(async () => {
  cluster = await startCluster()
  for (const name of ['shop', 'bank']) await create(ADMIN, 'Tenant', name, { quota: {} })
  const setLabels = { 'network.keelson.io/storage': 'br-storage' }
  await cluster.ask('UpdateLabels', { kind: 'node', name: 'n0', setLabels })

  const external = { kind: 'NETWORK_KIND_FLAT', physicalNetwork: 'uplink' }
  await create(ADMIN, 'Network', 'public', { ...subnet(1), ...external, sharedWithChildren: true })
  await create(ADMIN, 'Network', 'common', { ...subnet(2), sharedWithChildren: true })
  await create(SHOP, 'Network', 'aisle', subnet(3))
})

describe('a shared network', () => {
  it('lets a tenant attach VMs to it and allocate floating IPs from it', async () => {
    await createVm(SHOP, 'kiosk', vmSpec('common', MAC))
    await createVm(SHOP, 'till', vmSpec('aisle'))
    const exit = { network: 'public', floatingAddresses: [{ virtualMachine: 'till' }] }
    expect(await create(SHOP, 'Router', 'door', { networks: ['aisle'], exit })).toMatchObject({
      router: { status: { floatingAddresses: [{ address: '10.1.0.3' }] } },
    })
  })

  it("cannot be attached to a tenant's router as an internal network, even by an administrator", async () => {
    const spec = { networks: ['common'] }
    await expect(create(SHOP, 'Router', 'door', spec)).rejects.toThrow('does not own it')
    await expect(create(ADMIN, 'Router', 'door', spec, 'shop')).rejects.toThrow('does not belong')
    await create(SHOP, 'Router', 'door', { networks: ['aisle'] })
    await expect(update(SHOP, 'Router', 'door', spec)).rejects.toThrow('does not own it')
  })

  it.each([
    ['UpdateLabels', { kind: 'network', name: 'common', setLabels: { a: 'b' } }],
    ['UpdateNetwork', { name: 'common', setLabels: { a: 'b' } }],
    ['DeleteNetwork', { name: 'common' }],
    ['ListNetworkPorts', { network: 'common' }],
    ['CreateRouter', { name: 'door', spec: { exit: { network: 'public', keepSources: true } } }],
    ['CreateVirtualMachine', { name: 'till', spec: vmSpec('public', MAC) }],
    ['CreateVirtualMachine', { name: 'till', spec: vmSpec('common', '06:00:00:04:00:01') }],
  ])(
    "refuses a tenant's %s request that only the network's owner may make",
    async (method, request) => {
      await expect(cluster.ask(method, request, SHOP)).rejects.toThrow('does not own')
    },
  )
})

it("a tenant cannot see an administrator's VM on the tenant's network, or give that VM a floating IP", async () => {
  await createVm(ADMIN, 'probe', vmSpec('aisle'))
  const exit = { network: 'public', floatingAddresses: [{ virtualMachine: 'probe' }] }
  const router = create(SHOP, 'Router', 'door', { networks: ['aisle'], exit })
  await expect(router).rejects.toMatchObject({ code: 'NOT_FOUND' })

  const ports = await cluster.ask('ListNetworkPorts', { network: 'aisle' }, SHOP)
  expect(ports).not.toHaveProperty('ports')
})

it("a router peering is not inherited by another tenant's router that reuses the name of the deleted peer", async () => {
  const scene = { state: cluster.state, ...createStamps() }

  // Only a cluster-wide name, as releases before 0.3.0 gave it, can pass to another tenant.
  function createRouter(tenant: string, name: string, peer: string): Promise<unknown> {
    const fields = {
      name,
      labels: {},
      spec: { networks: [], peers: [peer] },
      ...(tenant && { tenant }),
    }

    return cluster.term.pipeline.submit(stampedCommand(scene, 'CreateRouter', name, fields))
  }

  const peers = () => cluster.state.table('router').get('gate')?.status.connectedPeers
  await createRouter('bank', 'gate', 'hub')
  await createRouter('', 'hub', 'gate')
  expect(peers()).toEqual(['hub'])
  await cluster.ask('DeleteRouter', { name: 'hub' })
  await createRouter('shop', 'hub', 'gate')
  expect(peers()).toBeUndefined()
  for (const peers of [[], ['hub']]) await update(BANK, 'Router', 'gate', { peers })
  expect(peers()).toEqual(['hub'])
})

describe("a node's own network link, used as a VM network,", () => {
  it('is reported as nonexistent when a tenant names it in a VM create, batch create or update', async () => {
    const message = 'network "storage" does not exist'
    const spec = vmSpec('storage')
    await expect(createVm(SHOP, 'till', spec)).rejects.toThrow(message)

    const batch = { requests: [{ name: 'till', spec }] }
    expect(await cluster.ask('BatchCreateVirtualMachines', batch, SHOP)).toMatchObject({
      results: [{ message }],
    })
    await createVm(SHOP, 'till', vmSpec('aisle'))
    await expect(update(SHOP, 'VirtualMachine', 'till', spec)).rejects.toThrow(message)
  })

  it("stays on a tenant's VM if an administrator attached it, and the tenant cannot change the MAC address", async () => {
    await createVm(ADMIN, 'till', vmSpec('storage'), 'shop')
    await update(SHOP, 'VirtualMachine', 'till', { priority: 1 })
    const changed = update(SHOP, 'VirtualMachine', 'till', vmSpec('storage', MAC))
    await expect(changed).rejects.toMatchObject({ code: 'PERMISSION_DENIED' })
  })

  it('reserves its name, so that a tenant cannot create a network with the same name', async () => {
    await expect(create(SHOP, 'Network', 'storage', subnet(4))).rejects.toThrow('is taken')
  })

  it.each([
    ['storage', 'aisle'],
    ['aisle', 'storage'],
    ['storage', 'storage'],
  ])(
    'needs unique MAC addresses: an address in use on network "%s" is refused for a second VM on "%s"',
    async (first, second) => {
      await createVm(ADMIN, 'one', vmSpec(first, MAC))
      const createSecond = () => createVm(ADMIN, 'two', vmSpec(second, MAC))
      await expect(createSecond()).rejects.toMatchObject({ code: 'ALREADY_EXISTS' })
      await cluster.ask('DeleteVirtualMachine', { name: 'one' })
      await createSecond()
    },
  )
})

it("a tenant cannot make an administrator's read-only disk writable", async () => {
  await create(ADMIN, 'Volume', 'tools', { sizeBytes: GIB })
  const disks = (readOnly: boolean) => ({ disks: [{ name: 'cd', volume: 'tools', readOnly }] })
  await createVm(ADMIN, 'till', { ...vmSpec('aisle'), ...disks(true) }, 'shop')
  await update(SHOP, 'VirtualMachine', 'till', { priority: 1 })
  await expect(update(SHOP, 'VirtualMachine', 'till', disks(false))).rejects.toThrow('"tools"')
})

it('a tenant cannot bind its VM to a Kubernetes object', async () => {
  await createVm(SHOP, 'till', vmSpec('aisle'))
  const kubernetes = { kind: 'VMInstance', namespace: 'tenant-bank', name: 'teller', uid: 'u' }
  const bound = cluster.ask('UpdateVirtualMachine', { name: 'till', kubernetes }, SHOP)
  await expect(bound).rejects.toMatchObject({ code: 'PERMISSION_DENIED' })
})

it('a tenant cannot set a VM priority above its maximum, and only an administrator can raise that maximum', async () => {
  const spec = { ...vmSpec('aisle'), priority: 5_000 }
  await expect(createVm(SHOP, 'till', spec)).rejects.toThrow('above 1000')

  const child = create(SHOP, 'Tenant', 'shop-web', { quota: {}, maxPriority: 5_000 })
  await expect(child).rejects.toThrow('above 1000')
  await update(ADMIN, 'Tenant', 'shop', { maxPriority: 5_000 })
  await createVm(SHOP, 'till', spec)
  await update(ADMIN, 'Tenant', 'shop', { maxPriority: undefined })
  await update(SHOP, 'VirtualMachine', 'till', { interfaces: [] })

  const raised = update(SHOP, 'VirtualMachine', 'till', { priority: 2_000 })
  await expect(raised).rejects.toThrow('above 1000')
})

it('a tenant that is restricted to certain storage classes can neither use another class nor override the replica count', async () => {
  for (const name of ['basic', 'gold']) await create(ADMIN, 'StorageClass', name, { replicas: 1 })
  await create(SHOP, 'Tenant', 'shop-web', { quota: {}, allowedStorageClasses: ['gold'] })
  await update(ADMIN, 'Tenant', 'shop', { allowedStorageClasses: ['basic'] })

  const volume = (spec: object, tenant = '') =>
    create(SHOP, 'Volume', 'cart', { sizeBytes: GIB, ...spec }, tenant)

  await expect(volume({ replicas: 3 })).rejects.toThrow('replica count')
  await expect(volume({ storageClass: 'basic', replicas: 3 })).rejects.toThrow('replica count')
  await expect(volume({ storageClass: 'gold' }, 'shop-web')).rejects.toThrow('may not use')
  expect(await volume({})).toMatchObject({ volume: { spec: { storageClass: 'basic' } } })

  const disks = [{ name: 'root', newVolume: { spec: { sizeBytes: GIB } } }]
  await createVm(SHOP, 'till', { ...vmSpec('aisle'), interfaces: [], disks })
  expect(cluster.state.volumes.get('shop/till-root')?.spec.storageClass).toBe('basic')

  const clone = cluster.ask('CloneVolume', { volume: 'cart', name: 'copy', replicas: 3 }, SHOP)
  await expect(clone).rejects.toThrow('replica count')
  await update(ADMIN, 'Tenant', 'shop', { allowedStorageClasses: ['basic', 'gold'] })

  const unnamed = create(SHOP, 'Volume', 'shelf', { sizeBytes: GIB })
  await expect(unnamed).rejects.toThrow('needs a storage class')
})

it('a tenant can neither read nor search the URL of an image', async () => {
  const { ask, state, term } = cluster
  const hello = { ...replicatingHello('n0', 0), capabilities: ['image'] }
  await term.pipeline.submit(
    stampedCommand({ state, ...createStamps() }, 'RecordHello', 'n0', { hello, address: '' }),
  )

  const url = 'https://images.example/debian.qcow2?signature=secret'
  await create(ADMIN, 'Image', 'debian', { url, sha256: 'ab'.repeat(32), private: false })
  expect(JSON.stringify(await ask('GetImage', { name: 'debian' }, SHOP))).not.toContain('secret')

  const search = { where: [`spec.url=${url}`] }
  expect(await ask('ListImages', search)).toHaveProperty('images')
  expect(await ask('ListImages', search, SHOP)).not.toHaveProperty('images')
})

it('a new tenant does not see the events of a deleted one with the same name', async () => {
  await cluster.ask('DeleteTenant', { name: 'bank' })
  await cluster.clock.advance(1_000)
  await create(ADMIN, 'Tenant', 'bank', { quota: {} })
  expect(await cluster.ask('ListEvents', {}, BANK)).toMatchObject({
    events: [{ reason: 'TenantCreated' }],
  })
})

it('existing resources that violate tenant isolation are reported in the cluster status, and can still be edited', async () => {
  const { admission, pipeline } = cluster.term
  const router = { name: 'door', tenant: 'shop', labels: {}, spec: { networks: ['common'] } }
  await pipeline.submit(admission.plain('CreateRouter', 'controller/older-release', router))
  await createVm(ADMIN, 'till', vmSpec('storage'), 'shop')

  const invalid = () =>
    findingsOf(cluster.state, { now: 0, caExpiresAt: 2 ** 50, members: [], controllers: [] }).find(
      ({ reason }) => reason === 'RecordInvalid',
    )?.summary

  await update(SHOP, 'Router', 'door', { networks: ['common', 'aisle'] })
  expect(invalid()).toContain('router/door, vm/shop/till')
  await update(SHOP, 'Router', 'door', { networks: ['aisle'] })
  await update(SHOP, 'VirtualMachine', 'till', vmSpec('aisle'))
  expect(invalid()).toBeUndefined()
})

it("the target node of a VM migration receives the VM's network port together with its security groups", async () => {
  const { ask, state, term } = cluster
  await create(SHOP, 'SecurityGroup', 'closed', {})
  await createVm(SHOP, 'till', { ...vmSpec('aisle'), runPolicy: 'RUN_POLICY_ALWAYS' })

  const vm = () => state.virtualMachines.get('shop/till')!
  const report = {
    name: 'KubeVirt',
    phase: 'VIRTUAL_MACHINE_PHASE_RUNNING',
    node: vm().status.node,
  }

  await ask('ReportVirtualMachine', { name: 'till', report })
  await ask('MoveVirtualMachine', { name: 'till' })

  const carriers = staleAssignments(state, [{ kind: 'network', name: 'shop/aisle' }])
  await term.pipeline.submit(
    term.admission.plain('TellCarriers', 'controller/carriers', { carriers }),
  )

  for (const node of [vm().status.node, vm().status.targetNode]) {
    expect(desiredItems(state, node).filter(({ kind }) => kind === 'securityGroup')).toMatchObject([
      { spec: { ports: [`${vm().meta.uid}-eth0`] } },
    ])
  }
})
