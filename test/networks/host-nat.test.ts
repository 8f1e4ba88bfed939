/**
 * NAT through a node's own address, with real Open vSwitch, nftables and packets. The node, a guest
 * on its NAT bridge and an outside host each have a network namespace.
 */
import { readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { ObservedItem } from '@keelson/shared/model'
import { seededRng, systemClock } from '@keelson/shared/runtime'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { bridgeItem } from '../../agent/src/networks/bridges/agent-fixture.ts'
import { createBridgeDriver } from '../../agent/src/networks/bridges/driver.ts'
import { withHostNat } from '../../agent/src/networks/bridges/nat/index.ts'
import {
  createTestSwitch,
  type TestSwitch,
} from '../../agent/src/networks/bridges/switch-fixture.ts'
import { createNamespace, type Namespace } from '../../agent/src/networks/ovn/testing/namespaces.ts'
import { type CreateDriver, type Runner, startRunner } from '../../agent/src/reconcile/index.ts'
import { renderNatRules } from '../../cli/src/servers/setup/host-nat.ts'

const OUTSIDE = '192.0.2.1'
const NODE = '192.0.2.11'
const MAC = '02:6b:6e:61:74:01'
const RULES = renderNatRules(['192.0.2.0/24'], false)
/** Like Debian's /etc/nftables.conf. */
const APPLY_FIREWALL = `nft 'flush ruleset
  table inet filter { chain input { type filter hook input priority filter; }; }'`

/** A packet to each kind of address at which the node listens, and to another node's tunnel. */
const PROBE = `for target in ${NODE} 198.19.255.1 224.0.0.1 ff02::1%guest ${OUTSIDE}; do
  echo probe >/dev/udp/$target/6091; done`

let node: TestSwitch
let guest: Namespace
/** A second guest on the bridge. */
let neighbor: Namespace
let outside: Namespace
let rulesFile: string
let agent: Runner | undefined
let connectionLimit = 6_400

async function onNode(script: string): Promise<string> {
  return (await node.runner.run({ file: 'sh', args: ['-ec', script], timeoutMs: 300_000 })).stdout
}

function startAgent(): void {
  const { runner, socket } = node
  const deps = {
    clock: systemClock,
    rng: seededRng(1),
    runner,
    rulesFile,
    socket,
    connectionLimit: async () => connectionLimit,
  }

  const readLinks = () => node.readLinks([`${OUTSIDE}:7443`])
  const driver: CreateDriver = ({ wake }) =>
    withHostNat(
      createBridgeDriver({ ...deps, readLinks, clusterId: () => 'c1' }, () => wake()),
      deps,
    )

  const log = { debug() {}, info() {}, warn() {} }

  agent = startRunner([driver], { ...deps, log, onChange: () => undefined })
  agent.offer([bridgeItem('u1', 'br-nat', ['keelson-nat-br'])])
}

const report = (): ObservedItem | undefined => agent?.observed()[0]

/** The outside host has no route to the guest, so its answer shows that NAT works. */
function reachesOutside(): Promise<boolean> {
  return guest.run('busybox', 'ping', '-c1', '-W1', OUTSIDE).then(
    () => true,
    () => false,
  )
}

async function untilForwarding(): Promise<void> {
  await expect.poll(reachesOutside).toBe(true)
  await expect.poll(report).toMatchObject({ phase: 'Ready', message: '' })
}

/** Datagrams that reached UDP in a namespace. Nothing listens there, so they count as unwanted. */
async function datagramsAt({ pid }: { readonly pid: number }): Promise<number> {
  const ipv4 = await readFile(`/proc/${pid}/net/snmp`, 'utf8')
  const ipv6 = await readFile(`/proc/${pid}/net/snmp6`, 'utf8')
  const counters = [
    .../^Udp: \d+ (\d+)(?: \d+){5} (\d+)/m.exec(ipv4)!.slice(1),
    /Udp6IgnoredMulti\s+(\d+)/.exec(ipv6)![1],
  ]

  return counters.reduce((sum, count) => sum + Number(count), 0)
}

const arrivals = async (): Promise<number> =>
  (await datagramsAt(node)) + (await datagramsAt(outside))

/** How many of the five probes arrive. */
async function probe(): Promise<number> {
  const before = await arrivals()
  await guest.run('bash', '-ec', PROBE)

  // The switch forwards in order, so this answer comes after it has handled the probes.
  await guest.run('busybox', 'ping', '-c1', '-W60', '198.19.255.3')
  return (await arrivals()) - before
}

beforeAll(async () => {
  node = await createTestSwitch()
  await node.start('server')
  node.vsctl('--no-wait', 'init')
  await node.start('daemon')
  guest = await createNamespace()
  outside = await createNamespace()
  neighbor = await createNamespace()
  rulesFile = join(dirname(node.socket), 'nat.nft')
  await writeFile(rulesFile, RULES)

  await onNode(`echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter
    ip link add eth0 up type veth peer name eth0 netns ${outside.pid}
    ip address add ${NODE}/24 dev eth0
    ip route add default via ${OUTSIDE}`)
  await outside.run('sh', '-ec', `ip address add ${OUTSIDE}/24 dev eth0; ip link set eth0 up`)
})

/** An internal port has no end in the node's namespace, through which probes could also arrive. */
async function plugIn(namespace: Namespace, port: string, address: string): Promise<void> {
  node.vsctl('add-port', 'br-nat', port, '--', 'set', 'interface', port, 'type=internal')
  node.ip('link', 'set', port, 'netns', `${namespace.pid}`)
  await namespace.run(
    'sh',
    '-ec',
    `ip address add ${address}/24 dev ${port}
    ip address add fe80::2/64 dev ${port} nodad
    ip link set ${port} up
    ip route add default via 198.19.255.1
    ip neighbor add 198.19.255.1 lladdr ${MAC} dev ${port}`,
  )
}

afterAll(async () => {
  await agent?.stop()
  await Promise.all([guest, neighbor, outside, node].map((one) => one?.stop()))
})

it('lets the guest reach the outside, but not the node', async () => {
  startAgent()
  await expect.poll(report).toMatchObject({ phase: 'Ready' })
  await plugIn(guest, 'guest', '198.19.255.2')
  await plugIn(neighbor, 'neighbor', '198.19.255.3')

  await untilForwarding()
  expect(await probe()).toBe(0)
})

it.each([
  ['applying a firewall', APPLY_FIREWALL],
  ['deleting the NAT table', 'nft delete table inet keelson-nat'],
  ['flushing both tables', 'nft "flush table inet keelson-nat; flush table netdev keelson-nat"'],
])('keeps the node unreachable for guests after %s while the agent is down', async (_, script) => {
  await agent?.stop()
  await onNode(script)
  expect(await probe()).toBe(0)
  expect(await reachesOutside()).toBe(false)

  startAgent()
  await untilForwarding()
})

it('blocks guest access to the node on a NAT link from release 0.4.0, which has no tc filter', async () => {
  await agent?.stop()
  await onNode(`tc qdisc delete dev keelson-nat clsact; ${APPLY_FIREWALL}`)
  expect(await probe()).toBe(5)

  startAgent()
  await untilForwarding()
  await onNode(APPLY_FIREWALL)
  expect(await probe()).toBe(0)
  await untilForwarding()
  expect(await onNode('nft list tables')).toContain('table inet filter')
})

it.each([
  'nft flush chain inet keelson-nat postrouting',
  'ip link delete keelson-nat',
  'ip link set keelson-nat down',
  'ip -4 address flush dev keelson-nat',
  'echo 0 >/proc/sys/net/ipv4/ip_forward',
])('NAT recovers after the command: %s', async (script) => {
  await onNode(script)
  await untilForwarding()
  expect(await probe()).toBe(0)
})

it('limits the connections of one router, whatever its addresses are, and still serves its neighbor', async () => {
  connectionLimit = 128
  await expect.poll(() => onNode('nft list ruleset')).toContain('ct count over 2 ')

  const flood = (first: number) =>
    guest.run(
      'bash',
      '-c',
      `for port in {${first}..${first + 999}}; do echo >/dev/udp/${OUTSIDE}/$port; ((port % 10)) || sleep 0.01; done`,
    )

  const before = await datagramsAt(outside)
  await flood(10_000)
  await guest.run(
    'sh',
    '-ec',
    'ip address add 198.19.255.9/24 dev guest; ip route change default via 198.19.255.1 src 198.19.255.9',
  )
  await flood(11_000)

  await neighbor.run('busybox', 'ping', '-c1', '-W60', OUTSIDE)
  const entries = await readFile(`/proc/${node.pid}/net/nf_conntrack`, 'utf8')
  expect(entries.match(/dport=1[01]\d{3} /g)).toHaveLength(128)
  expect((await datagramsAt(outside)) - before).toBe(128)

  connectionLimit = 6_400
  await guest.run('ip', 'route', 'change', 'default', 'via', '198.19.255.1')
  await untilForwarding()

  await onNode('nft delete table inet keelson-nat-limit')
  await expect.poll(() => onNode('nft list ruleset')).toContain('ct count over 100 ')
})

it('restores a deleted tc filter', async () => {
  await onNode('tc filter delete dev keelson-nat ingress')
  await expect.poll(() => onNode('tc filter show dev keelson-nat ingress')).toContain('bytecode')
})

it('NAT still forwards after an administrator saves, flushes and reloads the whole nftables ruleset', async () => {
  await onNode('saved=$(nft list ruleset); echo "flush ruleset; $saved" | nft -f -')
  await untilForwarding()
})

it("lets a guest reach the node once the firewall rules file has an exception for the node's address", async () => {
  const exceptions = `insert rule netdev keelson-nat from_vms ip daddr ${NODE} accept
    insert rule inet keelson-nat input ip daddr ${NODE} accept\n`

  await writeFile(rulesFile, RULES + exceptions)
  await expect.poll(probe).toBe(1)
})

it.each([
  [`${RULES}nonsense\n`, /cannot set up NAT.*nat\.nft:\d+.*syntax error/s],
  ['', /nat\.nft does not define the table/],
])(
  'keeps the node unreachable for guests if the rules file is invalid, and names the file (%#)',
  async (rules, message) => {
    await writeFile(rulesFile, rules)
    await onNode(APPLY_FIREWALL)
    await expect
      .poll(report)
      .toMatchObject({ phase: 'Failed', message: expect.stringMatching(message) })
    expect(await probe()).toBe(0)

    await writeFile(rulesFile, RULES)
    await untilForwarding()
  },
)

it('reports an uplink without a carrier or a default route', async () => {
  const ports = [{ name: 'keelson-nat-br' }]
  await expect.poll(() => report()?.status).toEqual({ ports })

  await outside.run('ip', 'link', 'set', 'eth0', 'down')
  await expect.poll(() => report()?.status).toEqual({ ports, noCarrier: true })

  await onNode('ip route delete default; ip -6 route add default dev eth0')
  await expect.poll(() => report()?.status).toEqual({ ports, noDefaultRoute: true })
})
