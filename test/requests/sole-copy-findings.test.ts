/** What an administrator is told about a volume whose writer has lost its peer. */
import { expect, it } from 'vitest'
import { startCluster, type TestCluster } from './cluster.ts'
import { vm } from './examples.ts'

const PAIR = { sizeBytes: 2 ** 20, replicas: 2, nodes: ['n0', 'n1'] }

async function soleCopyFindings(cluster: TestCluster): Promise<readonly object[]> {
  return (await cluster.findings()).filter(({ reason }) => /SoleCopy|Stale/.test(reason))
}

async function attachPair({ call }: TestCluster, storageClass = ''): Promise<void> {
  await call('CreateVolume', { name: 'data', spec: { ...PAIR, storageClass } })
  await call('AttachVolume', { volume: 'data', node: 'n0' })
}

async function cutLink({ agents, wait }: TestCluster): Promise<void> {
  agents[0]!.setReplication(['n1'], false)
  agents[1]!.setReplication(['n0'], false)
  await wait(10)
}

it('warns about a sole copy once it has lasted for five minutes, until it ends', async () => {
  await using cluster = await startCluster()
  await attachPair(cluster)
  await cutLink(cluster)
  expect(await soleCopyFindings(cluster)).toEqual([])

  await cluster.wait(300)
  expect(await soleCopyFindings(cluster)).toMatchObject([
    { reason: 'VolumeSoleCopy', effect: expect.stringContaining('n0 writes without a second') },
  ])

  for (const agent of cluster.agents) agent.setReplication([], true)
  await cluster.wait(10)
  expect(await soleCopyFindings(cluster)).toEqual([])
})

it('reports an offline sole copy at once, and that fencing does not release it', async () => {
  await using cluster = await startCluster()
  await attachPair(cluster)
  await cutLink(cluster)
  cluster.agents[0]!.disconnect()
  await cluster.wait(20)

  const [offline] = await cluster.findings()
  expect(offline!.effect).toContain('1 volume cannot fail over, even after fencing')
  expect(await soleCopyFindings(cluster)).toMatchObject([
    { reason: 'SoleCopyOffline', effect: expect.stringMatching(/bring n0 back, .* --force$/) },
  ])
  expect(await cluster.call('ConfirmNodeOff', { name: 'n0' })).toMatchObject({
    releasedVolumes: [],
    waitingVolumes: ['data'],
  })
})

it('does not warn about a healthy volume whose class has turned quorum off', async () => {
  await using cluster = await startCluster()
  const spec = { replicas: 2, replication: { quorum: 'QUORUM_MODE_OFF' } }
  await cluster.call('CreateStorageClass', { name: 'loose', spec })
  await attachPair(cluster, 'loose')
  await cluster.wait(310)

  expect(cluster.state.volumes.get('data')!.status.soleCopies).toMatchObject([{ node: 'n0' }])
  expect(await soleCopyFindings(cluster)).toEqual([])
})

it('confirming that a node is off lists only the VMs that can fail over', async () => {
  await using cluster = await startCluster()
  const disks = [{ name: 'root', newVolume: { spec: PAIR } }]
  for (const name of ['running', 'stopped']) {
    await cluster.call('CreateVirtualMachine', vm(name, { disks, rules: { nodes: ['n0'] } }))
  }

  await cluster.wait(15)
  cluster.agents[0]!.disconnect()
  cluster.agents[1]!.losePeer('n0')
  await cluster.wait(10)
  await cluster.call('UpdateVirtualMachine', { name: 'stopped', runPolicy: 'RUN_POLICY_HALTED' })

  expect(await cluster.call('ConfirmNodeOff', { name: 'n0', dryRun: true })).toMatchObject({
    virtualMachines: ['running'],
  })
})
