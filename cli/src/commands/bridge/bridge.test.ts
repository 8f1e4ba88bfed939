import { Bridge, BridgePhase, WatchType } from '@keelson/shared/api'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { createFakeCluster, type FakeCluster } from '../../testing/index.ts'

let cluster: FakeCluster

beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())

function bridge(phase: BridgePhase, message = ''): Bridge {
  return Bridge.fromPartial({
    meta: { name: 'br-vms', uid: 'u', resourceVersion: 7n },
    spec: { node: 'n1', ports: ['eth1'], datapath: 1 },
    status: { phase, message },
  })
}

const { BRIDGE_PHASE_FAILED, BRIDGE_PHASE_PENDING, BRIDGE_PHASE_READY } = BridgePhase

it('"bridge create" requests a bridge on a node, and prints the node\'s errors while waiting for the bridge', async () => {
  const asked: object[] = []
  cluster.services = {
    bridges: {
      async createBridge(request) {
        asked.push(request)
        return { bridge: bridge(BRIDGE_PHASE_PENDING) }
      },
      async *watchBridges() {
        const step = { type: WatchType.WATCH_TYPE_MODIFIED, resourceVersion: 8n }
        yield { ...step, bridge: bridge(BRIDGE_PHASE_FAILED, 'eth1 is not there') }
        yield { ...step, bridge: bridge(BRIDGE_PHASE_READY) }
      },
    },
  }

  const line = 'bridge create br-vms --node n1 --port eth1 --label a=b'
  const { code, stderr, stdout } = await cluster.run(line)
  expect([code, asked]).toMatchObject([
    0,
    [{ name: 'br-vms', labels: { a: 'b' }, spec: { node: 'n1', ports: ['eth1'], datapath: 1 } }],
  ])
  expect(stderr).toContain('bridge/n1/br-vms: Failed: eth1 is not there; still waiting')
  expect(stdout).toMatch(/^br-vms +n1 +Ready +eth1 +System +- /m)
})

describe('bridge flags', () => {
  const before = {
    node: 'n1',
    ports: ['eth1', 'eth2'],
    datapath: 1,
    accessVlans: { eth2: 7 },
    bonds: [{ name: 'bond1', links: ['eth3', 'eth4'], mode: 2, lacp: 1 }],
  }

  const bond = (name: string, links: string[], mode: number, lacp: number) => ({
    name,
    links,
    mode,
    lacp,
  })

  it.each([
    ['--port eth1,eth5:100', { ports: ['eth1', 'eth5'], accessVlans: { eth5: 100 } }],
    [
      '--bond bond0=eth1,eth5:8',
      { ports: ['eth2'], bonds: [bond('bond0', ['eth1', 'eth5'], 1, 1)] },
    ],
    ['--bond bond0=eth1,eth5:8', { accessVlans: { bond0: 8, eth2: 7 } }],
    ['--bond-mode balance-tcp', { bonds: [bond('bond1', ['eth3', 'eth4'], 3, 2)] }],
    ['--lacp passive', { bonds: [bond('bond1', ['eth3', 'eth4'], 2, 3)], ports: before.ports }],
    ['--port eth3,eth4', { ports: ['eth3', 'eth4'], bonds: [], accessVlans: {} }],
    ['--port eth0 --trial', { ports: ['eth0'], trial: true }],
    ['--mtu 9000 --datapath userspace', { mtuBytes: 9_000, datapath: 2, bonds: before.bonds }],
  ])('"bridge update %s" sends the matching bridge spec', async (flags, spec) => {
    const asked: object[] = []
    const found = Bridge.fromJSON({ meta: { name: 'br-vms', resourceVersion: '7' }, spec: before })
    cluster.services = {
      bridges: {
        getBridge: async () => ({ bridge: found }),
        async updateBridge(request) {
          asked.push(request)
          return { bridge: found }
        },
      },
    }

    const { code, stderr } = await cluster.run(`bridge update n1/br-vms --no-wait ${flags}`)
    expect([code, stderr]).toEqual([0, ''])
    expect(asked).toMatchObject([{ name: 'br-vms', expectedResourceVersion: 7n, spec }])
  })

  it.each([
    ['--port eth1 --lacp active', '--bond-mode and --lacp require --bond'],
    ['--bond bond0=eth1', '"bond0=eth1" must have the form bond0=eth1,eth2'],
    ['--bond eth1,eth2', '"eth1,eth2" must have the form bond0=eth1,eth2'],
    ['--port eth1:4095', 'invalid VLAN ID "4095": expected 1 to 4094'],
  ])('"bridge create" refuses the flags %s with a usage error', async (flags, message) => {
    const { code, stderr } = await cluster.run(`bridge create br-vms --node n1 ${flags}`)
    expect([code, stderr]).toEqual([2, expect.stringContaining(message)])
  })
})

it('"bridge create --trial --dry-run" prints the network changes that the node would make', async () => {
  cluster.services = {
    bridges: {
      createBridge: async ({ name, spec }) => ({
        bridge: Bridge.fromPartial({ meta: { name }, spec }),
      }),
    },
  }

  const line = 'bridge create br-vms --node n1 --port eth0 --trial --dry-run'
  const { stderr, stdout } = await cluster.run(line)
  expect(stdout).toContain('would be created')
  expect(stderr).toContain('n1 would move the addresses and routes of eth0 into the bridge')
})

it('"bridge show" accepts the node as NODE/NAME or with --node', async () => {
  const asked: object[] = []
  cluster.services = {
    bridges: {
      async getBridge(request) {
        asked.push({ ...request })
        return { bridge: bridge(BRIDGE_PHASE_READY) }
      },
    },
  }
  await cluster.run('bridge show n1/br-vms')
  await cluster.run('bridge show br-vms --node n1')
  expect(asked).toEqual([
    { name: 'br-vms', node: 'n1' },
    { name: 'br-vms', node: 'n1' },
  ])
})
