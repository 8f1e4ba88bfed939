import type { DesiredItem } from '@keelson/shared/model'
import type { BgpSpec } from '@keelson/shared/node-items'
import { expect, it } from 'vitest'
import type { ClusterView } from '../../reconcile/index.ts'
import { createBgpDriver } from './driver.ts'

const SPEC: BgpSpec = {
  key: 1,
  routerId: '10.0.0.1',
  asn: 64_512,
  peers: ['192.0.2.1', '192.0.2.2'].map((address) => ({ address, asn: 64_500 })),
  bfd: false,
  multihop: false,
  routes: [],
}

/** A driver whose BIRD has a session with the first peer only. */
function setUp() {
  const node = { isCoordinatorConnected: false, config: 'from the previous agent' }
  const sessions = new Map([
    ['peer_192_0_2_1', { isEstablished: true, error: '' }],
    ['peer_192_0_2_2', { isEstablished: false, error: 'Socket: Connection refused' }],
  ])

  const driver = createBgpDriver(
    {
      async ensure(config) {
        node.config = config
        return sessions
      },
      async remove() {
        node.config = ''
      },
    },
    { cluster: { isCoordinatorConnected: () => node.isCoordinatorConnected } as ClusterView },
  )

  async function apply(spec?: BgpSpec): Promise<unknown> {
    const items: DesiredItem[] = spec ? [{ kind: 'bgp', uid: 'u1', intent: 'Present', spec }] : []
    driver.accept!(items)
    await driver.apply!(new AbortController().signal)
    return items.map(driver.report!)[0]
  }

  return { apply, node }
}

it('the BGP driver stops a running BIRD daemon only after a coordinator confirms that BGP should be off', async () => {
  const { apply, node } = setUp()
  await apply()
  expect(node.config).toBe('from the previous agent')

  node.isCoordinatorConnected = true
  await apply()
  expect(node.config).toBe('')
})

it('the BGP driver announces its routes as less preferred while the node is disconnected from the coordinator', async () => {
  const { apply, node } = setUp()
  await apply(SPEC)
  expect(node.config).toContain('bgp_med = 100;')

  node.isCoordinatorConnected = true
  await apply(SPEC)
  expect(node.config).toContain('bgp_med = 0;')
})

it('the BGP driver is ready when one of two sessions is established, and names the session that is down', async () => {
  expect(await setUp().apply(SPEC)).toMatchObject({
    phase: 'Ready',
    message: 'no session with 192.0.2.2 (Socket: Connection refused)',
  })
})

it.each<[Partial<BgpSpec>, RegExp]>([
  [{ password: 'a"; import all; #' }, /^the BGP password has unsupported characters$/],
  [{ routes: [{ destination: '10.0.0.0/8; }', nextHop: '10.0.0.1' }] }, /is not a valid CIDR/],
])(
  "the BGP driver refuses values that would inject text into BIRD's configuration: %j",
  async (changes, message) => {
    const { apply, node } = setUp()
    await expect(apply({ ...SPEC, ...changes })).rejects.toThrow(message)
    expect(node.config).toBe('from the previous agent')
  },
)
