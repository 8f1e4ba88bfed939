import { isDeepStrictEqual } from 'node:util'
import type { ObservedItem } from '@keelson/shared/model'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { bridgeItem, gone } from '../agent-fixture.ts'
import { createTrialHost, type TrialHost } from './host-fixture.ts'

let host: TrialHost
/** What eth0 has when it is in no bridge. */
let before: readonly string[]

async function seen(wanted: Partial<ObservedItem>): Promise<void> {
  const told = expect.objectContaining(wanted)
  await expect.poll(() => host.told()).toEqual([told])
}
const item = (uid: string, ports: unknown[], rest = {}) =>
  bridgeItem(uid, 'br-host', ports, { trial: true, ...rest })

const onBridge = () => before.map((line) => line.replaceAll('eth0', 'br-host')).sort()
/** Everything is as if nobody had ever tried. */
async function isBack(): Promise<void> {
  await expect.poll(() => host.carriedBy('eth0')).toEqual(before)
  await expect.poll(() => portsOf('br-host')).toEqual([])
  await expect.poll(() => host.carriedBy('br-host')).toEqual([])
}
const portsOf = (bridge: string) =>
  host.vswitch.vsctl('list-ports', bridge).split('\n').filter(Boolean)
/** In secure mode the bridge drops all packets, so a trial starts but cannot be confirmed. */
const setFailMode = (mode: 'secure' | 'standalone'): string =>
  host.vswitch.vsctl('set-fail-mode', 'br-host', mode)

beforeAll(async () => {
  host = await createTrialHost(3_000)
  before = host.carriedBy('eth0')
})
afterAll(() => host.stop())

it('goes into the bridge with all it has, and comes back when it is not wanted there', async () => {
  expect(host.reaches()).toBe(true)
  host.startAgent()
  host.want([item('u1', ['eth0'], { trial: false })])
  const way = 'port eth0 carries management traffic: the route to 192.0.2.1 is eth0'
  const advice =
    'use --trial to move it with 192.0.2.7, 192.0.2.8, 2001:db8::7 and its routes, with automatic rollback'
  await seen({ phase: 'Failed', message: `${way}; ${advice}` })
  expect(host.carriedBy('eth0')).toEqual(before)
  const hop = ['nexthop', 'via', '192.0.2.3', 'dev', 'eth0']
  host.vswitch.ip('route', 'add', '203.0.113.0/24', ...hop, 'nexthop', 'via', '192.0.2.4')
  host.want([item('u1', ['eth0'])])
  const odd = 'the route to 203.0.113.0/24 cannot be moved: it has nexthops'
  await seen({ phase: 'Failed', message: odd })
  host.vswitch.ip('route', 'delete', '203.0.113.0/24')
  expect(host.carriedBy('eth0')).toEqual(before)
  const mac = (link: string) => host.vswitch.ip('link', 'show', link).match(/ether (\S+)/)?.[1]
  await seen({ phase: 'Ready', message: '' })
  expect(host.carriedBy('eth0')).toEqual([])
  expect(host.carriedBy('br-host')).toEqual(onBridge())
  expect(mac('br-host')).toBe(mac('eth0'))
  expect(host.reaches()).toBe(true)
  host.want([item('u1', [])])
  await seen({ phase: 'Ready', message: '' })
  await isBack()
  expect(host.reaches()).toBe(true)
  host.want([gone(item('u1', []))])
  await seen({ phase: 'Absent' })
  await host.endAgent()
})

it('may be one link of a bond, if nobody else has the others', async () => {
  const { ip, vsctl } = host.vswitch
  ip('link', 'add', 'eth1', 'type', 'veth', 'peer', 'name', 'eth1-far')
  ip('address', 'add', '203.0.113.7/24', 'dev', 'eth1')
  const bond = { name: 'bond0', links: ['eth0', 'eth1'], mode: 'ActiveBackup', lacp: 'Off' }
  host.startAgent()
  host.want([item('u0', [bond])])
  const message = 'port eth1 is in use: 203.0.113.7 would become unreachable'
  await seen({ phase: 'Failed', message })
  expect(host.carriedBy('eth0')).toEqual(before)
  ip('address', 'delete', '203.0.113.7/24', 'dev', 'eth1')
  await seen({ phase: 'Ready', message: 'bond bond0: eth1 is down' })
  expect(vsctl('list-ifaces', 'br-host')).toBe('eth0\neth1\n')
  expect(host.carriedBy('br-host')).toEqual(onBridge())
  expect(host.reaches()).toBe(true)
  host.want([gone(item('u0', []))])
  await seen({ phase: 'Absent' })
  expect(host.carriedBy('eth0')).toEqual(before)
  await host.endAgent()
})

