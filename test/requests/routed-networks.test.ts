/** Routed networks through the API: what tenants may do, quotas, findings and restores. */
import { inspect } from 'node:util'
import { type GetNetworkResponse, NetworkSpec, UpdateNetworkRequest } from '@keelson/shared/api'
import { presentSpecs } from '@keelson/shared/node-items'
import { afterAll, beforeAll, expect, it } from 'vitest'
import type { Client } from '../../cli/src/client/index.ts'
import { enableIpv6 } from '../../cli/src/commands/setup/ipv6.ts'
import { auditedApi } from './audited.ts'
import { type BackupCluster, startBackupCluster } from './backup-cluster.ts'
import { EXTERNAL, network, nic, vm } from './examples.ts'

const CAPABILITIES = ['bgp']
const PREFIX = '2001:db8:100::/64'
const SPEC = {
  ...EXTERNAL,
  sharedWithChildren: true,
  subnets: [
    { cidr: '192.0.2.0/24', gateway: '192.0.2.1' },
    { cidr: '2001:db8::/64', gateway: '2001:db8::1' },
  ],
  routedRanges: ['2001:db8:100::/48'],
}

const BGP = { asn: 64_512, peers: [{ address: '192.0.2.1', asn: 64_500 }] }
const LAN = network('lan', '10.1.0', { ipv6From: 'out' })
const ROUTES = [{ destination: '10.9.0.0/16', virtualMachine: 'vpn' }]
const DISKS = [{ name: 'root', newVolume: { spec: { sizeBytes: 2 ** 20 } } }]

let cluster: BackupCluster
const shop = (method: string, request: object): Promise<object> =>
  cluster.call(method, request, 'shop')

beforeAll(async () => {
  cluster = await startBackupCluster(undefined, 1, CAPABILITIES)
  await cluster.call('CreateNetwork', { name: 'out', spec: { ...SPEC, bgp: BGP } })
  await cluster.call('CreateTenant', { name: 'shop', spec: { quota: { routedPrefixes: 1 } } })
  await cluster.call('CreateTenant', { name: 'rival', spec: { quota: {} } })
  await shop('CreateNetwork', network('lan', '10.1.0'))
  await shop('CreateVirtualMachine', vm('vpn', { ...nic('lan'), disks: DISKS }))
  await shop('CreateRouter', {
    name: 'edge',
    spec: { networks: ['lan'], exit: { network: 'out' }, routes: ROUTES },
  })
})
afterAll(() => cluster[Symbol.asyncDispose]())

it("gives a tenant's existing VM a routed address, and has the BGP speakers announce its prefix", async () => {
  await shop('UpdateNetwork', { ...LAN, expectedGeneration: 1 })
  await cluster.wait(5)

  expect(await shop('GetVirtualMachine', { name: 'vpn' })).toMatchObject({
    virtualMachine: { status: { interfaces: [{ ipAddresses: ['10.1.0.2', '2001:db8:100::2'] }] } },
  })

  const announced = cluster.agents.flatMap(({ desired }) => [
    ...presentSpecs('bgp', desired()?.items ?? []).values(),
  ])

  expect(announced.length).toBeGreaterThan(1)

  for (const { routes } of announced) {
    expect(routes).toEqual([{ destination: PREFIX, nextHop: '2001:db8::2' }])
  }
})

it('a manifest that omits the allocated prefix still matches its network', async () => {
  const { spec } = (await shop('CheckSpec', { kind: 'network', ...LAN })) as { spec: object }
  const { network: stored } = (await shop('GetNetwork', { name: 'lan' })) as GetNetworkResponse
  expect(spec).toEqual(NetworkSpec.toJSON(stored!.spec!))
  expect(JSON.stringify(spec)).toContain(PREFIX)
})

it("enforces a tenant's quota for routed networks", () =>
  expect(shop('CreateNetwork', network('more', '10.2.0', { ipv6From: 'out' }))).rejects.toThrow(
    'has a quota of 1 for routed prefixes',
  ))

