/**
 * Routed networks with real packets. The coordinator's decisions drive real OVN and BIRD on two
 * nodes, and FRR is the upstream router. Each node, guest and router has a network namespace.
 */
import { existsSync } from 'node:fs'
import { readFile, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { admitNetworkSpec, routersNeedingFailover } from '@keelson/coordinator/kinds'
import { deriveDesiredState } from '@keelson/coordinator/nodes/dispatch'
import type { DesiredItem } from '@keelson/shared/model'
import { seededRng, systemClock } from '@keelson/shared/runtime'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { createSysReader } from '../../agent/src/hardware/sysfs/reader.ts'
import { createBird } from '../../agent/src/networks/bgp/bird.ts'
import { createBgpDriver } from '../../agent/src/networks/bgp/driver.ts'
import { createPortCounters } from '../../agent/src/networks/ovn/port-counters.ts'
import {
  createTestNodes,
  type Guest,
  type TestNode,
  type TestNodes,
} from '../../agent/src/networks/ovn/testing/index.ts'
import { type Runner, startRunner } from '../../agent/src/reconcile/index.ts'
import { createRoutedWorld, EXIT, GATEWAYS, PUBLIC, subnet } from './routed-world.ts'
import { OUTSIDE, PASSWORD, PEER, startUpstream, type Upstream } from './upstream-router.ts'

const BGP = { asn: 64_512, peers: [PEER], nodeSelector: '', bfd: true, multihop: false }
const PREFIX = '2001:db8:100::/64'
const FLOATING = '198.51.100.8'
const [FIRST, SECOND] = GATEWAYS as [string, string]

const world = createRoutedWorld({ hasAddresses: true })
const speakers = new Map<TestNode, Runner>()
const lost = new Set<TestNode>()
let nodes: TestNodes
let upstream: Upstream
let [web, db, vpn, office]: readonly Guest[] = []

const birdDirectory = (node: TestNode): string => join(dirname(node.runDirectory), 'bird')
const birdPid = async (node: TestNode): Promise<number> =>
  Number(await readFile(join(birdDirectory(node), 'bird.pid'), 'utf8'))

const itemsOf = ({ node }: TestNode): readonly DesiredItem[] =>
  deriveDesiredState(world.state, node).items ?? []

const speakerReports = (): unknown => [...speakers.values()].map((runner) => runner.observed()[0])

function startSpeaker(node: TestNode): Runner {
  const bird = createBird({ directory: birdDirectory(node), runner: node.vswitch.runner })
  const runner = startRunner([(context) => createBgpDriver(bird, context)], {
    clock: systemClock,
    rng: seededRng(1),
    log: { debug() {}, info() {}, warn() {} },
    onChange: () => undefined,
  })

  speakers.set(node, runner)
  return runner
}

/** Sends the coordinator's current desired state to the nodes, and waits for OVN. */
async function dispatch(): Promise<void> {
  world.tell()
  const alive = nodes.hosts.filter((node) => !lost.has(node))
  for (const node of alive) {
    node.want(itemsOf(node))
    ;(speakers.get(node) ?? startSpeaker(node)).offer(itemsOf(node))
  }

  await Promise.all(alive.map((node) => node.settled()))
}

function addressOf(vm: string, family: 4 | 6, index = 0): string {
  const { ipAddresses } = world.state.virtualMachines.get(vm)!.status.interfaces[index]!
  return ipAddresses.find((address) => address.includes(':') === (family === 6))!
}

/** Plugs in a VM's first interface, with its IPv4 address only. */
function plug(name: string): Promise<Guest> {
  const { meta, status } = world.state.virtualMachines.get(name)!
  const address = addressOf(name, 4)
  return nodes.hosts
    .find(({ node }) => node === status.node)!
    .plug({
      name,
      port: `${meta.uid}-eth0`,
      macAddress: status.interfaces[0]!.macAddress,
      addresses: [`${address}/24`],
      gateway: address.replace(/\d+$/, '1'),
    })
}

/** Datagrams that a namespace has received for a port without a listener. */
async function strayDatagrams({ run }: Pick<Guest, 'run'>): Promise<number> {
  const counters = await run('cat', '/proc/net/snmp', '/proc/net/snmp6')
  return (
    Number(/^Udp: \d+ (\d+)/m.exec(counters)![1]) + Number(/Udp6NoPorts\s+(\d+)/.exec(counters)![1])
  )
}

/** Whether a datagram with this source arrives. The sender has the address only meanwhile. */
async function arrivesFrom(
  sender: Pick<Guest, 'run'>,
  source: string,
  receiver: Pick<Guest, 'run'>,
  address: string,
): Promise<boolean> {
  const before = await strayDatagrams(receiver)
  const send = `const socket = require('node:dgram').createSocket('udp${source.includes(':') ? 6 : 4}')
    socket.bind(0, '${source}', () => {
      for (const delay of [0, 300, 600]) setTimeout(() => socket.send('x', 9, '${address}'), delay)
      setTimeout(() => socket.close(), 1000)
    })`

  await sender.run('ip', 'address', 'add', source, 'dev', 'lo')
  await sender.run(process.execPath, '-e', send)
  await sender.run(
    'ip',
    'address',
    'del',
    `${source}/${source.includes(':') ? 128 : 32}`,
    'dev',
    'lo',
  )

  return (await strayDatagrams(receiver)) > before
}

beforeAll(async () => {
  nodes = await createTestNodes(2, GATEWAYS)
  upstream = await startUpstream(nodes.hosts)

  world.network('public', { ...PUBLIC, bgp: BGP })
  world.network('lan', { subnets: [subnet('10.1.0.0/24')], domain: 'lan.internal' })
  world.network('office', { subnets: [subnet('10.2.0.0/24')] })
  world.router('edge', { networks: ['lan'], exit: EXIT })
  world.router('branch', { networks: ['office'] })
  world.vm('web', SECOND, ['lan'])
  world.vm('db', FIRST, ['lan'])
  world.vm('vpn', FIRST, ['lan', 'office'])
  world.vm('office', SECOND, ['office'])

  await dispatch()
  ;[web, db, vpn, office] = await Promise.all(['web', 'db', 'vpn', 'office'].map(plug))
})

afterAll(async () => {
  for (const node of nodes.hosts) {
    await speakers.get(node)?.stop()
    const bird = createBird({ directory: birdDirectory(node), runner: node.vswitch.runner })
    await bird.remove(new AbortController().signal)
  }

  await Promise.all([upstream?.stop(), nodes.stop()])
})

it('opens BGP sessions only with the password, which only root can read', async () => {
  const down = { phase: 'Pending', message: expect.stringContaining('no session with 192.0.2.1') }
  await expect.poll(speakerReports).toMatchObject([down, down])

  world.run('SetNetworkSecrets', 'public', { name: 'public', bgpPassword: PASSWORD })
  await dispatch()

  const up = { phase: 'Ready', message: '' }
  await expect.poll(speakerReports).toMatchObject([up, up])

  const { mode } = await stat(join(birdDirectory(nodes.hosts[0]!), 'bird.conf'))
  expect(mode & 0o777).toBe(0o600)
  expect(await upstream.routes()).toEqual([])
})

it('gives running guests a routed prefix by SLAAC, and both nodes announce it', async () => {
  world.network('lan', {
    subnets: [subnet('10.1.0.0/24')],
    domain: 'lan.internal',
    ipv6From: 'public',
    slaac: true,
  })
  await dispatch()

  await expect.poll(upstream.routes).toEqual([`${PREFIX} via 2001:db8::2`])
  await expect.poll(() => upstream.speakersOf(PREFIX)).toEqual(['192.0.2.21', '192.0.2.22'])

  for (const guest of [web!, db!]) {
    await expect.poll(() => guest.shownTo(OUTSIDE.ipv6)).toBe(addressOf(guest.name, 6))
  }
})

it('the nodes import no route from the upstream BGP router', async () => {
  for (const node of nodes.hosts) {
    const socket = join(birdDirectory(node), 'bird.sock')
    const tables = await upstream.router.run('birdc', '-s', socket, 'show route table all')
    expect(tables).toContain(PREFIX)
    expect(tables + node.vswitch.ip('route')).not.toContain('203.0.113.')
  }
})

it('resolves a guest to its IPv6 address', async () => {
  const answer = await web!.run('busybox', 'nslookup', '-type=aaaa', 'db.lan.internal', '10.1.0.1')
  expect(answer).toContain(addressOf('db', 6))
})

it('accepts IPv6 connections from outside only through a security group', async () => {
  await expect.poll(() => db!.ask(addressOf('web', 6))).toBe('web')
  expect(await upstream.ask(addressOf('web', 6))).toBe('')

  const rule = {
    direction: 'Ingress',
    protocol: 'Tcp',
    fromPort: 80,
    toPort: 80,
    cidrs: [],
    groups: [],
  } as const

  const spec = { machineSelector: 'name=web', rules: [rule] }
  world.run('CreateSecurityGroup', 'web', { name: 'web', labels: {}, spec })
  await dispatch()

  await expect.poll(() => upstream.ask(addressOf('web', 6))).toBe('web')
  expect(await upstream.ask(addressOf('db', 6))).toBe('')
  expect(await arrivesFrom(upstream.outside, '2001:db8:100::99', db!, addressOf('db', 6))).toBe(
    false,
  )
})

it('counts IPv6 traffic at the gateway', async () => {
  const { socket } = nodes.hosts[0]!.vswitch
  const reader = { ...createSysReader('/'), exists: () => true, hostPath: () => socket }
  const counters = createPortCounters(reader, systemClock)
  const id = `${world.state.table('router').get('edge')!.meta.uid}/gateway`

  async function sentBytes(): Promise<number> {
    await counters.probe.ask()
    return counters.take()!.ports.find((port) => port.id === id)!.sentBytes
  }

  const before = await sentBytes()
  const flood = `for i in {1..100}; do printf %1000s >/dev/udp/${OUTSIDE.ipv6}/9; sleep 0.01; done`
  await web!.run('bash', '-c', flood)
  await expect.poll(sentBytes, { interval: 500 }).toBeGreaterThan(before + 100_000)
})

it('tells outside senders the MTU of the network', async () => {
  const address = addressOf('web', 6)

  async function largestPacket(): Promise<string> {
    await upstream.outside.run('busybox', 'ping6', '-c1', '-W1', '-s1440', address).catch(() => '')
    return upstream.outside.run('ip', 'route', 'get', address)
  }

  await expect.poll(largestPacket).toContain('mtu 1442')
})

it('forwards outside traffic to a routed floating IP, and to IPv4 and IPv6 load balancers', async () => {
  const spec = { network: 'public', address: '', virtualMachine: 'web' }
  world.run('CreateFloatingIp', 'www', { name: 'www', labels: {}, spec })

  const ports = [{ protocol: 'Tcp', port: 80, targetPort: 80 }] as const
  const balancer = {
    router: 'edge',
    network: '',
    address: '',
    machineSelector: 'name=web',
    ports,
    unchecked: false,
  }

  world.run('CreateLoadBalancer', 'four', { name: 'four', labels: {}, spec: balancer })
  world.run('CreateLoadBalancer', 'six', {
    name: 'six',
    labels: {},
    spec: { ...balancer, ipv6: true },
  })
  await dispatch()

  await expect
    .poll(upstream.routes)
    .toEqual([
      `${FLOATING} via 192.0.2.100`,
      '198.51.100.9 via 192.0.2.100',
      `${PREFIX} via 2001:db8::2`,
    ])
  await expect.poll(() => upstream.ask(FLOATING)).toBe('web')
  await expect.poll(() => web!.shownTo(OUTSIDE.ipv4)).toBe(FLOATING)

  for (const { status } of world.state.table('loadBalancer').values()) {
    await expect.poll(() => upstream.ask(status.address)).toBe('web')
  }
})

it('routes between two networks through a VM, which cannot send from any other address range', async () => {
  const { meta, status } = world.state.virtualMachines.get('vpn')!
  const { vswitch } = nodes.hosts[0]!
  await vpn!.run(
    'sh',
    '-ec',
    `ip link add eth1 address ${status.interfaces[1]!.macAddress} mtu 1442 up \
      type veth peer name vpn-2 netns ${vswitch.pid}
    ethtool -K eth1 tx off
    ip address add ${addressOf('vpn', 4, 1)}/24 dev eth1
    echo 1 >/proc/sys/net/ipv4/ip_forward`,
  )
  vswitch.ip('link', 'set', 'vpn-2', 'up')
  vswitch.vsctl(
    'add-port',
    'br-keelson',
    'vpn-2',
    '--',
    'set',
    'Interface',
    'vpn-2',
    `external_ids:iface-id=${meta.uid}-eth1`,
  )
  expect(await db!.ask(addressOf('office', 4))).toBe('')

  const through = (destination: string) => [{ destination, virtualMachine: 'vpn' }]
  world.router('edge', { networks: ['lan'], exit: EXIT, routes: through('10.2.0.0/24') })
  world.router('branch', { networks: ['office'], routes: through('10.1.0.0/24') })
  await dispatch()

  await expect.poll(() => web!.shownTo(addressOf('office', 4))).toBe(addressOf('web', 4))
  await expect.poll(() => office!.shownTo(addressOf('db', 4))).toBe(addressOf('office', 4))
  await expect.poll(() => arrivesFrom(vpn!, '10.2.0.77', db!, addressOf('db', 4))).toBe(true)
  expect(await arrivesFrom(vpn!, '10.3.0.77', db!, addressOf('db', 4))).toBe(false)
  expect(await arrivesFrom(db!, '10.2.0.77', vpn!, addressOf('vpn', 4))).toBe(false)
})

it('lets no packet with a foreign source address out, even from a network that allows spoofing', async () => {
  const { spec } = world.state.table('network').get('lan')!
  world.network('lan', admitNetworkSpec({ ...spec, allowSpoofing: true }))
  await dispatch()

  const leaves = (source: string): Promise<boolean> =>
    arrivesFrom(db!, source, upstream.outside, source.includes(':') ? OUTSIDE.ipv6 : OUTSIDE.ipv4)

  for (const own of ['2001:db8:100::77', '10.1.0.77']) {
    await expect.poll(() => leaves(own)).toBe(true)
  }

  for (const foreign of ['2001:db8:100:1::77', '198.51.100.11']) {
    expect(await leaves(foreign)).toBe(false)
  }

  world.network('lan', spec)
  await dispatch()
})

it('keeps BGP sessions up while the agent restarts, and restarts BIRD if it dies', async () => {
  const node = nodes.hosts[0]!
  const pid = await birdPid(node)
  await speakers.get(node)!.stop()

  const restarted = startSpeaker(node)
  restarted.offer(itemsOf(node))
  await expect.poll(() => restarted.observed()).toMatchObject([{ phase: 'Ready' }])
  expect(await birdPid(node)).toBe(pid)

  process.kill(pid, 'SIGKILL')
  await expect.poll(() => birdPid(node)).not.toBe(pid)
  await expect.poll(() => upstream.speakersOf(PREFIX)).toEqual(['192.0.2.21', '192.0.2.22'])
})

it('carries traffic after the gateway node, its BGP speaker and all coordinators are lost', async () => {
  const [gateway, survivor] = nodes.hosts as [TestNode, TestNode]
  const routes = await upstream.routes()
  expect(world.state.table('router').get('edge')!.status.exitNode).toBe(gateway.node)

  // The cable goes first, so that only BFD or the hold timer can end the session.
  await upstream.router.run('ip', 'link', 'set', gateway.node, 'down')
  lost.add(gateway)
  await speakers.get(gateway)!.stop()
  process.kill(await birdPid(gateway), 'SIGKILL')
  await Promise.all([db!.unplug(), vpn!.unplug()])
  await gateway.crash()
  await expect.poll(() => upstream.speakersOf(PREFIX)).toEqual(['192.0.2.22'])

  world.run('SetNodePhase', gateway.node, {
    node: gateway.node,
    phase: 'Offline',
    reason: 'no heartbeat',
  })
  world.run('MoveRouterExits', 'edge', { routers: routersNeedingFailover(world.state) })
  await dispatch()

  for (const address of [FLOATING, addressOf('web', 6)]) {
    await expect.poll(() => upstream.ask(address)).toBe('web')
  }

  // Without coordinators nothing is dispatched. The agent goes too.
  await survivor.killAgent()
  await speakers.get(survivor)!.stop()
  expect(await upstream.routes()).toEqual(routes)
  await expect.poll(() => web!.shownTo(OUTSIDE.ipv6)).toBe(addressOf('web', 6))
  await expect.poll(() => upstream.ask(FLOATING)).toBe('web')
  startSpeaker(survivor)
})

it("a guest still reaches the outside after the upstream router's MAC address changes", async () => {
  await upstream.router.run(
    'sh',
    '-ec',
    `echo 1 >/proc/sys/net/ipv6/conf/street/ndisc_notify
    echo 1 >/proc/sys/net/ipv4/conf/street/arp_notify
    ip link set street address 02:00:00:00:00:02`,
  )
  await dispatch()
  await expect.poll(() => web!.shownTo(OUTSIDE.ipv6)).toBe(addressOf('web', 6))
})

it('withdraws a released address, and stops BIRD when BGP is turned off', async () => {
  const survivor = nodes.hosts[1]!
  world.run('DeleteFloatingIp', 'www', { name: 'www' })
  await dispatch()
  await expect
    .poll(upstream.routes)
    .toEqual(['198.51.100.9 via 192.0.2.100', `${PREFIX} via 2001:db8::2`])

  const pid = await birdPid(survivor)
  world.network('public', PUBLIC)
  await dispatch()
  await expect.poll(upstream.routes).toEqual([])
  await expect.poll(() => speakers.get(survivor)!.observed()).toMatchObject([{ phase: 'Absent' }])
  await expect.poll(() => readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '')).toBe('')
  expect(existsSync(birdDirectory(survivor))).toBe(false)
})
