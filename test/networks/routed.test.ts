/** The coordinator's rules for routed ranges, prefixes, static routes and BGP. */
import { admitNetworkSpec, networks, tracePackets } from '@keelson/coordinator/kinds'
import { deriveDesiredState } from '@keelson/coordinator/nodes/dispatch'
import { convergedReport, NODES } from '@keelson/coordinator/testing'
import type { NetworkSpec, ObservedItem } from '@keelson/shared/model'
import { presentSpecs } from '@keelson/shared/node-items'
import { beforeEach, describe, expect, it } from 'vitest'
import { bgpDivergences } from '../../coordinator/src/kinds/networks/network/bgp-convergence.ts'
import { routers } from '../../coordinator/src/kinds/networks/router/resource.ts'
import {
  bridges,
  createRoutedWorld,
  EXIT,
  GATEWAYS,
  PUBLIC,
  type RoutedWorld,
  subnet,
} from './routed-world.ts'

const [FIRST, SECOND] = GATEWAYS as [string, string]
const PEER = { address: '192.0.2.1', asn: 64_500 }
const BGP = { asn: 64_512, peers: [PEER], nodeSelector: '', bfd: false, multihop: false }
const LAN = { subnets: [subnet('10.1.0.0/24')], ipv6From: 'public' }

let world: RoutedWorld

const stored = (name: string) => world.state.table('network').get(name)!
const prefixOf = (name: string): string | undefined => stored(name).spec.subnets.at(-1)?.cidr
const itemsOf = (node: string) => deriveDesiredState(world.state, node).items ?? []
const sight = (isTenant = false) => ({ state: world.state, isTenant, presence: () => undefined })
const routerStatus = (name: string) =>
  routers.present!(world.state.table('router').get(name)!, sight()).status

const addressesOf = (vm: string) =>
  world.state.virtualMachines.get(vm)!.status.interfaces[0]!.ipAddresses

function reserve(name: string, address = '', virtualMachine = ''): string {
  world.run('CreateFloatingIp', name, {
    name,
    labels: {},
    spec: { network: 'public', address, virtualMachine },
  })

  return world.state.table('floatingIp').get(name)!.status.address
}

/** Lets a node report its items as done, apart from `bgp`. */
function report(node: string, bgp: Partial<ObservedItem> = {}): void {
  const observed = convergedReport(world.state, node)
  const items = (observed.items ?? []).map((item) =>
    item.kind === 'bgp' ? { ...item, ...bgp } : item,
  )

  world.run('RecordObserved', node, { node, observed: { ...observed, items } })
}

beforeEach(() => {
  world = createRoutedWorld()
})

