import type { DesiredItem } from '@keelson/shared/model'
import { type BalancerSpec, decodeItem } from '@keelson/shared/node-items'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import {
  connectBridges,
  createTenant,
  createTestNodes,
  type Guest,
  gatewayVia,
  routerItem,
  type TestNode,
  type TestNodes,
} from './testing/index.ts'

const web = createTenant('web', 51, 1)
const data = createTenant('data', 52, 2)
/** Of another tenant. */
const far = createTenant('far', 61, 3)

/** Subnets without a name server. */
const dhcp = { leaseSeconds: 60, dnsServers: [], searchDomains: [], ntpServers: [], routes: [] }
const NAMELESS = [
  { cidr: '10.1.0.0/24', gateway: '10.1.0.1', dhcp },
  { cidr: 'fd00:1::/64', gateway: '', dhcp },
]

/** Port 80 of an address, for guests by their numbers in the first network. */
function balancer(address: string, numbers: readonly number[], network = web.uid): BalancerSpec {
  const isSix = address.includes(':')
  const targets = numbers.map((number) =>
    isSix ? `[fd00:1::${number}]:80` : `10.1.0.${number}:80`,
  )

  const ports = [{ protocol: 'Tcp', port: 8080, targets }] as const
  return { uid: `balancer-${address}`, address, network, ports, isChecked: true }
}

function withProbes(item: DesiredItem): DesiredItem {
  const spec = decodeItem('router', 'spec', item.spec)
  const interfaces = spec.interfaces.map((one, index) => ({
    ...one,
    probeAddresses: [`10.${index + 1}.0.250`, `fd00:${index + 1}::250`],
  }))

  return { ...item, spec: { ...spec, interfaces } }
}

describe('network services on two nodes', () => {
  let world: TestNodes
  let [h1, h2]: readonly TestNode[] = []
  let [first, second, third, stranger]: readonly Guest[] = []

  /** Numbers of the guests that share the work. */
  let members: readonly number[] = [11, 12]
  let peers: readonly string[] = []

  function items(node: TestNode): readonly DesiredItem[] {
    const balancers = [
      balancer('10.1.0.200', members),
      balancer('fd00:1::200', members),
      balancer('192.0.2.12', members, ''),
    ]

    const farInterfaces = routerItem(72, [far], node, undefined, { peers: ['router-71'] })
    const [own] = decodeItem('router', 'spec', farInterfaces.spec).interfaces
    const interfaces = [{ ...own, addresses: ['10.3.0.1/24', 'fd00:3::1/64'] }]
    return [
      web.network(node, { domain: 'shop.internal', subnets: NAMELESS }),
      data.network(node),
      far.network(node),
      web.port(11, h1!),
      web.port(12, h2!),
      data.port(13, h1!),
      far.port(21, h2!),
      withProbes(routerItem(71, [web, data], node, gatewayVia(h1!, 81), { balancers, peers })),
      { ...farInterfaces, spec: { ...farInterfaces.spec, interfaces } },
    ]
  }

  beforeAll(async () => {
    world = await createTestNodes(2)
    ;[h1, h2] = world.hosts
    connectBridges(h1!, h2!)
    await world.want(items)

    const guests = [web.plug(11, h1!), web.plug(12, h2!), data.plug(13, h1!), far.plug(21, h2!)]

    ;[first, second, third, stranger] = await Promise.all(guests)
  })
  afterAll(() => world.stop())

  /** Who answers when an address is asked again and again. */
  async function answersTo(from: Guest, address: string): Promise<readonly string[]> {
    const answers = new Set<string>()
    for (let round = 0; round < 12; round++) answers.add(await from.ask(address, 8080))
    return [...answers].sort()
  }

  it('a load balancer spreads connections over all its backends', async () => {
    const all = [first!.name, second!.name]
    // From the network that it is in, by one of those that answer, and from another network.
    for (const address of ['10.1.0.200', 'fd00:1::200']) {
      for (const from of [first!, second!, third!]) {
        await expect.poll(() => answersTo(from, address)).toEqual(all)
      }
    }
  })

  it('a load balancer also works on an external address', async () => {
    const outside = await h2!.plug({
      name: 'outside',
      bridge: 'br-ext',
      macAddress: '02:00:00:00:00:01',
      addresses: ['192.0.2.1/24'],
    })

    const all = [first!.name, second!.name]
    await expect.poll(() => answersTo(outside, '192.0.2.12')).toEqual(all)
    await expect.poll(() => answersTo(third!, '192.0.2.12')).toEqual(all)
  })

  it('a load balancer backend that fails its health check is reported, and gets no traffic from its own node', async () => {
    // Its answers get lost.
    const lose = ['route', 'add', 'blackhole']
    await second!.run('ip', ...lose, '10.1.0.250')
    await second!.run('ip', '-6', ...lose, 'fd00:1::250')

    const told = () => h2!.told().observed.find(({ uid }) => uid === 'router-71')?.status
    const silent = ['10.1.0.12:80', '[fd00:1::12]:80']
    await expect.poll(told).toEqual({ silent })
    expect(await answersTo(stranger!, '10.1.0.200')).toEqual([''])
    await second!.run('ip', 'route', 'del', 'blackhole', '10.1.0.250')
    await second!.run('ip', '-6', 'route', 'del', 'blackhole', 'fd00:1::250')
    await expect.poll(told).toEqual({})
  })

  it('a backend that is removed from a load balancer gets no more traffic', async () => {
    members = [12]
    await world.want(items)
    await expect.poll(() => answersTo(third!, '10.1.0.200')).toEqual([second!.name])
    members = []
    await world.want(items)
    await expect.poll(() => answersTo(third!, '10.1.0.200')).toEqual([''])
  })

  it('routers are peered once both sides request it', async () => {
    expect(await third!.ask('10.3.0.21')).toBe('')
    peers = ['router-72']
    await world.want(items)

    for (const address of ['10.3.0.21', 'fd00:3::21']) {
      await expect.poll(() => third!.ask(address)).toBe(stranger!.name)
    }

    await expect.poll(() => stranger!.ask('10.1.0.11')).toBe(first!.name)
    peers = []
    await world.want(items)
    await expect.poll(() => third!.ask('10.3.0.21')).toBe('')
  })

  it('guests resolve each other by name', async () => {
    const lookUp = (name: string) =>
      third!.run('busybox', 'nslookup', name, '10.2.0.1').catch(String)

    await expect.poll(() => lookUp('web-11.shop.internal')).toContain('10.1.0.11')
    expect(await lookUp('web-12.shop.internal')).toContain('fd00:1::12')
    expect(await lookUp('10.1.0.12')).toContain('web-12.shop.internal')

    const { dns, search, staticroutes } = await first!.askDhcp()
    expect({ dns, search }).toEqual({ dns: '169.254.0.53', search: 'shop.internal' })
    expect(staticroutes).toContain('169.254.0.53/32 0.0.0.0')
    await first!.run('ip', 'route', 'add', dns!, 'dev', 'eth0')

    const told = await first!.run('busybox', 'nslookup', 'web-12.shop.internal', dns!)
    expect(told).toContain('10.1.0.12')
  })
})
