/** A coordinator that was restored from a backup learns where VMs run before it starts any. */
import { expect, it } from 'vitest'
import { asRestored } from '../../coordinator/src/server/offline-store.ts'
import { type Records, startCluster, type TestCluster } from './cluster.ts'
import { network, nic, REMOTE_CLASS, vm } from './examples.ts'

const DISK = {
  name: 'root',
  newVolume: {
    spec: { sizeBytes: 2 ** 20, replicas: 3, storageClass: 'remote', nodes: ['n0', 'n1', 'n2'] },
  },
}

/** Runs VM "web" on n0, and returns the records of that moment. */
async function backUp(cluster: TestCluster): Promise<Records> {
  await cluster.call('CreateNetwork', network('lan', '10.1.0'))
  await cluster.call('CreateStorageClass', REMOTE_CLASS)
  await cluster.call('CreateVirtualMachine', vm('web', { ...nic('lan'), disks: [DISK] }))
  await move(cluster, 'n0')
  return cluster.records()
}

async function move(cluster: TestCluster, toNode: string): Promise<void> {
  await cluster.wait(11)
  await cluster.call('MoveVirtualMachine', { name: 'web', toNode })
  await cluster.wait(11)
  expect(nodesWithGuests(cluster)).toEqual([toNode])
}

const restore = (cluster: TestCluster, backup: Records): Promise<void> =>
  cluster.restart(new Map([...backup].map(([key, text]) => [key, asRestored(key, text)])))

const nodesWithGuests = ({ agents }: TestCluster): readonly string[] =>
  agents.filter(({ guests }) => guests.size > 0).map(({ node }) => node)

it.each([
  { when: 'its old node reports first', to: 'n1', order: [0, 2, 3, 1] },
  { when: 'its new node reports first', to: 'n1', order: [1, 2, 3, 0] },
  { when: 'it got a diskless replica', to: 'n3', order: [0, 1, 2, 3] },
  { when: 'the agents are of 0.2.0', to: 'n1', order: [0, 1, 2, 3], isOld: true },
  { when: 'the store was rolled back directly', to: 'n1', order: [0, 1, 2, 3], isRaw: true },
])(
  'after a cluster restore, finds a VM that has migrated since the backup, when $when',
  async ({ isOld, isRaw, order, to }) => {
    await using cluster = await startCluster({ reportsStored: !isOld })
    const backup = await backUp(cluster)
    await move(cluster, to)
    await (isRaw ? cluster.restart(backup) : restore(cluster, backup))

    for (const index of order) {
      await cluster.connect([cluster.agents[index]!])
      await cluster.wait(16)
      expect(nodesWithGuests(cluster)).toEqual([to])
    }

    expect(cluster.state.virtualMachines.get('web')!.status).toMatchObject({
      node: to,
      phase: 'Running',
    })
    expect(cluster.state.volumes.get('web-root')!.status.attachments).toMatchObject([{ node: to }])
    expect([await cluster.findings(), cluster.problems]).toEqual([[], []])
    await move(cluster, 'n2')
  },
)

it('a restored coordinator waits for an unreachable node that may run a VM, and leaves the VM stopped once the node is confirmed off', async () => {
  await using cluster = await startCluster()
  const backup = await backUp(cluster)
  await move(cluster, 'n3')
  await restore(cluster, backup)

  const others = cluster.agents.slice(0, 3)
  await cluster.connect(others)
  await cluster.restart(await cluster.records())
  await cluster.connect(others)
  await cluster.wait(20)
  expect(await cluster.findings()).toContainEqual(
    expect.objectContaining({ reason: 'RestoreAwaitsNode' }),
  )
  await expect(cluster.call('CreateVirtualMachine', vm('db', nic('lan')))).rejects.toThrow(
    'restored from a backup',
  )
  await cluster.call('ConfirmNodeOff', { name: 'n3' })
  await cluster.wait(3)
  expect(cluster.state.virtualMachines.get('web')!.status.phase).toBe('Stopped')
  expect(nodesWithGuests(cluster)).toEqual(['n3'])
  await cluster.call('UpdateVirtualMachine', { name: 'web', runPolicy: 'RUN_POLICY_ALWAYS' })
  expect(cluster.state.virtualMachines.get('web')!.status.phase).toBe('Running')
})

it('a cluster restore keeps a VM running that was started and given a new address after the backup', async () => {
  await using cluster = await startCluster()
  await cluster.call('CreateNetwork', network('lan', '10.1.0'))
  await cluster.call(
    'CreateVirtualMachine',
    vm('web', { ...nic('lan'), runPolicy: 'RUN_POLICY_HALTED' }),
  )

  const backup = await cluster.records()
  const expectedResourceVersion = cluster.state.virtualMachines.get('web')!.meta.resourceVersion
  await cluster.call('UpdateVirtualMachine', {
    ...vm('web', nic('lan', '10.1.0.3')),
    expectedResourceVersion,
  })
  await restore(cluster, backup)
  await cluster.connect()
  expect(cluster.state.virtualMachines.get('web')!.status).toMatchObject({
    phase: 'Running',
    interfaces: [{ ipAddresses: ['10.1.0.3'] }],
  })
})

