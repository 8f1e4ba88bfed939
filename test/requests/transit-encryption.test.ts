/** The rollout of encryption in transit. The test reports for each node's WireGuard driver. */
import type { Hello } from '@keelson/shared/model'
import { type ItemSpec, type ItemStatus, presentSpecs } from '@keelson/shared/node-items'
import { beforeEach, expect, it } from 'vitest'
import { transitEncryptionStatus } from '../../coordinator/src/kinds/index.ts'
import { drbdOf, helloOf } from '../../coordinator/src/testing/index.ts'
import { startCluster, type TestCluster } from './cluster.ts'

let cluster: TestCluster

beforeEach(async () => {
  cluster = await startCluster({ capabilities: ['wireguard'], nodeCount: 3 })

  return async () => {
    await cluster[Symbol.asyncDispose]()
    expect(cluster.problems).toEqual([])
  }
})

const set = (enabled: boolean): Promise<object> => cluster.call('SetTransitEncryption', { enabled })
const phase = (): string => transitEncryptionStatus(cluster.state).phase
const encrypting = (): readonly number[] => [0, 1, 2].filter((index) => specOn(index)?.encrypts)
const dropping = (): readonly number[] => [0, 1, 2].filter((index) => specOn(index)?.dropsPlainText)

function specOn(index: number): ItemSpec<'wireguard'> | undefined {
  const [spec] = presentSpecs('wireguard', cluster.agents[index]!.desired()?.items ?? []).values()
  return spec
}

/** The nodes confirm what they were last sent. */
async function confirm(rounds = 1, onN2: ItemStatus<'wireguard'> = {}): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    for (const [index, agent] of cluster.agents.entries()) {
      const { encrypts, mesh } = specOn(index) ?? {}
      const publicKey = Buffer.alloc(32, index).toString('base64')
      agent.setStatus('wireguard', {
        encrypts,
        mesh,
        publicKey,
        unreached: [],
        ...(index === 2 && onN2),
      })
    }

    await cluster.wait(2)
  }
}

function sayHello(changes: Partial<Hello>): Promise<unknown> {
  const { admission, pipeline } = cluster.term()
  const { node = 'n2' } = changes
  const hello = helloOf(node, { capabilities: ['wireguard'], simulated: false, ...changes })
  return pipeline.submit(admission.plain('RecordHello', `node/${node}`, { hello, address: '' }))
}

it('turns encryption on one node at a time once all WireGuard tunnels work, also across a leader change', async () => {
  await set(true)
  await confirm(3, { unreached: ['n0'] })
  expect(specOn(0)?.peers.map(({ node }) => node)).toEqual(['n1', 'n2'])
  expect(encrypting()).toEqual([])
  expect(await cluster.findings()).toContainEqual(
    expect.objectContaining({ effect: 'waiting for a handshake on UDP port 6094 with n0' }),
  )
  await confirm()
  await cluster.restart(await cluster.records())
  await cluster.connect()

  for (const expected of [[0], [0, 1], [0, 1, 2]]) {
    expect([phase(), encrypting(), dropping()]).toEqual(['Enabling', expected, []])
    await confirm()
  }

  expect([phase(), dropping()]).toEqual(['Enabled', [0, 1, 2]])
  await confirm()
  await set(false)
  await cluster.wait(2)
  expect([encrypting(), dropping()]).toEqual([[0, 1, 2], []])
  await confirm()

  for (const expected of [[1, 2], [2], []]) {
    expect([phase(), encrypting()]).toEqual(['Disabling', expected])
    await confirm()
  }

  expect([phase(), cluster.state.table('wireguard').size]).toEqual(['Disabled', 0])
})

it('no node sends plain text while an offline node may still drop it, until that node is deleted', async () => {
  await set(true)
  await confirm(6)
  cluster.agents[0]!.disconnect()
  await cluster.wait(30)
  await set(false)
  await confirm(4)
  expect([phase(), encrypting(), specOn(1)?.peers.length]).toEqual(['Disabling', [0, 1, 2], 2])
  expect(await cluster.findings()).toContainEqual(
    expect.objectContaining({
      reason: 'TransitEncryptionUnfinished',
      effect: expect.stringMatching(/^n0 is offline; .* node delete n0 --lost/),
    }),
  )
  await expect(set(true)).rejects.toMatchObject({ details: ['node n0: it is offline'] })
  await cluster.call('DeleteNode', { name: 'n0', lost: true })
  await confirm(10)
  expect(phase()).toBe('Disabled')
})

