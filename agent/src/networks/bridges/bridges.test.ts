import type { DesiredItem, ObservedItem } from '@keelson/shared/model'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import type { Runner } from '../../reconcile/index.ts'
import {
  absentBridgeItem,
  bridgeItem as bridge,
  readBridgeSettings,
  startBridges,
} from './agent-fixture.ts'
import { createTestSwitch, type TestSwitch } from './switch-fixture.ts'

let node: TestSwitch
let running: Runner | undefined

function agent(): Runner {
  running = startBridges(node)
  return running
}

async function seen(runner: Runner, wanted: Partial<ObservedItem>): Promise<void> {
  await expect.poll(() => runner.observed()).toEqual([expect.objectContaining(wanted)])
}

beforeAll(async () => {
  node = await createTestSwitch()
  await node.start('server')
  await node.start('daemon')

  for (const name of ['eth0', 'eth1', 'eth2', 'eth3']) {
    node.ip('link', 'add', name, 'type', 'veth', 'peer', 'name', `${name}-far`)
  }

  node.ip('address', 'add', '192.0.2.7/24', 'dev', 'eth0')
  node.ip('link', 'set', 'eth0', 'up')
  node.ip('link', 'set', 'eth0-far', 'up')
  node.ip('route', 'add', 'default', 'via', '192.0.2.254')
})
afterEach(async () => {
  await running?.stop()
  for (const name of node.vsctl('list-br').split('\n').filter(Boolean)) node.vsctl('del-br', name)
})
afterAll(() => node.stop())

describe('a bridge', () => {
  const lan = bridge('u1', 'br-lan', ['eth1', 'eth2'])

  it('is not created until the Open vSwitch database is initialized', async () => {
    const runner = agent()
    runner.offer([lan])

    const message = 'Open vSwitch has not been set up: ovs-vsctl init'
    await seen(runner, { phase: 'Pending', message })
    node.vsctl('--no-wait', 'init')
    await seen(runner, { phase: 'Ready', message: '' })
  })

  it('is created with its links up and marked as owned by Keelson, and leaves nothing behind when removed', async () => {
    const links = () => node.ip('-brief', 'link').match(/^\S+/gm)
    node.vsctl('add-br', 'br-ext', '--', 'set', 'Bridge', 'br-ext', 'datapath_type=netdev')

    const before = [node.vsctl('show'), links()]
    const runner = agent()
    await expect.poll(() => runner.capabilities()).toEqual(['bridge'])
    runner.offer([lan])
    await seen(runner, {
      phase: 'Ready',
      status: { ports: [{ name: 'eth1' }, { name: 'eth2' }], noCarrier: true },
    })
    node.ip('link', 'set', 'eth1-far', 'up')
    await seen(runner, { status: { ports: [{ name: 'eth1' }, { name: 'eth2' }] } })

    const marks = node.vsctl('get', 'Bridge', 'br-lan', 'external_ids')
    expect(marks.trim()).toBe('{keelson-cluster=c1, keelson-uid=u1}')
    await expect.poll(() => node.ip('link', 'show', 'eth1')).toMatch(/[<,]UP[,>]/)
    runner.offer([absentBridgeItem(lan)])
    await seen(runner, { phase: 'Absent' })
    await expect.poll(() => [node.vsctl('show'), links()]).toEqual(before)
  })

  it('is repaired after a manual change, and follows the desired state', async () => {
    const runner = agent()
    runner.offer([lan])
    await seen(runner, { phase: 'Ready' })
    node.vsctl('del-port', 'br-lan', 'eth1')
    await expect.poll(() => node.vsctl('list-ports', 'br-lan')).toBe('eth1\neth2\n')
    node.vsctl('--no-wait', 'set', 'Bridge', 'br-lan', 'datapath_type=system')

    const type = () => node.vsctl('get', 'Bridge', 'br-lan', 'datapath_type').trim()
    await expect.poll(type).toBe('netdev')
    node.vsctl('add-port', 'br-lan', 'eth3')
    runner.offer([bridge('u1', 'br-lan', ['eth2'])])
    await expect.poll(() => node.vsctl('list-ports', 'br-lan')).toBe('eth2\neth3\n')
    runner.offer([absentBridgeItem(lan)])

    const message = 'bridge br-lan has ports that Keelson does not manage: eth3'
    await seen(runner, { phase: 'Failed', message })
    node.vsctl('del-port', 'br-lan', 'eth3')
    await seen(runner, { phase: 'Absent' })
  })

  it('reports a missing link, and adds it when it appears', async () => {
    const runner = agent()
    runner.offer([bridge('u1', 'br-lan', ['eth1', 'eth9'])])

    const error = 'could not open network device eth9 (No such device)'
    const ports = [{ name: 'eth1' }, { name: 'eth9', error }]
    await seen(runner, { phase: 'Failed', message: `port eth9: ${error}`, status: { ports } })
    node.ip('link', 'add', 'eth9', 'type', 'veth', 'peer', 'name', 'eth9-far')
    await seen(runner, { phase: 'Ready' })
    node.ip('link', 'delete', 'eth9')
  })

  it('survives crashes of the agent, ovs-vswitchd and ovsdb-server', async () => {
    const first = agent()
    first.offer([lan])
    await seen(first, { phase: 'Ready' })

    const before = readBridgeSettings(node, 'br-lan')
    await first.stop()
    await node.kill('daemon')

    const second = agent()
    second.offer([lan])
    await seen(second, { phase: 'Ready' })
    await node.start('daemon')
    await seen(second, { phase: 'Ready' })
    expect(readBridgeSettings(node, 'br-lan')).toBe(before)
    await node.kill('server')
    await expect.poll(() => second.capabilities()).toEqual([])
    await node.start('server')
    await expect.poll(() => second.capabilities()).toEqual(['bridge'])
    await seen(second, { phase: 'Ready', message: '' })
    expect(readBridgeSettings(node, 'br-lan')).toBe(before)
  })
})

