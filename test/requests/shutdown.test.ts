/** A cluster shutdown stops the guests, holds all recovery back, and a start undoes it. */
import { expect, it } from 'vitest'
import { startCluster, type TestCluster } from './cluster.ts'
import { vm } from './examples.ts'

const disks = [{ name: 'root', newVolume: { spec: { sizeBytes: 2 ** 20, replicas: 3 } } }]

function phases({ state }: TestCluster): string[] {
  return ['web', 'idle'].map((name) => state.virtualMachines.get(name)!.status.phase)
}

async function startWithVms(): Promise<TestCluster> {
  const cluster = await startCluster()
  await cluster.call('CreateVirtualMachine', vm('web', { disks }))
  await cluster.call('CreateVirtualMachine', vm('idle', { runPolicy: 'RUN_POLICY_MANUAL' }))
  await cluster.wait(15)
  return cluster
}

it('a cluster start restarts exactly the VMs that ran before the shutdown, on their nodes, however late a node returns', async () => {
  await using cluster = await startWithVms()
  const { call, wait } = cluster
  const home = cluster.state.virtualMachines.get('web')!.status.node
  const replicas = (): string[] =>
    cluster.state.volumes.get('web-root')!.status.replicas.map(({ node }) => node)

  const before = replicas()
  expect(await call('ShutDownCluster', { dryRun: true })).toEqual({ vmCount: 1 })
  expect(phases(cluster)).toEqual(['Running', 'Stopped'])

  await call('ShutDownCluster', {})
  await wait(15)
  expect(await call('GetClusterStatus', {})).toMatchObject({
    status: { shutdown: { pending: [] } },
  })
  expect(phases(cluster)).toEqual(['Stopped', 'Stopped'])
  expect(cluster.state.volumes.get('web-root')!.status.attachments ?? []).toEqual([])
  expect(await cluster.findings()).toMatchObject([{ reason: 'ClusterShutDown' }])

  await cluster.restart(await cluster.records())

  const early = cluster.agents.filter(({ node }) => node !== home)
  await cluster.connect(early)
  for (const agent of early) agent.losePeer(home)
  await expect(call('StartCluster', {})).rejects.toThrow(`nodes are not online: ${home}`)
  await wait(120)
  expect(replicas()).toEqual(before)

  await cluster.connect(cluster.agents.filter(({ node }) => node === home))
  expect(await call('StartCluster', {})).toEqual({ vms: ['web'] })
  await wait(15)
  expect(phases(cluster)).toEqual(['Running', 'Stopped'])
  expect(cluster.state.virtualMachines.get('web')!.status.node).toBe(home)
})

it('the cluster can start without a dead node, whose VM then fails over', async () => {
  await using cluster = await startWithVms()
  const { call, state, wait } = cluster
  const home = state.virtualMachines.get('web')!.status.node
  await call('ShutDownCluster', {})
  await wait(15)

  for (const agent of cluster.agents) {
    if (agent.node === home) agent.disconnect()
    else agent.losePeer(home)
  }

  await wait(30)
  await expect(call('StartCluster', { withoutNodes: ['typo'] })).rejects.toMatchObject({
    code: 'NOT_FOUND',
  })
  await call('StartCluster', { withoutNodes: [home] })
  await call('ConfirmNodeOff', { name: home })
  await wait(30)
  expect(phases(cluster)[0]).toBe('Running')
})

it('refuses a cluster shutdown while a client other than a VM has a volume attached', async () => {
  await using cluster = await startCluster()
  const { call } = cluster
  await call('CreateVolume', {
    name: 'db',
    spec: { sizeBytes: 2 ** 20, replicas: 2, nodes: ['n0', 'n1'] },
  })
  await cluster.wait(10)
  await call('AttachVolume', { volume: 'db', node: 'n0' })
  await expect(call('ShutDownCluster', {})).rejects.toMatchObject({
    details: expect.arrayContaining(['volume/db is attached on n0']),
  })
  await call('ShutDownCluster', { force: true })
  expect(await call('GetClusterStatus', {})).toMatchObject({
    status: { shutdown: { pending: [] } },
  })
})