describe('routed ranges', () => {
  const v4Only = { subnets: [subnet('192.0.2.0/24')] }

  it.each<[Partial<NetworkSpec>, string]>([
    [{ routedRanges: ['198.51.100.1/24'] }, 'did you mean "198.51.100.0/24"'],
    [{ routedRanges: ['2001:db8:100::/80'] }, 'smaller than the /64'],
    [{ routedRanges: ['0.0.0.0/0'] }, 'reserved for'],
    [{ routedRanges: ['192.0.0.0/16'] }, "overlaps the network's own subnet 192.0.2.0/24"],
    [
      { routedRanges: ['198.51.100.0/24', '198.51.0.0/16'] },
      '198.51.0.0/16 overlaps 198.51.100.0/24',
    ],
    [v4Only, 'needs an IPv6 subnet with a gateway'],
    [{ ipv6From: 'public' }, 'applies only to overlay networks'],
    [{ routedRanges: [], bgp: BGP }, 'no routed range to announce'],
    [{ bgp: { ...BGP, asn: 0 } }, 'not a usable AS number'],
    [{ bgp: { ...BGP, peers: [] } }, 'at least one peer'],
    [{ bgp: { ...BGP, peers: [PEER, PEER] } }, 'listed twice'],
    [{ bgp: { ...BGP, peers: [{ ...PEER, address: '192.0.2.1; }' }] } }, 'is not an IP address'],
    [{ bgp: { ...BGP, bfd: true, multihop: true } }, 'needs directly connected peers'],
  ])('refuse %j', (changes, message) => {
    expect(() => world.network('public', { ...PUBLIC, ...changes })).toThrow(message)
  })

  it('cannot overlap those of another external network, or its subnets', () => {
    const other = {
      kind: 'Flat',
      physicalNetwork: 'other',
      subnets: [subnet('203.0.113.0/24')],
    } as const

    expect(() => world.network('other', { ...other, routedRanges: ['198.51.100.0/24'] })).toThrow(
      '198.51.100.0/24 of network "other" overlaps 198.51.100.8/30 of network "public"',
    )
    expect(() =>
      world.network('other', { ...other, subnets: [subnet('198.51.100.0/24')] }),
    ).toThrow('198.51.100.0/24 of network "other" overlaps 198.51.100.8/30 of network "public"')
  })

  it('supply floating IPs until they are used up; an address of the external subnet must be requested explicitly', () => {
    expect(reserve('wished', '198.51.100.9')).toBe('198.51.100.9')
    expect(['a', 'b', 'c'].map((name) => reserve(name))).toEqual([
      '198.51.100.8',
      '198.51.100.10',
      '198.51.100.11',
    ])
    expect(() => reserve('d')).toThrow('no address left in its routed ranges')
    expect(() => reserve('d', '198.51.100.9')).toThrow('is taken')
    expect(reserve('d', '192.0.2.200')).toBe('192.0.2.200')
  })

  it('cannot be removed while anything is allocated from them', () => {
    reserve('www')
    world.network('lan', LAN)

    const keep = (routedRanges: readonly string[]) => () =>
      world.network('public', { ...PUBLIC, routedRanges })

    expect(keep(['2001:db8:100::/62'])).toThrow('uses 198.51.100.8')
    expect(keep(['198.51.100.8/30'])).toThrow(
      'must keep routing 2001:db8:100::/64, which network "lan" uses',
    )

    world.run('DeleteFloatingIp', 'www', { name: 'www' })
    expect(() => world.run('DeleteNetwork', 'public', { name: 'public' })).toThrow(
      'provides the IPv6 prefix of 1 network',
    )
  })
})

describe('a routed prefix', () => {
  it('is kept when the request is repeated, and when an older client omits the ipv6From field', () => {
    world.network('lan', LAN)
    const { meta, spec } = stored('lan')
    const { ipv6From: _, ...old } = spec
    world.run('CreateNetwork', 'lan', {
      name: 'lan',
      labels: {},
      spec: admitNetworkSpec({ ...old, ...LAN }),
    })
    world.network('lan', LAN)
    world.network('lan', old)
    expect(stored('lan')).toMatchObject({ spec, meta: { generation: meta.generation } })
  })

  it('is the last to be allocated again after it is released', () => {
    for (const name of ['a', 'b']) world.network(name, { ipv6From: 'public' })
    world.network('a', { ...stored('a').spec, ipv6From: '' })
    for (const name of ['c', 'd', 'e']) world.network(name, { ipv6From: 'public' })
    expect(['c', 'd', 'e'].map(prefixOf)).toEqual([
      '2001:db8:100:2::/64',
      '2001:db8:100:3::/64',
      '2001:db8:100::/64',
    ])
    expect(() => world.network('f', { ipv6From: 'public' })).toThrow('no /64 left')
  })

  it('cannot be claimed twice, outside the range, or as a private subnet behind the gateway', () => {
    world.network('lan', LAN)
    const claim = (cidr: string) => () =>
      world.network('mine', { subnets: [subnet(cidr)], ipv6From: 'public' })

    expect(claim('2001:db8:100::/64')).toThrow(
      'of network "mine" overlaps the prefix of network "lan"',
    )
    expect(claim('2001:db8:200::/64')).toThrow('is not in a routed range')

    world.network('mine', { subnets: [subnet('2001:db8:100:1::/64')] })
    expect(() => world.router('edge', { networks: ['mine'], exit: EXIT })).toThrow(
      '2001:db8:100:1::/64 of "mine" overlaps the routed range 2001:db8:100::/62 of "public"',
    )
  })

  it("gives the network's existing VMs IPv6 addresses, and their router an upstream route", () => {
    world.network('lan', { subnets: LAN.subnets })
    world.router('edge', { networks: ['lan'], exit: EXIT })
    for (const name of ['web', 'db']) world.vm(name, FIRST, ['lan'])
    expect(routerStatus('edge').exitIpv6Address).toBeUndefined()

    world.network('lan', LAN)
    world.tell()
    expect(['web', 'db'].map(addressesOf)).toEqual([
      ['10.1.0.2', '2001:db8:100::2'],
      ['10.1.0.3', '2001:db8:100::3'],
    ])
    expect(routerStatus('edge')).toMatchObject({
      upstreamRoutes: [{ destination: '2001:db8:100::/64', nextHop: '2001:db8::2' }],
      usesBgp: false,
    })
    expect(() => world.network('lan', { ...LAN, slaac: true })).toThrow(
      'which SLAAC would not give it',
    )
  })
})

