import { isDeepStrictEqual } from 'node:util'
import type { ObservedItem } from '@keelson/shared/model'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { absentBridgeItem, bridgeItem } from '../agent-fixture.ts'
import { createTrialNode, type TrialNode } from './node-fixture.ts'

let node: TrialNode
/** What eth0 has when it is in no bridge. */
let before: readonly string[]

async function seen(wanted: Partial<ObservedItem>): Promise<void> {
  const told = expect.objectContaining(wanted)
  await expect.poll(() => node.told()).toEqual([told])
}

const item = (uid: string, ports: unknown[], rest = {}) =>
  bridgeItem(uid, 'br-host', ports, { trial: true, ...rest })

const onBridge = () => before.map((line) => line.replaceAll('eth0', 'br-host')).sort()

/** Checks that the trial has left no trace. */
async function isBack(): Promise<void> {
  await expect.poll(() => node.carriedBy('eth0')).toEqual(before)
  await expect.poll(() => portsOf('br-host')).toEqual([])
  await expect.poll(() => node.carriedBy('br-host')).toEqual([])
}

const portsOf = (bridge: string) =>
  node.vswitch.vsctl('list-ports', bridge).split('\n').filter(Boolean)

/** In secure mode the bridge drops all packets, so a trial starts but cannot be confirmed. */
const setFailMode = (mode: 'secure' | 'standalone'): string =>
  node.vswitch.vsctl('set-fail-mode', 'br-host', mode)

beforeAll(async () => {
  node = await createTrialNode(3_000)
  before = node.carriedBy('eth0')
})
afterAll(() => node.stop())

it('the management link can be moved into a bridge with its addresses and routes, and moved back out', async () => {
  expect(node.reaches()).toBe(true)
  node.startAgent()
  node.want([item('u1', ['eth0'], { trial: false })])

  const way = 'port eth0 carries management traffic: the route to 192.0.2.1 is eth0'
  const advice =
    'use --trial to move it with 192.0.2.7, 192.0.2.8, 2001:db8::7 and its routes, with automatic rollback'

  await seen({ phase: 'Failed', message: `${way}; ${advice}` })
  expect(node.carriedBy('eth0')).toEqual(before)

  const hop = ['nexthop', 'via', '192.0.2.3', 'dev', 'eth0']
  node.vswitch.ip('route', 'add', '203.0.113.0/24', ...hop, 'nexthop', 'via', '192.0.2.4')
  node.want([item('u1', ['eth0'])])

  const odd = 'the route to 203.0.113.0/24 cannot be moved: it has nexthops'
  await seen({ phase: 'Failed', message: odd })
  node.vswitch.ip('route', 'delete', '203.0.113.0/24')
  expect(node.carriedBy('eth0')).toEqual(before)

  const mac = (link: string) => node.vswitch.ip('link', 'show', link).match(/ether (\S+)/)?.[1]
  await seen({ phase: 'Ready', message: '' })
  expect(node.carriedBy('eth0')).toEqual([])
  expect(node.carriedBy('br-host')).toEqual(onBridge())
  expect(mac('br-host')).toBe(mac('eth0'))
  expect(node.reaches()).toBe(true)
  node.want([item('u1', [])])
  await seen({ phase: 'Ready', message: '' })
  await isBack()
  expect(node.reaches()).toBe(true)
  node.want([absentBridgeItem(item('u1', []))])
  await seen({ phase: 'Absent' })
  await node.endAgent()
})

it('the management link is moved into a bond on a bridge only if the other bond members are unused', async () => {
  const { ip, vsctl } = node.vswitch
  ip('link', 'add', 'eth1', 'type', 'veth', 'peer', 'name', 'eth1-far')
  ip('address', 'add', '203.0.113.7/24', 'dev', 'eth1')

  const bond = { name: 'bond0', links: ['eth0', 'eth1'], mode: 'ActiveBackup', lacp: 'Off' }
  node.startAgent()
  node.want([item('u0', [bond])])

  const message = 'port eth1 is in use: 203.0.113.7 would become unreachable'
  await seen({ phase: 'Failed', message })
  expect(node.carriedBy('eth0')).toEqual(before)
  ip('address', 'delete', '203.0.113.7/24', 'dev', 'eth1')
  await seen({ phase: 'Ready', message: 'bond bond0: eth1 is down' })
  expect(vsctl('list-ifaces', 'br-host')).toBe('eth0\neth1\n')
  expect(node.carriedBy('br-host')).toEqual(onBridge())
  expect(node.reaches()).toBe(true)
  node.want([absentBridgeItem(item('u0', []))])
  await seen({ phase: 'Absent' })
  expect(node.carriedBy('eth0')).toEqual(before)
  await node.endAgent()
})

