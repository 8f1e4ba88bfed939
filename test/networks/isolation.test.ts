/**
 * What tenants reach, with real packets. The coordinator drives real OVN on a node with a
 * bridged uplink. A stand-in server on the nodes' subnet, and one outside, answer over HTTP.
 */
import { join } from 'node:path'
import { admitTenantSpec } from '@keelson/coordinator/kinds'
import { deriveDesiredState } from '@keelson/coordinator/nodes/dispatch'
import { TenantSpec } from '@keelson/shared/api'
import { tenantSpecCodec } from '@keelson/shared/codec'
import type { HardwareSection, SecurityRule } from '@keelson/shared/model'
import { afterAll, beforeAll, expect, it } from 'vitest'
import {
  createTestNodes,
  type Guest,
  type TestNode,
  type TestNodes,
} from '../../agent/src/networks/ovn/testing/index.ts'
import { bridges, createRoutedWorld, EXIT, GATEWAYS, subnet } from './routed-world.ts'

const NODE = GATEWAYS[0]!
/** All are addresses of the stand-in server. The first three are in the nodes' subnet. */
const [NAS, DNS, BALANCER] = ['192.0.2.50', '192.0.2.53', '192.0.2.60']
const [BMC, OUTSIDE] = ['172.16.0.9', '203.0.113.2']
const ANY = { protocol: 'Any', fromPort: 0, toPort: 0, cidrs: [], groups: [] } as const

const world = createRoutedWorld()
let nodes: TestNodes
let node: TestNode
let server: Guest
let [admin, web, db, direct]: readonly Guest[] = []

async function dispatch(): Promise<void> {
  world.tell()
  await nodes.want(() => deriveDesiredState(world.state, NODE).items ?? [])
}

function set(values: Readonly<Record<string, string>>): Promise<void> {
  world.run('UpdateSettings', 'settings', { values })
  return dispatch()
}

const vmOf = (name: string) =>
  [...world.state.virtualMachines.values()].find(({ meta }) => meta.name === name)!

const addressOf = (name: string): string => vmOf(name).status.interfaces[0]!.ipAddresses[0]!

function plug(name: string): Promise<Guest> {
  const { meta, status } = vmOf(name)
  return node.plug({
    name,
    port: `${meta.uid}-eth0`,
    macAddress: status.interfaces[0]!.macAddress,
    addresses: [`${addressOf(name)}/24`],
    gateway: addressOf(name).replace(/\d+$/, '1'),
  })
}

const TARGETS = [
  `${NAS}:80`,
  `${NAS}:8080`,
  `${BMC}:80`,
  `${DNS}:80`,
  `${DNS}:53`,
  `${BALANCER}:80`,
  `${OUTSIDE}:80`,
]

/** The targets that answer. */
async function reachedBy(guest: Guest): Promise<readonly string[]> {
  const answers = TARGETS.map((target) =>
    guest.run('timeout', '2', 'busybox', 'wget', '-qO-', `http://${target}/name`).then(
      () => [target],
      () => [],
    ),
  )

  return (await Promise.all(answers)).flat()
}

function createGroup(name: string, machineSelector: string, rules: readonly SecurityRule[]): void {
  const spec = { machineSelector, rules }
  world.run('CreateSecurityGroup', name, { name, labels: {}, tenant: 'shop', spec })
}

