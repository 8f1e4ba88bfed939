import { tenantRequest } from '@keelson/coordinator/testing'
import { afterAll, describe, expect, it } from 'vitest'
import { startCluster } from './cluster.ts'
import { createRoutedVm, EXTERNAL, network, nic, patchSpec, vm } from './examples.ts'

const subnet = (fields: object): object => ({
  name: 'new',
  spec: { subnets: [{ cidr: '10.9.0.0/24', ...fields }] },
})

const mapped = (bridge: string): object => ({ ...EXTERNAL, bridgeMappings: [{ bridge }] })
const NO_GATEWAY = { ...EXTERNAL, subnets: [{ cidr: '192.0.2.0/24' }] }

describe('requests that cannot be carried out', async () => {
  const cluster = await startCluster()
  afterAll(() => cluster[Symbol.asyncDispose]())

  const { call, state } = cluster
  await call('CreateTenant', tenantRequest('shop'))
  await createRoutedVm(cluster)
  await call(
    'CreateNetwork',
    network('jumbo', '10.2.0', { mtuBytes: 9_000, sharedWithChildren: true }),
  )
  await call('CreateNetwork', network('shared', '10.3.0', { sharedWithChildren: true }))
  await call('CreateVirtualMachine', { ...vm('guest', nic('shared')), tenant: 'shop' })

  const node = state.table('router').get('edge')!.status.exitNode
  await call('CreateBridge', { name: 'public', spec: { node } })

  const expectedResourceVersion = state.virtualMachines.get('web')!.meta.resourceVersion

  it.each([
    ['CreateNetwork', 'is the network address', subnet({ gateway: '10.9.0.0' })],
    ['CreateNetwork', 'is the broadcast address', subnet({ gateway: '10.9.0.255' })],
    ['CreateNetwork', 'reserved for multicast', subnet({ cidr: '224.0.1.0/24' })],
    ['CreateNetwork', 'must be between 60 and', subnet({ dhcp: { leaseSeconds: 30 } })],
    ['CreateNetwork', 'bridge_mappings[0].bridge', network('new', '10.9.0', mapped('a,b'))],
    [
      'CreateNetwork',
      'same physical segment',
      { ...network('new', '192.0.2', EXTERNAL), tenant: 'shop' },
    ],
    [
      'CreateNetwork',
      'overlaps network "out"',
      {
        ...network('new', '192.0.2', { ...mapped('public'), physicalNetwork: 'alias' }),
        tenant: 'shop',
      },
    ],
    ['UpdateNetwork', 'router "edge" needs an IPv4 gateway', { name: 'out', spec: NO_GATEWAY }],
    ['UpdateNetwork', 'would lose its bridge', network('out', '192.0.2', mapped('missing'))],
    ['UpdateNetwork', 'needs a link MTU of 1558', network('lan', '10.1.0', { mtuBytes: 1_500 })],
    ['UpdateNetwork', 'must stay shared', network('shared', '10.3.0')],
    [
      'UpdateNode',
      'would lose its bridge',
      { name: node, setLabels: { 'network.keelson.io/public': 'false' } },
    ],
    ['DeleteBridge', 'would lose its bridge', { name: 'public', node }],
    ['CreateBridge', 'of its own name', { name: 'br0', spec: { node, ports: ['br0'] } }],
    ['CreateVirtualMachine', 'no subnet for fd00::9', vm('new', nic('lan', 'fd00::9'))],
    [
      'UpdateVirtualMachine',
      'cannot carry network "jumbo"',
      {
        ...vm('guest', nic('jumbo')),
        expectedResourceVersion: state.virtualMachines.get('shop/guest')!.meta.resourceVersion,
      },
    ],
    ['UpdateVirtualMachine', 'floating IP 192.0.2.9', { ...vm('web'), expectedResourceVersion }],
  ])('%s is refused: %s', (method, reason, request) =>
    expect(call(method, request)).rejects.toThrow(reason),
  )

  it('does not place a VM where the links are too small for its MTU', () =>
    expect(call('CreateVirtualMachine', vm('new', nic('jumbo')))).rejects.toMatchObject({
      details: expect.arrayContaining([
        expect.stringContaining('link MTU of 9058, and eth0 has 1500'),
      ]),
    }))
})

it('lets two networks divide one subnet of a physical segment', async () => {
  await using cluster = await startCluster()

  for (const [name, range] of [
    ['shop', '10.0.0.2-10.0.0.99'],
    ['bank', '10.0.0.100-10.0.0.254'],
  ]) {
    const subnets = [{ cidr: '10.0.0.0/24', gateway: '10.0.0.1', excludedRanges: [range] }]
    await cluster.call('CreateTenant', tenantRequest(name!))
    await cluster.call('CreateNetwork', { name, tenant: name, spec: { ...EXTERNAL, subnets } })
  }

  expect(cluster.state.table('network').size).toBe(2)
})

