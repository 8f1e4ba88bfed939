import { NetworkPhase, Router, type RouterSpec } from '@keelson/shared/api'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { createFakeCluster, type FakeCluster } from '../../testing/index.ts'

let cluster: FakeCluster
let asked: (RouterSpec | undefined)[]

const FLOATING = { virtualMachine: 'web', address: '192.0.2.9' }
const ROUTER = Router.fromPartial({
  meta: { name: 'edge', uid: 'u', resourceVersion: 7n },
  spec: {
    networks: ['lan'],
    peers: ['lab', 'office'],
    exit: { network: 'public', floatingAddresses: [FLOATING] },
  },
  status: {
    phase: NetworkPhase.NETWORK_PHASE_READY,
    exitNode: 'n1',
    exitAddress: '192.0.2.2',
    floatingAddresses: [FLOATING],
    connectedPeers: ['lab'],
  },
})

beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())
beforeEach(() => {
  asked = []
  cluster.services = {
    routers: {
      async createRouter({ spec }) {
        asked.push(spec)
        return { router: ROUTER }
      },
      async updateRouter({ spec }) {
        asked.push(spec)
        return { router: ROUTER }
      },
      getRouter: async () => ({ router: ROUTER }),
    },
  }
})

it('"router create" sends the networks to connect, the external network and the floating IPs', async () => {
  const line = 'router create edge --network lan --network db --external-network public'
  const { stdout } = await cluster.run(`${line} --floating-ip web=192.0.2.9 --floating-ip mail`)
  const floatingAddresses = [FLOATING, { virtualMachine: 'mail', address: '' }]
  const exit = { network: 'public', keepSources: false, floatingAddresses }
  expect(asked).toEqual([{ networks: ['lan', 'db'], exit, peers: [], routes: [] }])
  expect(stdout).toMatch(/^edge +Ready +lan +public +192.0.2.2 +n1 /m)
})

it.each([
  [
    '--network db',
    { networks: ['db'], exit: { network: 'public', floatingAddresses: [FLOATING] } },
  ],
  ['--external-network none', { networks: ['lan'], exit: undefined }],
  ['--peer office', { networks: ['lan'], peers: ['office'] }],
  ['--keep-sources', { exit: { keepSources: true, floatingAddresses: [FLOATING] } }],
  ['--no-snat', { exit: { keepSources: true } }],
  ['--keep-sources --snat', { exit: { keepSources: false } }],
  ['--external-network=uplink', { exit: { network: 'uplink' } }],
  [
    '--floating-ip a --floating-ip b',
    { exit: { floatingAddresses: [{ virtualMachine: 'a' }, { virtualMachine: 'b' }] } },
  ],
])('"router update %s" changes only the given fields', async (flags, spec) => {
  expect(await cluster.run(`router update edge ${flags}`)).toMatchObject({ code: 0 })
  expect(asked).toMatchObject([spec])
})

it('refuses a floating IP without an external network', async () => {
  const { code, stderr } = await cluster.run('router create edge --network lan --floating-ip web')
  expect([code, stderr, asked]).toEqual([
    2,
    expect.stringContaining('require --external-network'),
    [],
  ])
})

it('"router show" lists the external addresses with their owners, and marks peerings that are still pending', async () => {
  const { stdout } = await cluster.run('router show edge')
  expect(stdout).toMatch(/192.0.2.9 +web/)
  expect(stdout).toMatch(/Peers: +lab, office \(pending until it peers with edge\)/)
})
