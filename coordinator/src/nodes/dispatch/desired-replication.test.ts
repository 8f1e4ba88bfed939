import { pairSecret } from '@keelson/shared/pki'
import { expect, it } from 'vitest'
import { convergedReport, createPopulatedWorld, drbdOf, helloOf } from '../../testing/index.ts'
import { deriveDesiredState } from './desired-state.ts'

const SPEC = { storageClass: '', pool: '', replicas: 2, nodes: [], sourceSnapshot: '' }

/** What hosts are told to begin a new volume with, when one pool tells this of itself. */
function firstSyncs(pool: { readonly unzeroed?: boolean }): string[] {
  const world = createPopulatedWorld()
  const nodes = world.state.nodes.sortedIds()
  for (const node of nodes) {
    const observed = convergedReport(world.state, node)
    const pools = observed.pools.map((one) => (node === 'n1' ? { ...one, ...pool } : one))
    world.run('RecordObserved', node, { node, observed: { ...observed, pools } })
  }

  const spec = { ...SPEC, sizeBytes: 2 ** 30, nodes: ['n0', 'n1'] }
  world.run('CreateVolume', 'data', { name: 'data', labels: {}, spec })
  return nodes.flatMap((node) =>
    deriveDesiredState(world.state, node).replicas.flatMap(
      ({ replication }) => replication?.firstSync ?? [],
    ),
  )
}

it('skips the initial sync of a new volume unless a pool may expose old data', () => {
  expect(firstSyncs({})).toEqual(['Skip'])
  expect(firstSyncs({ unzeroed: true })).toEqual(['Full'])
})

it('two nodes still get matching DRBD shared secrets after one of them is upgraded from DRBD 8 to DRBD 9', () => {
  const world = createPopulatedWorld()

  const has = (node: string, major: 8 | 9) => {
    const replication = drbdOf(node, major)
    world.run('RecordHello', node, { hello: helloOf(node, { replication }), address: '' })
  }

  const told = (node: string) => {
    const { replicas } = deriveDesiredState(world.state, node)
    const { drbdNodeId: nodeId = -1, replication, volumeUid } = replicas[0]!
    return {
      end: { node, nodeId },
      peers: replication!.peers,
      secret: replication!.secret,
      volumeUid,
    }
  }

  for (const node of ['n0', 'n1']) has(node, 8)
  const spec = { ...SPEC, sizeBytes: 2 ** 30, nodes: ['n0', 'n1'] }
  world.run('CreateVolume', 'data', { name: 'data', labels: {}, spec })
  expect(told('n0').secret).toBe(told('n1').secret)
  has('n1', 9)

  const { end, peers, secret, volumeUid } = told('n0')

  // What a host with 8.4 makes of it is what the other one is told.
  expect(told('n1').secret).toBe(pairSecret(volumeUid, secret, [end, ...peers]))
  has('n0', 9)
  expect(told('n0').secret).toBe(secret)
  expect(told('n1').secret).toBe(secret)
})