describe('static routes', () => {
  const route =
    (destination: string, virtualMachine = 'vpn') =>
    () =>
      world.router('edge', {
        networks: ['lan'],
        exit: EXIT,
        routes: [{ destination, virtualMachine }],
      })

  beforeEach(() => {
    world.network('lan', LAN)
    world.network('far', { subnets: [subnet('10.2.0.0/24')] })
    world.vm('vpn', FIRST, ['lan'])
    world.vm('stranger', FIRST, ['far'])
  })

  it.each([
    [
      '10.0.0.0/8',
      'the route to 10.0.0.0/8 of router "edge" overlaps 10.1.0.0/24 of network "lan"',
    ],
    ['198.51.100.8/32', 'overlaps 198.51.100.8/30 of network "public"'],
    ['2001:db8:100:3::/64', 'overlaps 2001:db8:100::/62 of network "public"'],
    ['192.0.2.1/32', 'overlaps 192.0.2.0/24 of network "public"'],
    ['169.254.0.0/16', 'reserved for the metadata service'],
  ])('cannot lead to %s', (destination, message) => expect(route(destination)).toThrow(message))

  it("need a next-hop VM in one of the router's networks, and cannot overlap a peer router's subnet", () => {
    expect(route('10.9.0.0/16', 'stranger')).toThrow('needs VM "stranger" in one of')

    const routes = [{ destination: '10.2.0.0/16', virtualMachine: 'vpn' }]
    world.router('edge', { networks: ['lan'], routes, peers: ['other'] })
    expect(() => world.router('other', { networks: ['far'], peers: ['edge'] })).toThrow(
      'the route to 10.2.0.0/16 of router "edge" overlaps a subnet of peer router "other"',
    )
  })

  it("allow outbound traffic from a route's destination range only if the gateway applies SNAT to it", () => {
    const routes = ['10.9.0.0/16', 'fd00:9::/64'].map((destination) => ({
      destination,
      virtualMachine: 'vpn',
    }))

    function allowed(keepSources: boolean): unknown {
      world.router('edge', { networks: ['lan'], exit: { ...EXIT, keepSources }, routes })
      world.tell()
      return [...presentSpecs('router', itemsOf(FIRST)).values()][0]?.exit?.allowedRanges
    }

    expect(allowed(false)).toEqual(['10.1.0.0/24', '10.9.0.0/16', '2001:db8:100::/64'])
    expect(allowed(true)).toEqual(['10.1.0.0/24', '2001:db8:100::/64'])
  })

  it('are not inherited by a new VM with the name of their former next-hop VM', () => {
    route('10.9.0.0/16')()
    world.run('DeleteVirtualMachine', 'vpn', { name: 'vpn', keepVolumes: false, force: true })
    expect(world.state.table('router').get('edge')!.spec.routes).toBeUndefined()
  })
})

