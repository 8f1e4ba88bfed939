/**
 * BGP on a dedicated uplink, where the node has no address. The coordinator's decisions drive real
 * Open vSwitch and BIRD, and FRR is the upstream router.
 */
import { dirname, join } from 'node:path'
import { deriveDesiredState } from '@keelson/coordinator/nodes/dispatch'
import type { BgpSettings } from '@keelson/shared/model'
import { seededRng, systemClock } from '@keelson/shared/runtime'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type Bird, createBird } from '../../agent/src/networks/bgp/bird.ts'
import { createBgpDriver } from '../../agent/src/networks/bgp/driver.ts'
import { createSpeakerLinks } from '../../agent/src/networks/bgp/links.ts'
import {
  createTestNodes,
  type TestNode,
  type TestNodes,
} from '../../agent/src/networks/ovn/testing/index.ts'
import { type Runner, startRunner } from '../../agent/src/reconcile/index.ts'
import { bridges, createRoutedWorld, EXIT, GATEWAYS, PUBLIC, subnet } from './routed-world.ts'
import { PASSWORD, PEER, startUpstream, type Upstream } from './upstream-router.ts'

const NODE = GATEWAYS[0]!
const SPEAKER = '192.0.2.254'
const PREFIX = '2001:db8:100::/64'
const BGP = { asn: 64_512, peers: [PEER], nodeSelector: '', bfd: true, multihop: false }
const { signal } = new AbortController()

const world = createRoutedWorld()
let nodes: TestNodes
let node: TestNode
let upstream: Upstream
let bird: Bird
let agent: Runner

const report = () => agent.observed()[0]

async function onNode(script: string): Promise<string> {
  const call = { file: 'sh', args: ['-ec', script], timeoutMs: 60_000 }
  return (await node.vswitch.runner.run(call)).stdout
}

function dispatch(): void {
  world.tell()
  agent.offer(deriveDesiredState(world.state, NODE).items ?? [])
}

function startAgent(): void {
  const { runner, socket } = node.vswitch
  bird = createBird({ directory: join(dirname(node.runDirectory), 'bird'), runner })
  const links = createSpeakerLinks(runner, socket)
  agent = startRunner([(context) => createBgpDriver(bird, context, links)], {
    clock: systemClock,
    rng: seededRng(1),
    log: { debug() {}, info() {}, warn() {} },
    onChange: () => undefined,
  })

  dispatch()
}

function configure(changes: Partial<BgpSettings>): void {
  world.network('public', { ...PUBLIC, bgp: { ...BGP, ...changes } })
  dispatch()
}

async function untilAnnouncedFrom(address: string): Promise<void> {
  await expect.poll(report).toMatchObject({ phase: 'Ready', message: '' })
  await expect.poll(() => upstream.speakersOf(PREFIX)).toEqual([address])
}

/** Makes the router drop incoming packets. */
function filterUpstream(match: string): Promise<string> {
  return upstream.router.run(
    'nft',
    `table inet router; delete table inet router
    table inet router { chain input { type filter hook input priority 0; ${match} drop; }; }`,
  )
}

beforeAll(async () => {
  nodes = await createTestNodes(1, [NODE])
  node = nodes.hosts[0]!
  upstream = await startUpstream([node], { hasAddresses: false })

  // BIRD then always picks a port that RFC 5881 forbids, and the router is one that minds.
  await onNode('echo 32768 40000 >/proc/sys/net/ipv4/ip_local_port_range')
  await filterUpstream('udp dport 3784 udp sport < 49152')

  world.run('RecordInventory', 'other', { node: GATEWAYS[1]!, sections: [bridges([])] })
  world.network('public', { ...PUBLIC, bgp: BGP })
  world.run('SetNetworkSecrets', 'public', { name: 'public', bgpPassword: PASSWORD })
  world.network('lan', { subnets: [subnet('10.1.0.0/24')], ipv6From: 'public' })
  world.router('edge', { networks: ['lan'], exit: EXIT })
  startAgent()
})

afterAll(async () => {
  await agent?.stop()
  await bird?.remove(signal)
  await Promise.all([upstream?.stop(), nodes?.stop()])
})

it('announces from an assigned address, with BFD from a port that a strict router accepts', async () => {
  await untilAnnouncedFrom(SPEAKER)
  await expect.poll(upstream.routes).toEqual([`${PREFIX} via 2001:db8::2`])

  const socket = join(dirname(node.runDirectory), 'bird/bird.sock')
  await expect
    .poll(() => onNode(`birdc -s ${socket} show bfd sessions`))
    .toMatch(/192.0.2.1 .* Up /)
})

it("the address exposes none of the node's services, and adds only a route to the peer", async () => {
  const attempt = (port: number) =>
    upstream.router.run('timeout', '2', 'bash', '-c', `</dev/tcp/${SPEAKER}/${port}`).then(
      () => 'open',
      ({ code }) => (code === 124 ? 'dropped' : 'refused'),
    )

  // BIRD listens on the first.
  expect([await attempt(6_179), await attempt(22)]).toEqual(['dropped', 'dropped'])
  expect(await onNode('ip route | grep 192.0.2')).toMatch(/^192.0.2.1 dev kbgp-\d+ [^\n]*\n$/)

  await onNode('nft flush ruleset')
  await expect.poll(() => attempt(6_179)).toBe('dropped')
})

it('reports a BFD session that is down while BGP is established', async () => {
  await filterUpstream('udp dport 3784')
  await expect.poll(report).toMatchObject({
    phase: 'Ready',
    message: expect.stringMatching(/^no BFD session with 192.0.2.1 /),
  })

  await filterUpstream('udp dport 3784 udp sport < 49152')
  await untilAnnouncedFrom(SPEAKER)
})

it('keeps the session through a restart of the agent, and the address through a reboot', async () => {
  const connection = () => onNode("ss -Htn state established 'dport 179' | awk '{ print $3 }'")
  const before = await connection()
  await agent.stop()
  startAgent()
  await untilAnnouncedFrom(SPEAKER)
  expect(await connection()).toBe(before)

  await agent.stop()
  await bird.remove(signal)
  await node.crash()
  await onNode('nft flush ruleset; ip link delete $(ip -o link | grep -o "kbgp-[0-9]*")')
  await expect.poll(() => upstream.speakersOf(PREFIX)).toEqual([])

  await node.boot()
  startAgent()
  await untilAnnouncedFrom(SPEAKER)
})

it('does not blame the password for a peer on a subnet where the node has no address', async () => {
  configure({ peers: [PEER, { ...PEER, address: '10.9.9.1' }] })
  await expect.poll(report).toMatchObject({
    phase: 'Ready',
    message:
      "no session with 10.9.9.1 (the node has no address on the peer's subnet, or that link is down)",
  })
})

it('changes to an IPv6 peer, and removes the link when BGP is turned off', async () => {
  configure({ peers: [{ ...PEER, address: '2001:db8::1' }] })
  await untilAnnouncedFrom('2001:db8::ffff')
  expect(await onNode('ip address; ip route')).not.toContain('192.0.2.')

  world.network('public', PUBLIC)
  dispatch()
  await expect.poll(report).toMatchObject({ phase: 'Absent' })
  expect(await onNode('ip link; nft list tables')).not.toMatch(/kbgp|keelson-bgp/)
})