it.each([
  [
    'CreateNetwork',
    network('own', '10.2.0', { routedRanges: ['203.0.113.0/24'] }),
    'cannot set routed ranges',
  ],
  ['CreateNetwork', network('own', '10.2.0', { bgp: BGP }), 'cannot set routed ranges or BGP'],
  ['SetNetworkSecrets', { name: 'out', bgpPassword: 'guess' }, /tenant/],
  [
    'CreateRouter',
    { name: 'own', spec: { routes: [{ ...ROUTES[0], virtualMachine: 'shop/vpn' }] } },
    'does not exist',
  ],
  [
    'CreateNetwork',
    {
      name: 'own',
      spec: { ipv6From: 'out', subnets: [{ cidr: PREFIX, gateway: '2001:db8:100::1' }] },
    },
    'overlaps the prefix of network "…"',
  ],
])('refuses another tenant: %s %j', (method, request, message) =>
  expect(cluster.call(method, request, 'rival')).rejects.toThrow(message),
)

it('refuses to stop sharing an external network while a tenant has a prefix from it', () =>
  expect(
    cluster.call('UpdateNetwork', {
      name: 'out',
      spec: { ...SPEC, sharedWithChildren: false },
      expectedGeneration: 1,
    }),
  ).rejects.toThrow('must stay shared'))

it('sends the BGP password only to the nodes that are BGP speakers', async () => {
  const api = auditedApi(cluster)
  const response = await api.call('SetNetworkSecrets', { name: 'out', bgpPassword: 'sesame' })
  await cluster.wait(3)

  const readable = [response, api.entries(), await cluster.call('ListEvents', {})]
  const text = inspect(readable, { depth: null, maxArrayLength: null })
  expect(text).toContain('SetNetworkSecrets')
  expect(text).not.toContain('sesame')
  expect(JSON.stringify(cluster.agents[0]!.desired())).toContain('sesame')
})

it('restores a VM with its address and routes', async () => {
  const { run } = cluster
  await run('CreateBackup', { name: 'monday', virtualMachine: 'vpn' }, 'shop')
  await run('DeleteVirtualMachine', { name: 'vpn' }, 'shop')
  expect(cluster.state.table('router').get('shop/edge')!.spec.routes).toBeUndefined()

  await run('RestoreBackup', { backup: 'monday' }, 'shop')
  expect(await shop('GetRouter', { name: 'edge' })).toMatchObject({
    router: { spec: { routes: ROUTES } },
  })
  expect(
    cluster.state.virtualMachines.get('shop/vpn')!.status.interfaces[0]!.ipAddresses,
  ).toContain('2001:db8:100::2')
  expect(cluster.problems).toEqual([])
})

it.each([
  [['2001:db8:100::/48'], ['10.1.0.2', '2001:db8:100::2']],
  [['2001:db8:200::/48'], ['10.1.0.2', '2001:db8:200::2']],
  [[], ['10.1.0.2']],
])('recovers a VM at a site with the ranges %j', async (routedRanges, addresses) => {
  await using site = await startBackupCluster(cluster.store, 2, CAPABILITIES)
  await site.call('CreateNetwork', { name: 'out', spec: { ...SPEC, routedRanges } })
  await site.call('CreateTenant', { name: 'shop', spec: { quota: {} } })
  await site.wait(5)
  await site.call('AssignBackup', { name: 'monday', tenant: 'shop' })
  await site.run('RestoreBackup', { backup: 'shop/monday' })

  expect(site.state.virtualMachines.get('shop/vpn')!.status.interfaces[0]!.ipAddresses).toEqual(
    addresses,
  )
})

it('a step of "cluster init" sets up routed networking, and can be repeated', async () => {
  await using site = await startBackupCluster()
  await site.call('CreateNetwork', network('uplink', '192.0.2', EXTERNAL))
  await site.call('CreateNetwork', network('default', '10.100.0'))
  await site.call('CreateRouter', {
    name: 'default',
    spec: { networks: ['default'], exit: { network: 'uplink' } },
  })

  const call = ({ path }: { path: string }, request: UpdateNetworkRequest): Promise<object> =>
    path.endsWith('/UpdateNetwork')
      ? site.call('UpdateNetwork', UpdateNetworkRequest.toJSON(request) as object)
      : site.call('GetNetwork', request)

  const names = { external: 'uplink', internal: 'default' }
  for (let run = 0; run < 2; run++) {
    await enableIpv6({ call } as unknown as Client, names, {
      gateway: '2001:db8::1/64',
      range: '2001:db8:100::/48',
    })
  }

  expect(await site.call('GetRouter', { name: 'default' })).toMatchObject({
    router: {
      status: { upstreamRoutes: [{ destination: PREFIX, nextHop: '2001:db8::6b65:0:0:1' }] },
    },
  })
})
