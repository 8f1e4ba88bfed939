import type { NatGatewaySpec } from '@keelson/shared/node-items'
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it, onTestFinished } from 'vitest'
import type { LocalVolumeAccess } from '../../reconcile/index.ts'
import { readDesiredNetworking } from './desired-state.ts'
import { startPartitionMonitor } from './partition.ts'
import { gatewayVia, routerItem } from './testing/items.ts'

const HERE = { node: 'n1', tunnelAddress: '192.0.2.1' }
const WITH_QUORUM = { needsQuorum: true, peerVerdict: 'Given' } as LocalVolumeAccess

interface Situation {
  isConnected?: boolean
  peers?: readonly string[]
  answering?: readonly string[]
  volume?: LocalVolumeAccess
  exit?: Partial<NatGatewaySpec>
}

/** By default, the node has lost the coordinators and both of its peers. */
function setUp(situation: Situation) {
  const clock = createFakeClock()
  const warnings: unknown[] = []
  const exit = { ...gatewayVia(HERE, 81), ...situation.exit }
  const wanted = readDesiredNetworking([routerItem(71, [], HERE, exit)], HERE.node)
  const monitor = startPartitionMonitor(
    {
      node: HERE.node,
      peers: () => (situation.peers ?? ['n2', 'n3']).map((node) => ({ node, address: node })),
      probe: async (address) => situation.answering?.includes(address) ?? false,
    },
    {
      clock,
      rng: seededRng(1),
      log: { debug() {}, info() {}, warn: (fields: unknown) => void warnings.push(fields) },
      wake() {},
      cluster: {
        isCoordinatorConnected: () => situation.isConnected ?? false,
        standings: () => new Map(situation.volume && [['data', situation.volume]]),
        findApart: async () => undefined,
      },
    },
  )

  onTestFinished(monitor.stop)

  async function servesAfter(seconds: number): Promise<boolean> {
    await clock.advance(seconds * 1_000)
    return (await monitor.permitted(wanted)).routers[0]!.spec.exit !== undefined
  }

  return { servesAfter, warnings }
}

it.each<[string, Situation]>([
  ['has a coordinator', { isConnected: true }],
  ['has lost only the coordinators', { answering: ['n3'] }],
  ['has DRBD quorum, although a firewall drops its probes', { volume: WITH_QUORUM }],
  ['is the only node', { peers: [] }],
  ['has lost its only peer', { peers: ['n2'] }],
  ['has an uplink of its own', { exit: { nextHops: ['198.19.255.1'] } }],
])('a gateway keeps its addresses if it %s', async (_, situation) => {
  const { servesAfter } = setUp(situation)
  expect([await servesAfter(0), await servesAfter(120)]).toEqual([true, true])
})

it('a gateway gives up its addresses while it has lost the cluster, and says so once', async () => {
  const situation = { isConnected: true }
  const { servesAfter, warnings } = setUp(situation)
  expect(await servesAfter(0)).toBe(true)

  situation.isConnected = false
  expect([await servesAfter(1), await servesAfter(120)]).toEqual([false, false])
  expect(warnings).toEqual([{ routers: ['router-71'] }])

  situation.isConnected = true
  expect(await servesAfter(1)).toBe(true)
})

it('a gateway that finds only its peers again first waits for a coordinator', async () => {
  const situation: Situation = {}
  const { servesAfter } = setUp(situation)
  expect(await servesAfter(0)).toBe(false)

  situation.answering = ['n2']
  expect([await servesAfter(25), await servesAfter(10)]).toEqual([false, true])
})
