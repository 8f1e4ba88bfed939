/** What the other nodes are told of a revoked node. */
import { presentSpecs } from '@keelson/shared/node-items'
import { beforeEach, expect, it } from 'vitest'
import { drbdOf, helloOf } from '../../coordinator/src/testing/index.ts'
import { startCluster, type TestCluster } from './cluster.ts'

let cluster: TestCluster

/** The addresses that n0 and n1 drop. */
function dropped(): readonly (readonly string[])[] {
  return cluster.agents.slice(0, 2).map((agent) => {
    const [spec] = presentSpecs('revokedPeers', agent.desired()?.items ?? []).values()
    return spec?.addresses ?? []
  })
}

async function connectAt(
  node: string,
  address: string,
  capabilities = ['revokedPeers'],
): Promise<void> {
  const { admission, pipeline } = cluster.term()
  const replication = { ...drbdOf(node, 9), address }
  const hello = helloOf(node, { capabilities, replication, simulated: false })
  await pipeline.submit(admission.plain('RecordHello', `node/${node}`, { hello, address: '' }))
}

beforeEach(async () => {
  cluster = await startCluster({ nodeCount: 3 })
  await connectAt('n2', '192.0.2.3')

  const { admission, pipeline } = cluster.term()
  await pipeline.submit(admission.plain('RevokeNodeCertificate', 'test', { node: 'n2' }))
  await cluster.wait(6)

  return async () => {
    await cluster[Symbol.asyncDispose]()
    expect(cluster.problems).toEqual([])
  }
})

it('the other nodes drop a revoked node until it is readmitted', async () => {
  expect(dropped()).toEqual([['192.0.2.3'], ['192.0.2.3']])

  await cluster.call('CreateJoinToken', { node: 'n2' })
  const token = [...cluster.state.joinTokens.values()].find(({ node }) => node === 'n2')!
  const proof = { joinTokenId: token.id, joinSecretSha256: token.secretSha256 }
  const enrollment = { node: 'n2', labels: {}, ...proof, machineKeySha256: 'new' }
  const { admission, pipeline } = cluster.term()
  await pipeline.submit(admission.plain('EnrollNode', 'test', enrollment))
  await cluster.wait(6)
  expect(dropped()).toEqual([[], []])
})

it("a node that takes over the revoked node's address is not dropped", async () => {
  await connectAt('n1', '192.0.2.3')
  await cluster.wait(6)
  expect(dropped()).toEqual([[], []])
})

it('a node whose agent cannot drop the revoked node is reported', async () => {
  const isReported = async (): Promise<boolean> =>
    (await cluster.findings()).some(({ reason }) => reason === 'RevokedNodeNotDropped')

  await connectAt('n1', '192.0.2.2', [])
  expect(await isReported()).toBe(true)
  await connectAt('n1', '192.0.2.2')
  expect(await isReported()).toBe(false)
})

it('an empty node can be deleted while another is revoked', async () => {
  await cluster.call('DeleteStoragePool', { node: 'n1', name: 'p0' })
  cluster.agents[1]!.disconnect()
  await cluster.wait(60)
  await cluster.call('DeleteNode', { name: 'n1' })
  expect(cluster.state.nodes.has('n1')).toBe(false)
})