describe('conflicting network configuration that Keelson does not own', () => {
  it('is named in the error and left unchanged', async () => {
    node.vsctl(
      'add-br',
      'br-ext',
      '--',
      'set',
      'Bridge',
      'br-ext',
      'datapath_type=netdev',
      '--',
      'add-port',
      'br-ext',
      'eth1',
      'tag=7',
      '--',
      'add-bond',
      'br-ext',
      'bond0',
      'eth2',
      'eth3',
    )

    const before = readBridgeSettings(node, 'br-ext')
    const runner = agent()
    const cases: [DesiredItem, string][] = [
      [bridge('u1', 'br-ext', []), 'bridge br-ext already exists and is not managed by Keelson'],
      [
        bridge('u2', 'br-a', ['eth1']),
        'port eth1 is in bridge br-ext, which Keelson does not manage',
      ],
      [bridge('u3', 'br-b', ['eth2']), 'port eth2 is in bond bond0 of bridge br-ext'],
      [bridge('u4', 'eth1-far', []), 'this node already has an interface named eth1-far'],
      [
        bridge('u5', 'br-c', ['a b']),
        'bridge refused: ports[0] "a b" is not a valid interface name',
      ],
    ]

    runner.offer(cases.map(([item]) => item))
    await expect
      .poll(() => runner.observed())
      .toEqual(
        cases.map(([{ uid }, message]) =>
          expect.objectContaining({
            uid,
            phase: 'Failed',
            message: expect.stringContaining(message),
          }),
        ),
      )
    runner.offer(cases.map(([item]) => absentBridgeItem(item)))
    await expect
      .poll(() => runner.observed().map(({ phase }) => phase))
      .toEqual(cases.map(() => 'Absent'))
    expect(readBridgeSettings(node, 'br-ext')).toBe(before)
  })

  it('no longer blocks the creation of a bridge once the conflict is removed', async () => {
    node.vsctl('add-br', 'br-lan')
    const runner = agent()
    runner.offer([bridge('u1', 'br-lan', [])])
    await seen(runner, { phase: 'Failed' })
    node.vsctl('del-br', 'br-lan')
    await seen(runner, { phase: 'Ready' })
  })
})

describe("the management link (the node's interface toward the coordinator)", () => {
  it('is refused as a bridge port unless --trial requests a change with automatic rollback', async () => {
    const runner = agent()
    runner.offer([bridge('u1', 'br-lan', ['eth0'])])

    const way = 'port eth0 carries management traffic: the route to 192.0.2.1 is eth0'
    const message = `${way}; use --trial to move it with 192.0.2.7 and its routes, with automatic rollback`
    await seen(runner, { phase: 'Failed', message })
    expect(node.vsctl('list-br')).toBe('')
  })

  it("is found from the kernel's links, addresses and routes", async () => {
    node.ip('link', 'add', 'br-host', 'type', 'bridge')
    node.ip('link', 'set', 'eth3', 'master', 'br-host')
    node.ip('link', 'set', 'br-host', 'up')
    node.ip('-6', 'address', 'add', '2001:db8::7/64', 'dev', 'br-host')

    const links = await node.readLinks(['[2001:db8::1]:7443', 'localhost:7443'])
    expect(links.lower.get('br-host')).toEqual(['eth3'])
    expect(links.master.get('eth3')).toBe('br-host')
    expect(links.addresses.get('eth0')).toEqual(['192.0.2.7'])
    expect(links.addresses.get('br-host')).toEqual(['2001:db8::7'])
    expect(links.coordinators).toEqual(expect.arrayContaining(['2001:db8::1', '127.0.0.1']))

    const route = { metric: expect.any(Number), link: 'br-host' }
    expect(links.routes).toEqual(
      expect.arrayContaining([
        { address: '0.0.0.0', prefixLength: 0, metric: 0, link: 'eth0' },
        { address: '192.0.2.0', prefixLength: 24, metric: 0, link: 'eth0' },
        { ...route, address: '2001:db8::', prefixLength: 64 },
      ]),
    )
    node.ip('link', 'delete', 'br-host')
  })
})