describe('traces', () => {
  function explain(from: string, to: string): string {
    const { arrives, steps } = tracePackets(world.state, { from, to, protocol: 'Tcp', port: 80 })
    return `${arrives}: ${steps.map(({ message }) => message).join('; ')}`
  }

  it('follow routed IPv6, routed floating IPs and static routes', () => {
    world.network('lan', LAN)
    world.network('far', { subnets: [subnet('10.2.0.0/24')], ipv6From: 'public' })
    for (const name of ['web', 'vpn']) world.vm(name, FIRST, ['lan'])
    world.vm('db', SECOND, ['far'])
    world.router('edge', {
      networks: ['lan'],
      exit: EXIT,
      routes: [{ destination: '10.9.0.0/16', virtualMachine: 'vpn' }],
    })
    world.router('other', { networks: ['far'], exit: EXIT })

    const floating = reserve('www', '', 'db')
    world.tell()
    for (const node of GATEWAYS) report(node)

    expect(explain('web', '2001:db8:ffff::2')).toMatch(/^true.*as 2001:db8:100::2$/)
    expect(explain('web', addressesOf('db')[1]!)).toMatch(
      /^false.*only if a security group allows them$/,
    )
    expect(explain('web', addressesOf('vpn')[1]!)).toMatch(/^true/)
    expect(explain('web', floating)).toMatch(/^true.*forwards floating IP 198.51.100.8 to db/)
    expect(explain('web', '10.9.1.1')).toMatch(/^true.*routes 10.9.0.0\/16 to vpn/)
  })
})

describe('the addresses of BGP speakers', () => {
  const speakers = () => networks.present!(stored('public'), sight()).status.bgpSpeakers!
  const addresses = () => speakers().map((speaker) => speaker.addresses?.join() ?? '')
  const linkOf = (node: string) => [...presentSpecs('bgp', itemsOf(node)).values()][0]?.link

  function record(node: string, names: readonly string[], address = '10.77.0.9'): void {
    world.run('RecordInventory', node, { node, sections: [bridges(names, address)] })
    world.tell()
  }

  beforeEach(() => {
    for (const node of GATEWAYS) record(node, ['br-ext'])
  })

  it('come from the subnet, last through a reboot, and go to no router until BGP is off', () => {
    world.network('public', { ...PUBLIC, bgp: BGP })
    expect(addresses()).toEqual(['192.0.2.254', '192.0.2.253'])

    record(FIRST, ['eth0'])
    world.router('edge', { networks: [], exit: EXIT })
    expect(world.state.table('router').get('edge')!.status.exitAddress).toBe('192.0.2.100')

    record(NODES[2]!, ['br-ext'])
    record(FIRST, ['br-ext'])
    expect(addresses()).toEqual(['192.0.2.254', '192.0.2.253', '192.0.2.252'])
    expect(linkOf(FIRST)).toEqual({ bridge: 'br-ext', vlanId: 0, addresses: ['192.0.2.254/24'] })
    expect(world.state.plugged.of('public').addresses).toContain('192.0.2.254')

    world.network('public', PUBLIC)
    expect([...world.state.plugged.of('public').addresses]).toEqual(['192.0.2.100'])
  })

  it("are not assigned to a node that has its own, and do not prevent the network's deletion", () => {
    record(FIRST, ['br-ext'], '192.0.2.21')
    world.network('public', { ...PUBLIC, bgp: BGP })
    world.tell()
    expect(addresses()).toEqual(['192.0.2.21', '192.0.2.254'])
    expect(linkOf(FIRST)).toBeUndefined()

    world.run('DeleteNetwork', 'public', { name: 'public' })
    expect(world.state.plugged.of('public').addresses.size).toBe(0)
  })

  it('are named as the cause if the subnet is full, or the peer is outside it', () => {
    const [ipv4, ipv6] = PUBLIC.subnets!
    const subnets = [{ ...ipv4!, excludedRanges: ['192.0.2.2-192.0.2.253'] }, ipv6!]
    world.network('public', { ...PUBLIC, subnets, bgp: BGP })
    expect(addresses()).toEqual(['192.0.2.254', ''])
    expect(speakers()[1]!.message).toMatch(
      /^no address on the subnet of 192.0.2.1: .* free address/,
    )

    world.network('public', {
      ...PUBLIC,
      bgp: { ...BGP, peers: [{ ...PEER, address: '10.9.9.1' }] },
    })
    expect(speakers()[0]!.message).toMatch(
      /^no address on the subnet of 10.9.9.1: .*--bgp-multihop/,
    )
  })
})