it('a cluster restore reserves the addresses and network segments of resources created after the backup', async () => {
  await using cluster = await startCluster()
  const { call } = cluster
  const backup = await backUp(cluster)
  await call('CreateNetwork', network('late', '10.2.0'))

  const interfaces = ['lan', 'late'].map((name) => ({ name, network: name }))
  await call('CreateVirtualMachine', vm('late', { interfaces, rules: { nodes: ['n3'] } }))

  const { uid } = cluster.state.virtualMachines.get('late')!.meta
  await restore(cluster, backup)
  await cluster.connect()
  expect(await cluster.findings()).toMatchObject([
    { summary: 'VM late is unmanaged', command: `keelson vm delete ${uid} --force` },
  ])
  expect(await call('CreateNetwork', network('next', '10.3.0'))).toMatchObject({
    network: { status: { vni: 3 } },
  })

  const next = vm('next', nic('lan', '10.1.0.3'))
  await expect(call('CreateVirtualMachine', next)).rejects.toMatchObject({ code: 'ALREADY_EXISTS' })
  await expect(call('DeleteVirtualMachine', { name: uid, force: true }, 'shop')).rejects.toThrow()
  expect(nodesWithGuests(cluster)).toEqual(['n0', 'n3'])
  await call('DeleteVirtualMachine', { name: uid, force: true })
  expect([nodesWithGuests(cluster), await cluster.findings()]).toEqual([['n0'], []])
  await call('CreateVirtualMachine', next)
})

it('after a cluster restore, asks for confirmation before deleting a replica that has moved away and back since the backup', async () => {
  await using cluster = await startCluster()
  const { agents, call, wait } = cluster
  const intentsOnN0 = () => agents[0]!.desired()!.replicas.map(({ intent }) => intent)
  const held = [{ subject: 'volume/data', node: 'n0' }]
  await call('UpdateNode', { name: 'n3', schedulable: false })
  await call('CreateVolume', { name: 'data', spec: { sizeBytes: 2 ** 20, replicas: 3 } })
  await call('UpdateNode', { name: 'n3', schedulable: true })
  await wait(2)

  await cluster.submit('MoveReplica', { volume: 'data', fromNode: 'n0', toNode: 'n3' })

  const backup = await cluster.records()
  await wait(10)
  await call('MoveReplica', { volume: 'data', fromNode: 'n3', toNode: 'n0' })
  await wait(10)
  expect(intentsOnN0()).toEqual(['Present'])

  await restore(cluster, backup)
  await cluster.connect()
  await wait(10)
  await cluster.failOver()
  await call('ConfirmHeldDeletions', { subject: 'volume/data', dryRun: true })
  await expect(
    call('ConfirmHeldDeletions', { subject: 'volume/data', node: 'n1' }),
  ).rejects.toThrow('no deletion')
  expect(intentsOnN0()).toEqual([])
  expect(await call('ListHeldDeletions', {})).toMatchObject({ deletions: held })
  expect(await cluster.findings()).toContainEqual(
    expect.objectContaining({ reason: 'RestoreHoldsDeletions' }),
  )

  await call('ConfirmHeldDeletions', { subject: 'volume/data' })
  await wait(5)
  await call('DeleteVolume', { name: 'data' })
  await wait(2)
  expect([cluster.state.volumes.size, await cluster.findings(), cluster.problems]).toEqual([
    0,
    [],
    [],
  ])
})

it('after a cluster restore, completes a VM reinstall that had ended since the backup, although the nodes report late', async () => {
  await using cluster = await startCluster()
  const { agents, call, wait } = cluster
  const status = () => cluster.state.virtualMachines.get('web')!.status
  await backUp(cluster)
  await call('CreateImage', {
    name: 'os',
    spec: { url: 'https://images.invalid/os', sha256: 'a'.repeat(64) },
  })
  await call('ReinstallVirtualMachine', { name: 'web', image: 'os' })

  for (
    let second = 0;
    !cluster.state.table('virtualMachine').get('web')!.bootChange!.halted;
    second++
  ) {
    expect(second).toBeLessThan(60)
    await wait(1)
  }

  const backup = await cluster.records()
  await wait(15)

  const { volume } = status().disks[0]!
  expect(volume).not.toBe('web-root')

  await restore(cluster, backup)
  await cluster.clock.advance(11 * 60_000)
  await cluster.connect(agents)
  await wait(30)
  expect(status()).toMatchObject({ phase: 'Running', disks: [{ volume }] })
  expect(cluster.state.volumes.get(volume)!.status.phase).toBe('Ready')
})

it('after a cluster restore, a guest keeps an interface that was added since the backup until the guest restarts', async () => {
  await using cluster = await startCluster()
  const agent = cluster.agents[0]!
  const spec = () => agent.desired()!.items!.find(({ kind }) => kind === 'machine')!.spec
  const backup = await backUp(cluster)
  const interfaces = [
    { name: 'eth0', network: 'lan' },
    { name: 'second', network: 'lan' },
  ]

  const expectedResourceVersion = cluster.state.virtualMachines.get('web')!.meta.resourceVersion
  await cluster.call('UpdateVirtualMachine', {
    ...vm('web', { interfaces, disks: [DISK] }),
    expectedResourceVersion,
  })
  agent.setStatus('machine', { state: 'Running', startedAt: 1 })

  await restore(cluster, backup)
  await cluster.connect()
  await cluster.wait(5)
  expect(spec()).toMatchObject({ keepsDevices: true })

  agent.setStatus('machine', { state: 'Running', startedAt: 2 })
  await cluster.wait(2)
  expect(spec()).not.toMatchObject({ keepsDevices: true })
})

it('after a cluster restore, does not hold back a deletion that a user requests before all nodes have reported', async () => {
  await using cluster = await startCluster()
  await cluster.call('CreateStorageClass', REMOTE_CLASS)
  await cluster.call('CreateVolume', { name: 'data', spec: DISK.newVolume.spec })
  await restore(cluster, await cluster.records())
  await cluster.agents[0]!.connect(cluster.term())

  await cluster.submit('DeleteVolume', { name: 'data' })
  await cluster.connect(cluster.agents.slice(1))
  await cluster.wait(5)
  expect([cluster.state.volumes.size, await cluster.findings()]).toEqual([0, []])
})
