import type { DesiredItem } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { readDesiredNetworking } from './desired-state.ts'
import { createTenant, gatewayVia, routerItem } from './testing/index.ts'

const h1 = { node: 'h1', tunnelAddress: '10.77.0.1' }
const h2 = { node: 'h2', tunnelAddress: '10.77.0.2' }
const red = createTenant('red', 51)
const blue = createTenant('blue', 52)
const read = (...items: DesiredItem[]) => readDesiredNetworking(items, 'h1')

it('parsing the desired state groups ports by network, and identifies the ports on this node', () => {
  const leaving: DesiredItem = { kind: 'network', uid: 'gone', intent: 'Absent', spec: {} }
  const other: DesiredItem = { kind: 'bridge', uid: 'b', intent: 'Present', spec: {} }
  const ports = [red.port(11, h1), red.port(12, h2), blue.port(11, h2)]
  const { absent, networks, refusals } = read(
    red.network(h1),
    ...ports,
    blue.network(h1),
    leaving,
    other,
  )

  const known = networks.map((network) => network.ports.map(({ isOurs, uid }) => [uid, isOurs]))
  expect(known).toEqual([
    [
      [ports[0]!.uid, true],
      [ports[1]!.uid, false],
    ],
    [[ports[2]!.uid, false]],
  ])
  expect([absent, refusals.size]).toEqual([['gone'], 0])
})

it('reports a remote port as unreachable if its tunnel address belongs to another node', () => {
  const stranger = red.port(12, { ...h1, node: 'h3' })
  expect([...read(red.network(h1), stranger).unreached]).toEqual([
    [red.uid, 'port red-12: tunnels to 10.77.0.1 lead to node "h1"'],
  ])
})

it('parsing the desired state keeps a router, but without its external gateway, if the gateway node is unreachable', () => {
  const exit = gatewayVia({ ...h1, node: 'h3' }, 81)
  const { routers, unreached } = read(red.network(h1), routerItem(71, [red], h1, exit))
  expect(routers.map(({ interfaces, spec }) => [interfaces.length, spec.exit])).toEqual([
    [1, undefined],
  ])
  expect([...unreached.values()]).toEqual(['exit: tunnels to 10.77.0.1 lead to node "h1"'])
})

const physical = { bridge: 'br-lan', vlanId: 7 }
it.each<[why: string, wrong: DesiredItem]>([
  ['it is meant for node "h2"', blue.network(h2)],
  ['tunnel key 51 is already used', blue.network(h1, { key: 51 })],
  ['key 16777216 is above 16777215', blue.network(h1, { key: 2 ** 24 })],
  [
    'subnets[0].cidr "10.1.0.0/33" is not a valid CIDR',
    blue.network(h1, { subnets: [{ cidr: '10.1.0.0/33', gateway: '' }] }),
  ],
  [
    'physical.vlanId 4095 is above 4094',
    blue.network(h1, { physical: { ...physical, vlanId: 4095 } }),
  ],
  [
    'physical.bridge "a,b:c" is not a valid bridge name',
    blue.network(h1, { physical: { ...physical, bridge: 'a,b:c' } }),
  ],
  ['tunnel key 11 is already used', red.port(12, h1, { key: 11 })],
  ['macAddress "any" is not a valid MAC address', red.port(12, h1, { macAddress: 'any' })],
  [
    'addresses[0] "10.1.0.1 10.1.0.2" is not a valid IP address',
    red.port(12, h1, { addresses: ['10.1.0.1 10.1.0.2'] }),
  ],
  ['its network is not on this node', blue.port(12, h1)],
  ['tunnels to 10.77.0.1 lead to node "h1"', red.port(12, { ...h1, node: 'h3' })],
  ['tunnels to 10.77.0.2 lead to node "h2"', red.port(13, { ...h2, node: 'h3' })],
])(
  'an invalid network item is refused with the message "%s", and the valid items are kept',
  (why, wrong) => {
    const good = [red.network(h1), red.port(11, h1), red.port(21, h2)]
    const { networks, refusals } = read(...good, wrong)
    expect([...refusals]).toEqual([[wrong.uid, expect.stringContaining(why)]])
    expect(networks.map(({ ports, uid }) => [uid, ports.length])).toEqual([[red.uid, 2]])
  },
)