it('moving the management link into a bridge is rolled back if no coordinator answers, and is not retried automatically', async () => {
  node.startAgent()
  node.want([item('u2', [])])
  await seen({ phase: 'Ready' })
  setFailMode('secure')
  node.want([item('u2', ['eth0'])])
  await expect.poll(() => portsOf('br-host'), { interval: 5 }).toEqual(['eth0'])

  const message = 'port eth0 was rolled back: no coordinator answered within 3 s'
  await seen({ phase: 'Failed', message })
  await isBack()
  setFailMode('standalone')
  expect(node.reaches()).toBe(true)
  await node.endAgent()
  node.startAgent()
  node.want([item('u2', ['eth0'])])
  await seen({ phase: 'Failed', message })
  await isBack()
  node.want([item('u2', [])])
  await seen({ phase: 'Ready' })
  node.want([item('u2', ['eth0'])])
  await seen({ phase: 'Ready', message: '', status: { ports: [{ name: 'eth0' }] } })
  node.want([absentBridgeItem(item('u2', []))])
  await seen({ phase: 'Absent' })
  await node.endAgent()
})

describe('a rebooted node', () => {
  const wanted = item('u3', ['eth0'])
  afterAll(() => node.endAgent())

  /** What a boot leaves: the database of the switch, and the host's own configuration. */
  async function boot(): Promise<void> {
    await node.endAgent()
    await node.vswitch.kill('daemon')
    await node.vswitch.kill('server')
    node.vswitch.ip('link', 'delete', 'br-host')
    node.configure()
    await node.vswitch.start('server')
    await node.vswitch.start('daemon')
  }

  const isIn = () => expect.poll(() => node.carriedBy('br-host')).toEqual(onBridge())

  it('waits until a coordinator answers before it moves its management interface back into the bridge', async () => {
    node.startAgent()
    node.want([wanted])
    await seen({ phase: 'Ready' })
    await boot()
    node.startAgent()
    node.want([wanted])
    await seen({ phase: 'Ready', message: '' })
    await isIn()
    expect(node.carriedBy('eth0')).toEqual([])
    await boot()
    node.cut()
    node.startAgent()
    node.want([wanted])

    const message = 'port eth0 waits until a coordinator answers'
    await seen({ phase: 'Failed', message })
    await isBack()
    node.mend()
    await seen({ phase: 'Ready', message: '' })
    await isIn()
  })

  it('moves the addresses of a renewed DHCP lease to the bridge without needing a coordinator', async () => {
    node.cut()
    node.configure()
    await expect.poll(() => node.carriedBy('eth0')).toEqual([])
    await isIn()
    node.mend()
    expect(node.told()).toMatchObject([{ phase: 'Ready', message: '' }])
    expect(node.reaches()).toBe(true)
  })

  it('becomes reachable without the agent once its management interface, marked as transient, is removed from the bridge', async () => {
    await boot()
    const transient = ['--bare', '--columns=name', 'find', 'Port', 'other_config:transient=true']
    expect(node.vswitch.vsctl(...transient)).toBe('eth0\n')
    node.vswitch.vsctl('del-port', 'eth0')
    await expect.poll(() => node.reaches()).toBe(true)
    node.startAgent()
    node.want([wanted])
    await seen({ phase: 'Ready', message: '' })
    await isIn()
  })

  it('stays reachable and keeps its IP addresses when the bridge with its management interface is deleted by hand', async () => {
    node.vswitch.vsctl('del-br', 'br-host')
    await expect.poll(() => node.vswitch.vsctl('list-br')).toBe('br-host\n')
    await seen({ phase: 'Ready', message: '' })
    await isIn()
    expect(node.reaches()).toBe(true)
    node.vswitch.vsctl('del-br', 'br-host')
    node.want([absentBridgeItem(wanted)])
    await seen({ phase: 'Absent' })
    expect(node.carriedBy('eth0')).toEqual(before)
  })
})

it('moving the management link into a bridge is rolled back if the agent is stopped before the move is confirmed', async () => {
  node.startAgent()
  node.want([item('u4', [])])
  await seen({ phase: 'Ready' })
  setFailMode('secure')
  node.want([item('u4', ['eth0'])])
  await expect.poll(() => portsOf('br-host'), { interval: 5 }).toEqual(['eth0'])
  await node.endAgent('SIGTERM')
  expect([node.carriedBy('eth0'), portsOf('br-host')]).toEqual([before, []])
  node.startAgent()
  node.want([absentBridgeItem(item('u4', []))])
  await seen({ phase: 'Absent' })
})

it('moving the management link into a bridge is rolled back even if the agent crashes during both the move and the rollback', async () => {
  const empty = item('u5', [])
  node.startAgent()
  node.want([empty])
  await seen({ phase: 'Ready' })

  let steps = 0
  for (;;) {
    steps++
    await node.endAgent()
    node.startAgent(steps)
    node.want([item('u5', ['eth0'])])
    await expect.poll(() => node.hasDied() || node.told()[0]?.phase === 'Ready').toBe(true)
    if (!node.hasDied()) break

    // These are told nothing: what was begun is put back all the same.
    node.startAgent(steps)

    const isDone = () => node.hasDied() || isDeepStrictEqual(node.carriedBy('eth0'), before)
    await expect.poll(isDone).toBe(true)
    await node.endAgent()
    node.startAgent()
    await isBack()
    expect(node.reaches(), `after ${steps} steps`).toBe(true)
    node.want([empty])
    await seen({ phase: 'Ready', message: '' })
  }

  expect(steps).toBeGreaterThan(10)
})
