import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import type { DesiredItem } from '@keelson/shared/model'
import { systemClock } from '@keelson/shared/runtime'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { createSysReader } from '../../hardware/sysfs/reader.ts'
import { createPortCounters } from './port-counters.ts'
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

const run = promisify(execFile)

/** Two networks for each of two tenants; the tenants have the same addresses. */
const [red, redToo] = [createTenant('red', 51, 1), createTenant('red-too', 52, 2)]
const [blue, blueToo] = [createTenant('blue', 61, 1), createTenant('blue-too', 62, 2)]

describe('routers of two tenants on three nodes', () => {
  let world: TestNodes
  let [h1, h2, h3]: readonly TestNode[] = []
  let [first, second, third, outside]: readonly Guest[] = []

  function items(node: TestNode, exitNode?: TestNode): readonly DesiredItem[] {
    const exit = exitNode && gatewayVia(exitNode, 81)
    return [
      ...[red, redToo, blue, blueToo].map(({ network }) => network(node)),
      red.port(11, h1!),
      red.port(12, h2!),
      redToo.port(13, h3!),
      blue.port(11, h1!),
      blueToo.port(21, h3!),
      routerItem(71, [red, redToo], node, exit),
      routerItem(72, [blue, blueToo], node),
    ]
  }

  beforeAll(async () => {
    world = await createTestNodes(3)
    ;[h1, h2, h3] = world.hosts
    await world.want((node) => items(node))
    const guests = [red.plug(11, h1!), red.plug(12, h2!), redToo.plug(13, h3!)]

    ;[first, second, third] = await Promise.all(guests)
  })
  afterAll(() => world.stop())

  it('connect the networks of their tenant, and no others', async () => {
    for (const address of ['10.2.0.13', 'fd00:2::13']) {
      for (const from of [first!, second!]) {
        await expect.poll(() => from.ask(address)).toBe(third!.name)
      }
    }

    const [blueGuest, lonely] = [await blue.plug(11, h1!), await blueToo.plug(21, h3!)]
    await expect.poll(() => blueGuest.ask('10.2.0.21')).toBe(lonely.name)
    expect(await Promise.all([first!.ask('10.2.0.21'), second!.ask('fd00:2::21')])).toEqual([
      '',
      '',
    ])
  })

  it('advertise themselves again to guests that have lost their IPv6 route', async () => {
    const guests = [first!, second!, third!]
    for (const guest of guests) await guest.run('ip', '-6', 'route', 'flush', 'default')

    for (const guest of guests) {
      await expect
        .poll(() => guest.run('ip', '-6', 'route', 'show', 'default'), { interval: 500 })
        .toContain('proto ra')
    }
  })

  it('route external traffic from every node through the gateway node', async () => {
    connectBridges(h1!, h2!)
    await world.want((node) => items(node, h1))
    outside = await h1!.plug({
      name: 'outside',
      bridge: 'br-ext',
      macAddress: '02:00:00:00:00:01',
      addresses: ['192.0.2.1/24', '2001:db8::1/64'],
    })

    for (const from of [first!, second!]) {
      await expect.poll(() => from.shownTo('192.0.2.1')).toBe('192.0.2.10')
    }

    await expect.poll(() => third!.shownTo('192.0.2.1')).toBe('192.0.2.11')
    await expect.poll(() => outside!.ask('192.0.2.11')).toBe(third!.name)
    await expect.poll(() => first!.ask('192.0.2.11')).toBe(third!.name)

    // Over IPv6 everybody keeps the own address, and whoever is outside knows the way.
    await outside!.run('ip', 'route', 'add', 'fd00::/16', 'via', '2001:db8::10')
    await expect.poll(() => first!.shownTo('2001:db8::1')).toBe('fd00:1::11')

    await outside!.run('ip', 'link', 'set', 'eth0', 'mtu', '1500')

    const largestPacket = async () => {
      await outside!.run('busybox', 'ping', '-c1', '-W1', '-s1460', '192.0.2.11').catch(() => '')
      return outside!.run('ip', 'route', 'get', '192.0.2.11')
    }

    await expect.poll(largestPacket).toContain('mtu 1442')
  })

  it('count external traffic at the gateway, and no internal traffic', async () => {
    const reader = {
      ...createSysReader('/'),
      exists: () => true,
      hostPath: () => h1!.vswitch.socket,
    }

    const counters = createPortCounters(reader, systemClock)
    const flood = (from: Guest, to: string, kilobytes: number): Promise<string> =>
      from.run(
        'bash',
        '-c',
        `for i in {1..${kilobytes}}; do printf %1000s >/dev/udp/${to}/9; sleep 0.01; done`,
      )

    await flood(first!, '10.2.0.13', 100)
    await flood(second!, '192.0.2.1', 200)
    await flood(outside!, '192.0.2.11', 100)

    const hundredsOfKilobytes = async (): Promise<unknown> => {
      await counters.probe.ask()
      return counters
        .take()
        ?.ports.map(({ id, receivedBytes, sentBytes }) => [
          id,
          Math.round(sentBytes / 1e5),
          Math.round(receivedBytes / 1e5),
        ])
    }

    await expect.poll(hundredsOfKilobytes, { interval: 500 }).toEqual([['router-71/gateway', 2, 1]])
  })

  it('expire the learned MAC address of an upstream router, so traffic recovers after that router is replaced', async () => {
    const sbctl = async (...args: string[]): Promise<string> =>
      (
        await run('ovn-sbctl', [`--db=unix:${h1!.runDirectory}/sb.sock`, '--bare', ...args])
      ).stdout.trim()

    const binding = () => sbctl('--columns=_uuid', 'find', 'MAC_Binding', 'ip=192.0.2.1')
    const learned = await binding()
    const sixMinutesAgo = Date.now() - 360_000
    await sbctl(
      'set',
      'MAC_Binding',
      learned,
      'mac="02:00:00:00:00:99"',
      `timestamp=${sixMinutesAgo}`,
    )

    // ovn-northd has planned its next check by the real timestamp. The agent restarts it.
    process.kill(Number(h1!.daemons().get('northd')), 'SIGKILL')
    await expect.poll(binding).not.toBe(learned)
    await expect.poll(() => first!.shownTo('192.0.2.1')).toBe('192.0.2.10')
  })

  it('stop answering for their external addresses on a gateway node that has lost the cluster', async () => {
    const answersArp = async (): Promise<boolean> => {
      const arping = ['arping', '-c1', '-w1', '-I', 'eth0', '192.0.2.11']
      return outside!.run('busybox', ...arping).then(
        () => true,
        () => false,
      )
    }

    await expect.poll(answersArp).toBe(true)
    h1!.want(items(h1!, h1), true)
    await expect.poll(answersArp).toBe(false)
    expect(await first!.ask('10.2.0.13')).toBe(third!.name)

    await h1!.killAgent()
    h1!.want(items(h1!, h1), true)
    await h1!.settled()
    expect(await answersArp()).toBe(false)

    h1!.want(items(h1!, h1))
    await expect.poll(() => outside!.ask('192.0.2.11')).toBe(third!.name)
  })

  it('route external traffic again after the gateway moves to another node', async () => {
    await world.want((node) => items(node, h2))

    for (const from of [first!, second!]) {
      await expect.poll(() => from.shownTo('192.0.2.1')).toBe('192.0.2.10')
    }

    await expect.poll(() => outside!.ask('192.0.2.11')).toBe(third!.name)
  })

  it('cannot be used to bypass port isolation', async () => {
    const isolated = (node: TestNode) => [
      red.network(node, { isolatePorts: true }),
      ...items(node, h2).slice(1),
    ]

    await first!.run('ip', 'route', 'add', '10.1.0.12', 'via', '10.1.0.1')
    await expect.poll(() => first!.ask('10.1.0.12')).toBe(second!.name)
    await world.want(isolated)
    expect(await first!.ask('10.1.0.12')).toBe('')
    await expect.poll(() => second!.shownTo('192.0.2.1')).toBe('192.0.2.10')
    await first!.run('ip', 'route', 'del', '10.1.0.12')
  })

  it('are removed when the desired state omits them', async () => {
    await world.want((node) => items(node).filter(({ uid }) => uid !== 'router-71'))
    const ask = () =>
      Promise.all([
        first!.ask('10.2.0.13'),
        second!.ask('192.0.2.1'),
        outside!.ask('192.0.2.11'),
        first!.ask('10.1.0.12'),
      ])

    await expect.poll(ask).toEqual(['', '', '', second!.name])
  })

  it('remove their port from the external bridge when the tenant networks are deleted', async () => {
    await world.want((node) => items(node, h2))
    const portsOutside = () => h2!.vswitch.vsctl('list-ports', 'br-ext').trim().split('\n')
    await expect.poll(portsOutside).toHaveLength(2)

    const gone = { kind: 'network', intent: 'Absent', spec: {} } as const
    await world.want(() => [red, redToo, blue, blueToo].map(({ uid }) => ({ ...gone, uid })))
    await expect.poll(portsOutside).toEqual(['street'])
  })
})