beforeAll(async () => {
  nodes = await createTestNodes(1, [NODE])
  node = nodes.hosts[0]!
  node.vswitch.vsctl('add-br', 'br-ext', '--', 'set', 'Bridge', 'br-ext', 'datapath_type=netdev')
  server = await node.plug({
    name: 'server',
    bridge: 'br-ext',
    macAddress: '02:00:00:00:00:01',
    addresses: [...['192.0.2.1', NAS, DNS, BALANCER].map((one) => `${one}/24`), BMC, OUTSIDE],
  })
  server.serve('busybox', 'httpd', '-f', '-p', '53', '-h', join(node.runDirectory, '../server'))

  const links = [{ name: 'br-ext', ipSubnets: ['192.0.2.0/24'] }]
  const section = {
    ...bridges(['br-ext', 'with-subnet']),
    facts: { links },
  } as unknown as HardwareSection

  world.run('RecordInventory', NODE, { node: NODE, sections: [section] })
  world.run('RecordInventory', 'other', { node: GATEWAYS[1]!, sections: [bridges([])] })
  world.run('MakeTenants', 'root', { tenants: [{ name: 'root', uid: world.stamp('root').uid }] })
  world.run('CreateTenant', 'shop', {
    name: 'shop',
    labels: {},
    spec: admitTenantSpec(
      'shop',
      tenantSpecCodec.read(TenantSpec.fromPartial({ quota: {} }), 'spec'),
    ),
  })

  const dhcp = { leaseSeconds: 0, dnsServers: [DNS], searchDomains: [], ntpServers: [], routes: [] }
  world.network('default', { subnets: [{ ...subnet('10.100.0.0/24'), dhcp }] })
  world.router('default', { networks: ['default'], exit: EXIT })
  world.vm('admin', NODE, ['default'])

  // A tenant's own choice of a DNS server opens nothing.
  const own = { ...subnet('10.1.0.0/24'), dhcp: { ...dhcp, dnsServers: [NAS] } }
  world.network('lan', { subnets: [own] }, 'shop')
  world.network('back', { subnets: [subnet('10.2.0.0/24')] }, 'shop')
  world.vm('web', NODE, ['lan'], 'shop')
  world.vm('db', NODE, ['back'], 'shop')
  world.vm('direct', NODE, ['public'], 'shop')

  const floatingAddresses = [{ virtualMachine: 'web', address: '192.0.2.150' }]
  world.router('edge', { networks: ['lan', 'back'], exit: { ...EXIT, floatingAddresses } }, 'shop')

  await set({ 'network.load-balancer-range': `${BALANCER}-192.0.2.70` })
  ;[admin, web, db, direct] = await Promise.all(['admin', 'web', 'db', 'direct'].map(plug))
})

afterAll(() => nodes?.stop())

const BY_DEFAULT = [`${DNS}:53`, `${BALANCER}:80`, `${OUTSIDE}:80`]

it("a tenant's VM reaches DNS, load balancers and the outside, but no server on the LAN", async () => {
  await expect.poll(() => reachedBy(admin!)).toEqual(TARGETS)

  for (const guest of [web!, db!, direct!]) {
    await expect.poll(() => reachedBy(guest)).toEqual(BY_DEFAULT)
  }
})

it("it still reaches its other networks, and answers the LAN's clients", async () => {
  await expect.poll(() => web!.ask(addressOf('db'))).toBe('db')
  await expect.poll(() => server.ask('192.0.2.150')).toBe('web')
  await expect.poll(() => server.ask(addressOf('direct'))).toBe('direct')
  expect(await web!.askDhcp()).toMatchObject({ ip: addressOf('web') })
})

it('the administrator can allow one service, or everything', async () => {
  await set({ 'network.tenant-lan-access': `${NAS}:8080` })
  await expect.poll(() => reachedBy(web!)).toEqual([`${NAS}:8080`, ...BY_DEFAULT])

  await set({ 'network.tenant-lan-access': 'all' })
  await expect.poll(() => reachedBy(web!)).toEqual(TARGETS)

  await set({ 'network.tenant-lan-access': '' })
  await expect.poll(() => reachedBy(web!)).toEqual(BY_DEFAULT)
})

it('a security group can narrow that, but not widen it', async () => {
  createGroup('out', 'name=web', [{ ...ANY, direction: 'Egress', cidrs: ['192.0.2.0/24'] }])
  await dispatch()
  await expect.poll(() => reachedBy(web!)).toEqual([`${DNS}:53`, `${BALANCER}:80`])
})

it('a VM that has left its last group stays closed in the directions that it closed', async () => {
  createGroup('db', 'name=db', [{ ...ANY, direction: 'Ingress' }])
  world.vm('client', NODE, ['back'], 'shop')
  await dispatch()
  const client = await plug('client')
  await expect.poll(() => client.ask(addressOf('db'))).toBe('db')

  for (const name of ['db', 'out']) world.run('DeleteSecurityGroup', name, { name })
  await dispatch()

  await expect.poll(() => client.ask(addressOf('db'))).toBe('')
  await expect.poll(() => reachedBy(db!)).toEqual(BY_DEFAULT)
  expect(await reachedBy(web!)).toEqual([])
  expect(await server.ask('192.0.2.150')).toBe('')
})