it("removes a revoked node's key from its peers, and readmits the node with a new one", async () => {
  const peersOfN0 = (): string[] => specOn(0)!.peers.map(({ node }) => node)
  await set(true)
  await confirm(5)

  const { admission, pipeline } = cluster.term()
  await pipeline.submit(admission.plain('RevokeNodeCertificate', 'test', { node: 'n2' }))
  await cluster.wait(1)
  expect(peersOfN0()).toEqual(['n1'])

  await cluster.call('CreateJoinToken', { node: 'n2' })

  const token = [...cluster.state.joinTokens.values()].find(({ node }) => node === 'n2')!
  const enrollment = {
    node: 'n2',
    labels: {},
    joinTokenId: token.id,
    joinSecretSha256: token.secretSha256,
    machineKeySha256: 'new',
  }

  await pipeline.submit(admission.plain('EnrollNode', 'test', enrollment))
  await cluster.connect([cluster.agents[2]!])
  await confirm(3)
  expect(peersOfN0()).toEqual(['n1'])
  expect(transitEncryptionStatus(cluster.state).nodes[2]!.problem).toContain('key is revoked')
  await confirm(1, { publicKey: Buffer.alloc(32, 9).toString('base64') })
  expect(peersOfN0()).toEqual(['n1', 'n2'])
})

it('an empty node of an encrypted cluster can be deleted, and leaves the mesh', async () => {
  await set(true)
  await confirm(6)
  await cluster.call('DeleteStoragePool', { node: 'n2', name: 'p0' })
  cluster.agents[2]!.disconnect()
  await cluster.wait(60)
  await cluster.call('DeleteNode', { name: 'n2' })
  await cluster.wait(6)
  expect(specOn(0)!.peers.map(({ node }) => node)).toEqual(['n1'])
})

it('pauses the rollout while a key is revoked', async () => {
  await set(true)
  await confirm(2, { unreached: ['n0'] })

  const { admission, pipeline } = cluster.term()
  await pipeline.submit(admission.plain('RevokeNodeCertificate', 'test', { node: 'n2' }))
  await confirm(3)
  expect([phase(), encrypting()]).toEqual(['Enabling', []])
})

it.each<[string, Partial<Hello>]>([
  ['agent is too old', { capabilities: [] }],
  ['not a routable IPv4', { replication: { ...drbdOf('n2', 9), address: '2001:db8::2' } }],
])(
  'an unsuitable node blocks enabling encryption, and cannot connect once it is enabled: %s',
  async (why, hello) => {
    await sayHello(hello)
    await expect(set(true)).rejects.toMatchObject({ details: [expect.stringContaining(why)] })
    await sayHello({ simulated: true })
    await set(true)
    await expect(sayHello(hello)).rejects.toThrow(why)
  },
)

it('an agent from before the upgrade window blocks enabling, and connects later only if it can encrypt', async () => {
  const old = { agentVersion: '0.4.0', simulated: true }
  await sayHello(old)
  await expect(set(true)).rejects.toMatchObject({ details: [expect.stringContaining('too old')] })
  await sayHello({ simulated: true })
  await set(true)

  await expect(sayHello({ ...old, capabilities: [] })).rejects.toThrow('too old')
  await sayHello(old)
  expect(cluster.state.nodes.get('n2')?.status).toMatchObject({ phase: 'Online', ...old })
})

it("keeps a node's previous replication address if the node reconnects and reports a loopback address", async () => {
  await sayHello({ replication: { ...drbdOf('n2', 9), address: '127.0.0.1' } })
  await set(true)
  expect(cluster.state.nodes.get('n2')?.status.replication?.address).toBe('198.51.100.12')
})

it('enabling encryption checks the MTU of overlay networks, and lowers their default MTU', async () => {
  await cluster.call('CreateNetwork', { name: 'old', spec: {} })
  const details = [expect.stringContaining('MTU 1442 exceeds the 1382 that eth0 carries')]
  await expect(set(true)).rejects.toMatchObject({ details })
  await cluster.call('UpdateNetwork', { name: 'old', spec: { mtuBytes: 1382 } })
  await set(true)
  await cluster.call('CreateNetwork', { name: 'new', spec: {} })
  expect(cluster.state.table('network').get('new')?.status.mtuBytes).toBe(1382)
})

it('reports plain text between real nodes until an administrator chooses', async () => {
  const isReported = async (): Promise<boolean> =>
    (await cluster.findings()).some(({ reason }) => reason === 'TransitEncryptionOff')

  await sayHello({ replication: drbdOf('n2', 9) })
  expect(await isReported()).toBe(false)
  await sayHello({ node: 'n1', replication: drbdOf('n1', 9) })
  expect(await isReported()).toBe(true)
  await cluster.call('UpdateSettings', { values: { 'network.transit-encryption': 'off' } })
  expect([phase(), await isReported()]).toEqual(['Disabled', false])
})

it('changes nothing in a dry run, and refuses an empty request', async () => {
  await cluster.call('SetTransitEncryption', { enabled: true, dryRun: true })
  expect(phase()).toBe('Disabled')
  await expect(cluster.call('SetTransitEncryption', {})).rejects.toThrow('enabled is required')
})