it('runs a VM on a node bridge without a MAC address in its spec', async () => {
  await using cluster = await startCluster()
  await cluster.call('CreateVirtualMachine', vm('web', nic('br-ex')))
  expect(cluster.problems).toEqual([])
  expect(cluster.state.virtualMachines.get('web')!.status.phase).toBe('Running')
})

it('releases the floating IP of a deleted VM', async () => {
  await using cluster = await startCluster()
  await createRoutedVm(cluster)
  await cluster.call('DeleteVirtualMachine', { name: 'web' })
  await cluster.call('CreateVirtualMachine', vm('web', nic('lan')))
  expect(JSON.stringify(cluster.agents.map((agent) => agent.desired()))).not.toContain('192.0.2.9')
  await cluster.call('CreateVirtualMachine', vm('next', nic('out', '192.0.2.9')))
})

it('the coordinator starts although a stored external network has no gateway, and reports its router as invalid', async () => {
  await using cluster = await startCluster()
  await createRoutedVm(cluster)

  const subnets = [{ cidr: '192.0.2.0/24', gateway: '', excludedRanges: [] }]
  await cluster.restart(patchSpec(await cluster.records(), 'network/out', { subnets }))
  await cluster.connect()
  expect(await cluster.findings()).toMatchObject([{ summary: 'router/edge is no longer valid' }])
  await cluster.call('UpdateNetwork', network('out', '192.0.2', EXTERNAL))
  expect([await cluster.findings(), cluster.problems]).toEqual([[], []])
})

it('sends nodes no change of their desired state after a coordinator restart', async () => {
  await using cluster = await startCluster()
  await createRoutedVm(cluster)

  // A store is loaded in order of name, which is not the order of creation.
  for (const name of ['b', 'a']) {
    await cluster.call('CreateVirtualMachine', vm(name, nic('lan')))
    await cluster.call('CreateSecurityGroup', { name, spec: {} })
  }

  const before = cluster.agents.map((agent) => agent.desired()!.generation)
  await cluster.restart(await cluster.records())
  await cluster.connect()
  expect(cluster.agents.map((agent) => agent.desired()!.generation)).toEqual(before)
})

describe('packet traces', async () => {
  const cluster = await startCluster()
  afterAll(() => cluster[Symbol.asyncDispose]())

  const { call } = cluster
  await createRoutedVm(cluster)
  await call('CreateNetwork', network('far', '10.2.0'))
  await call('CreateRouter', { name: 'peer', spec: { networks: ['far'], peers: ['edge'] } })

  const { spec } = cluster.state.table('router').get('edge')!
  await call('UpdateRouter', { name: 'edge', spec: { ...spec, peers: ['peer'] } })
  await call('CreateVirtualMachine', vm('db', nic('far')))
  await call('CreateVirtualMachine', vm('client', nic('out')))

  const protocol = 'TRAFFIC_PROTOCOL_TCP'
  const ingress = { direction: 'TRAFFIC_DIRECTION_INGRESS', protocol }
  const rules = [
    { ...ingress, fromPort: 1, groups: ['web'] },
    { ...ingress, fromPort: 2, cidrs: ['192.0.2.0/24'] },
  ]

  for (const name of ['web', 'db', 'client']) {
    await call('CreateSecurityGroup', { name, spec: { machineSelector: `app=${name}`, rules } })
  }

  it('rest on the same rules that nodes receive: the security group lists the address of the VM behind the peer router', () => {
    const specs = cluster.agents
      .flatMap((agent) => agent.desired()!.items ?? [])
      .map((item) => item.spec)

    const group = specs.find((one) => 'rules' in one && 'name' in one && one.name === 'db')
    expect(group).toMatchObject({ rules: [{ peers: ['10.1.0.2'] }, {}] })
  })

  it.each([
    ['a group behind a peer router', 'web', 'db', 1, true],
    ['a group behind SNAT', 'web', 'client', 1, false],
    ['the address after SNAT', 'web', 'client', 2, true],
    ['an open port of a floating IP', 'client', '192.0.2.9', 2, true],
    ['a closed port of a floating IP', 'client', '192.0.2.9', 3, false],
    ['an unassigned address', 'web', '10.1.0.77', 1, false],
    ['the gateway of an external network', 'client', '198.51.100.1', 1, true],
  ])('follow %s', async (_, from, to, port, arrives) => {
    expect(await call('TracePackets', { from, to, port, protocol })).toMatchObject({ arrives })
  })
})

it('routes a network whose name is also a built-in property of JavaScript objects', async () => {
  await using cluster = await startCluster()
  await cluster.call('CreateNetwork', network('constructor', '10.1.0'))
  await cluster.call('CreateVirtualMachine', vm('web', nic('constructor')))
  await cluster.call('CreateRouter', { name: 'edge', spec: {} })
  await cluster.call('UpdateRouter', { name: 'edge', spec: { networks: ['constructor'] } })
  expect(cluster.problems).toEqual([])
})
