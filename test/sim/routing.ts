/** Clients that create and delete networks with routed prefixes, and what nodes must announce. */
import { admitNetworkSpec } from '@keelson/coordinator/kinds'
import type { NetworkSpec } from '@keelson/shared/model'
import { request } from './request.ts'
import type { World } from './world.ts'

const ACTOR = 'user/sim'

const OVERLAY: NetworkSpec = {
  kind: 'Geneve',
  vni: 0,
  vlanId: 0,
  physicalNetwork: '',
  bridgeMappings: [],
  subnets: [],
  mtuBytes: 0,
  allowSpoofing: false,
  isolatePorts: false,
  sharedWithChildren: false,
}

/** Every node is a speaker. Two prefixes are few enough to run out and to be reused. */
const PUBLIC = admitNetworkSpec({
  ...OVERLAY,
  kind: 'Flat',
  physicalNetwork: 'public',
  subnets: [
    { cidr: '192.0.2.0/24', gateway: '192.0.2.1', excludedRanges: [] },
    { cidr: '2001:db8::/64', gateway: '2001:db8::1', excludedRanges: [] },
  ],
  routedRanges: ['2001:db8:100::/63'],
  bgp: {
    asn: 64_512,
    peers: [{ address: '192.0.2.1', asn: 64_500 }],
    nodeSelector: '!silent',
    bfd: false,
    multihop: false,
  },
})

/** Creates a routed network with its router, or deletes such a pair. */
export async function useRouting(world: World, fresh: string): Promise<void> {
  const names = world.state()?.table('router').sortedIds() ?? []
  const name = names[Math.floor(world.rng.next() * names.length * 2)]
  if (name !== undefined) {
    await request(world, ({ admission }) => admission.plain('DeleteRouter', ACTOR, { name }))
    await request(world, ({ admission }) => admission.plain('DeleteNetwork', ACTOR, { name }))
    return
  }

  const createNetwork = (id: string, spec: NetworkSpec): Promise<boolean> =>
    request(world, ({ admission }) =>
      admission.plain('CreateNetwork', ACTOR, { name: id, labels: {}, spec }),
    )

  await createNetwork('public', PUBLIC)
  if (!(await createNetwork(fresh, { ...OVERLAY, ipv6From: 'public' }))) return

  const spec = {
    networks: [fresh],
    exit: { network: 'public', keepSources: false, floatingAddresses: [] },
  }

  await request(world, ({ admission }) =>
    admission.plain('CreateRouter', ACTOR, { name: fresh, labels: {}, spec }),
  )
}

/** Every online node announces the prefix of each router through that router, and nothing else. */
export function checkRouting(world: World): string[] {
  const state = world.state()!
  const wanted = [...state.table('router').values()]
    .filter(({ meta }) => meta.deletionRequestedAt === undefined)
    .map(({ spec, status }) => {
      const [subnet] = state.table('network').get(spec.networks[0]!)!.spec.subnets
      return `${subnet!.cidr} via ${status.exitIpv6Address}`
    })
    .sort()

  return world.hosts.flatMap(({ bird, name }) => {
    const isOnline = state.nodes.get(name)?.status.phase === 'Online'
    if (!isOnline || bird.announced().join() === wanted.join()) return []
    return `${name} announces [${bird.announced()}] instead of [${wanted}]`
  })
}
