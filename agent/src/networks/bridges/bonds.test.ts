import type { ObservedItem } from '@keelson/shared/model'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import type { Runner } from '../../reconcile/index.ts'
import { absentBridgeItem, bridgeItem, readBridgeSettings, startBridges } from './agent-fixture.ts'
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

/** Settings of a port, as ovs-vsctl writes them. */
const port = (name: string, ...columns: string[]) =>
  node
    .vsctl('get', 'Port', name, ...columns)
    .trim()
    .split('\n')

const linksOf = (name: string) => node.vsctl('list-ifaces', name).trim().split('\n')

const bond = (over: object = {}) => ({
  name: 'bond0',
  links: ['eth1', 'eth2'],
  mode: 'ActiveBackup',
  lacp: 'Off',
  ...over,
})

const withPorts = (...ports: unknown[]) => bridgeItem('u1', 'br-lan', ports)

beforeAll(async () => {
  node = await createTestSwitch()
  await node.start('server')
  await node.start('daemon')
  node.vsctl('--no-wait', 'init')

  for (const name of ['eth1', 'eth2', 'eth3']) {
    node.ip('link', 'add', name, 'type', 'veth', 'peer', 'name', `${name}-far`)
    node.ip('link', 'set', `${name}-far`, 'up')
  }
})
afterEach(async () => {
  await running?.stop()
  for (const name of node.vsctl('list-br').split('\n').filter(Boolean)) node.vsctl('del-br', name)
})
afterAll(() => node.stop())

describe('a bond', () => {
  it('is created, changed and removed according to the desired state', async () => {
    const runner = agent()
    runner.offer([withPorts(bond())])
    await seen(runner, { phase: 'Ready', message: '' })
    expect(port('bond0', 'bond_mode', 'lacp')).toEqual(['active-backup', 'off'])
    runner.offer([withPorts(bond({ mode: 'BalanceSlb', links: ['eth2', 'eth3'] }), 'eth1')])
    await seen(runner, { phase: 'Ready', message: '' })
    expect(port('bond0', 'bond_mode')).toEqual(['balance-slb'])
    expect(node.vsctl('list-ports', 'br-lan')).toBe('bond0\neth1\n')
    expect(linksOf('br-lan')).toEqual(['eth1', 'eth2', 'eth3'])
    runner.offer([withPorts('eth1', 'eth2')])
    await seen(runner, { phase: 'Ready', message: '' })
    expect(node.vsctl('list-ports', 'br-lan')).toBe('eth1\neth2\n')
    runner.offer([absentBridgeItem(withPorts())])
    await seen(runner, { phase: 'Absent' })
    expect(node.vsctl('list-br')).toBe('')
  })

  it('negotiates LACP with a switch, and warns until that succeeds', async () => {
    const runner = agent()
    runner.offer([withPorts(bond({ mode: 'BalanceTcp', lacp: 'Active' }))])

    const lacks = 'LACP negotiation has failed on eth1 and eth2'
    await seen(runner, { phase: 'Pending', message: `bond bond0 carries no traffic: ${lacks}` })
    node.vsctl(
      'add-br',
      'tor',
      '--',
      'set',
      'Bridge',
      'tor',
      'datapath_type=netdev',
      '--',
      'add-bond',
      'tor',
      'lag',
      'eth1-far',
      'eth2-far',
      'lacp=active',
    )
    await seen(runner, { phase: 'Ready', message: '' })
  })

  it('reports a link that is down or missing, and an MTU that a device rejects', async () => {
    const runner = agent()
    // It takes no more than the link below it.
    node.ip('link', 'add', 'eth4', 'link', 'eth3', 'type', 'macvlan')

    const links = ['eth2', 'eth4']
    runner.offer([withPorts(bond({ links, mtuBytes: 9_000 }))])
    node.ip('link', 'set', 'eth3', 'up')

    const packets = 'eth4 has MTU 1500, not 9000'
    await seen(runner, { phase: 'Ready', message: packets })
    node.ip('link', 'set', 'eth2-far', 'down')
    await seen(runner, { phase: 'Ready', message: `bond bond0: eth2 is down; ${packets}` })
    node.ip('link', 'set', 'eth2-far', 'up')
    runner.offer([withPorts(bond({ links }))])
    await seen(runner, { phase: 'Ready', message: '' })
    expect(node.vsctl('get', 'Interface', 'eth2', 'mtu_request')).toBe('[]\n')
    node.ip('link', 'delete', 'eth4')

    const error = 'port eth4 is gone: this node has no such device'
    await seen(runner, { phase: 'Failed', message: error })
  })
})

describe('the VLAN tag of a bridge port', () => {
  it('is corrected or cleared on a port that Keelson tagged, but left alone on a port that was only tagged by hand', async () => {
    const runner = agent()
    runner.offer([withPorts({ name: 'eth1', vlanId: 100 }, 'eth2')])
    await seen(runner, { phase: 'Ready' })
    expect(port('eth1', 'tag')).toEqual(['100'])
    node.vsctl('set', 'Port', 'eth1', 'tag=7', '--', 'set', 'Port', 'eth2', 'tag=8')
    await expect.poll(() => port('eth1', 'tag')).toEqual(['100'])
    runner.offer([withPorts('eth1', 'eth2')])
    await expect.poll(() => port('eth1', 'tag')).toEqual(['[]'])
    expect(port('eth2', 'tag')).toEqual(['8'])
  })
})

it("the bridge driver leaves OVN's objects unchanged, even when it removes a managed bridge", async () => {
  const patch = (name: string, peer: string) => [
    'set',
    'Interface',
    name,
    'type=patch',
    `options:peer=${peer}`,
    '--',
    'set',
    'Port',
    name,
    'external_ids:ovn-localnet-port=lan',
  ]

  node.vsctl('set', 'Open_vSwitch', '.', 'external_ids:ovn-bridge=br-int')
  node.vsctl(
    'add-br',
    'br-int',
    '--',
    'set',
    'Bridge',
    'br-int',
    'datapath_type=netdev',
    'fail_mode=secure',
    '--',
    'add-bond',
    'br-int',
    'uplink',
    'eth2',
    'eth3',
    '--',
    'add-port',
    'br-int',
    'int-lan',
    '--',
    ...patch('int-lan', 'lan-int'),
  )

  const before = readBridgeSettings(node, 'br-int')
  const runner = agent()
  runner.offer([withPorts(bond())])

  const owner = 'bond uplink of bridge br-int, which Keelson does not manage'
  await seen(runner, { phase: 'Failed', message: `port eth2 is in ${owner}` })
  runner.offer([withPorts('eth1')])
  await seen(runner, { phase: 'Ready' })
  node.vsctl('add-port', 'br-lan', 'lan-int', '--', ...patch('lan-int', 'int-lan'))
  runner.offer([absentBridgeItem(withPorts())])

  const message = 'bridge br-lan has ports that Keelson does not manage: lan-int'
  await seen(runner, { phase: 'Failed', message })
  node.vsctl('del-port', 'br-lan', 'lan-int')
  await seen(runner, { phase: 'Absent' })
  expect(readBridgeSettings(node, 'br-int')).toBe(before)
  expect(node.vsctl('get', 'Open_vSwitch', '.', 'external_ids:ovn-bridge')).toBe('br-int\n')
})