describe('BGP', () => {
  const reasons = (): unknown =>
    bgpDivergences(world.state, stored('public')).map(({ problem }) => problem.reason)

  beforeEach(() => {
    for (const [index, node] of GATEWAYS.entries()) {
      world.run('RecordInventory', node, {
        node,
        sections: [bridges(['br-ext'], `192.0.2.${21 + index}`)],
      })
    }

    world.network('public', { ...PUBLIC, bgp: BGP })
    world.tell()
  })

  it('gives every node that has the bridge the same routes, which cover only allocated addresses', () => {
    world.network('lan', LAN)
    world.network('private', { subnets: [subnet('2001:db8:200::/64')] })
    world.vm('web', FIRST, ['lan'])
    world.router('edge', { networks: ['lan', 'private'], exit: EXIT })
    reserve('www', '', 'web')
    reserve('idle')
    world.tell()

    const routes = [
      { destination: '198.51.100.8/32', nextHop: '192.0.2.100' },
      { destination: '2001:db8:100::/64', nextHop: '2001:db8::2' },
    ]

    const announced = (node: string): unknown =>
      [...presentSpecs('bgp', itemsOf(node)).values()][0]?.routes

    expect(NODES.slice(0, 3).map(announced)).toEqual([routes, routes, undefined])

    world.run('DeleteRouter', 'edge', { name: 'edge' })
    expect(announced(FIRST)).toEqual([])
  })

  it('reports sessions that are down, and reports when only one node is a BGP speaker', () => {
    const down = { phase: 'Pending', message: 'no session with 192.0.2.1' } as const
    for (const node of GATEWAYS) report(node, down)
    expect(reasons()).toEqual(['BgpDown'])
    report(FIRST)
    expect(reasons()).toEqual(['BgpSessionDown'])
    report(SECOND, { message: 'no BFD session with 192.0.2.1' })
    expect(reasons()).toEqual(['BfdSessionDown'])
    report(SECOND)
    expect(reasons()).toEqual([])

    world.run('RecordInventory', SECOND, { node: SECOND, sections: [bridges([])] })
    expect(reasons()).toEqual(['BgpNotRedundant'])
  })

  it('stores the password outside the network resource, and deletes it with the network', () => {
    const set = (bgpPassword: string) => () =>
      world.run('SetNetworkSecrets', 'public', { name: 'public', bgpPassword })

    expect(set('open"; include "sesame')).toThrow(
      /^bgp_password: must be printable ASCII without double quotes and backslashes$/,
    )
    set('sesame')()
    expect(networks.present!(stored('public'), sight()).status.hasBgpPassword).toBe(true)
    expect(
      JSON.stringify([stored('public'), ...world.state.table('event').values()]),
    ).not.toContain('sesame')
    expect(networks.present!(stored('public'), sight(true)).status.bgpSpeakers).toBeUndefined()

    world.run('DeleteNetwork', 'public', { name: 'public' })
    expect(world.state.table('networkSecret').size).toBe(0)
  })
})