it('comes back when no coordinator answers, and is not tried again by itself', async () => {
  host.startAgent()
  host.want([item('u2', [])])
  await seen({ phase: 'Ready' })
  setFailMode('secure')
  host.want([item('u2', ['eth0'])])
  await expect.poll(() => portsOf('br-host'), { interval: 5 }).toEqual(['eth0'])
  const message = 'port eth0 was rolled back: no coordinator answered within 3 s'
  await seen({ phase: 'Failed', message })
  await isBack()
  setFailMode('standalone')
  expect(host.reaches()).toBe(true)
  await host.endAgent()
  host.startAgent()
  host.want([item('u2', ['eth0'])])
  await seen({ phase: 'Failed', message })
  await isBack()
  host.want([item('u2', [])])
  await seen({ phase: 'Ready' })
  host.want([item('u2', ['eth0'])])
  await seen({ phase: 'Ready', message: '', status: { ports: [{ name: 'eth0' }] } })
  host.want([gone(item('u2', []))])
  await seen({ phase: 'Absent' })
  await host.endAgent()
})

describe('a host that has booted', () => {
  const wanted = item('u3', ['eth0'])
  afterAll(() => host.endAgent())

  /** What a boot leaves: the database of the switch, and the host's own configuration. */
  async function boot(): Promise<void> {
    await host.endAgent()
    await host.vswitch.kill('daemon')
    await host.vswitch.kill('server')
    host.vswitch.ip('link', 'delete', 'br-host')
    host.configure()
    await host.vswitch.start('server')
    await host.vswitch.start('daemon')
  }
  const isIn = () => expect.poll(() => host.carriedBy('br-host')).toEqual(onBridge())

  it('moves everything again, and waits for a coordinator that comes later', async () => {
    host.startAgent()
    host.want([wanted])
    await seen({ phase: 'Ready' })
    await boot()
    host.startAgent()
    host.want([wanted])
    await seen({ phase: 'Ready', message: '' })
    await isIn()
    expect(host.carriedBy('eth0')).toEqual([])
    await boot()
    host.cut()
    host.startAgent()
    host.want([wanted])
    const message = 'port eth0 waits until a coordinator answers'
    await seen({ phase: 'Failed', message })
    await isBack()
    host.mend()
    await seen({ phase: 'Ready', message: '' })
    await isIn()
  })

  it('has what a renewed lease gives the link moved, without a coordinator too', async () => {
    host.cut()
    host.configure()
    await expect.poll(() => host.carriedBy('eth0')).toEqual([])
    await isIn()
    host.mend()
    expect(host.told()).toMatchObject([{ phase: 'Ready', message: '' }])
    expect(host.reaches()).toBe(true)
  })

  it('may have been told to forget the port, and is reached without an agent then', async () => {
    await boot()
    const transient = ['--bare', '--columns=name', 'find', 'Port', 'other_config:transient=true']
    expect(host.vswitch.vsctl(...transient)).toBe('eth0\n')
    host.vswitch.vsctl('del-port', 'eth0')
    await expect.poll(() => host.reaches()).toBe(true)
    host.startAgent()
    host.want([wanted])
    await seen({ phase: 'Ready', message: '' })
    await isIn()
  })

  it('has its addresses again when somebody deletes the bridge', async () => {
    host.vswitch.vsctl('del-br', 'br-host')
    await expect.poll(() => host.vswitch.vsctl('list-br')).toBe('br-host\n')
    await seen({ phase: 'Ready', message: '' })
    await isIn()
    expect(host.reaches()).toBe(true)
    host.vswitch.vsctl('del-br', 'br-host')
    host.want([gone(wanted)])
    await seen({ phase: 'Absent' })
    expect(host.carriedBy('eth0')).toEqual(before)
  })
})

it('comes back when the agent is stopped on the way', async () => {
  host.startAgent()
  host.want([item('u4', [])])
  await seen({ phase: 'Ready' })
  setFailMode('secure')
  host.want([item('u4', ['eth0'])])
  await expect.poll(() => portsOf('br-host'), { interval: 5 }).toEqual(['eth0'])
  await host.endAgent('SIGTERM')
  expect([host.carriedBy('eth0'), portsOf('br-host')]).toEqual([before, []])
  host.startAgent()
  host.want([gone(item('u4', []))])
  await seen({ phase: 'Absent' })
})

it('comes back when agents die on the way, and on the way back', async () => {
  const empty = item('u5', [])
  host.startAgent()
  host.want([empty])
  await seen({ phase: 'Ready' })
  let steps = 0
  for (;;) {
    steps++
    await host.endAgent()
    host.startAgent(steps)
    host.want([item('u5', ['eth0'])])
    await expect.poll(() => host.hasDied() || host.told()[0]?.phase === 'Ready').toBe(true)
    if (!host.hasDied()) break
    // These are told nothing: what was begun is put back all the same.
    host.startAgent(steps)
    const isDone = () => host.hasDied() || isDeepStrictEqual(host.carriedBy('eth0'), before)
    await expect.poll(isDone).toBe(true)
    await host.endAgent()
    host.startAgent()
    await isBack()
    expect(host.reaches(), `after ${steps} steps`).toBe(true)
    host.want([empty])
    await seen({ phase: 'Ready', message: '' })
  }
  expect(steps).toBeGreaterThan(10)
})
