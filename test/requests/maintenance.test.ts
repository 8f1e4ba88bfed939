/** Maintenance mode moves VMs and gateways, and keeps replicas where they are. */
import { expect, it, vi } from 'vitest'
import { startCluster, type TestCluster } from './cluster.ts'
import { createRoutedVm, vm } from './examples.ts'

const nodeOfVm = ({ state }: TestCluster): string => state.virtualMachines.get('web')!.status.node
const replicas = ({ state }: TestCluster): readonly string[] =>
  state.volumes
    .get('web-root')!
    .status.replicas.filter(({ phase, role }) => role === 'Diskful' && phase !== 'Deleting')
    .map(({ node }) => node)
    .sort()

async function createVm(cluster: TestCluster, fields: object = {}): Promise<string> {
  const disks = [{ name: 'root', newVolume: { spec: { sizeBytes: 2 ** 20, replicas: 3 } } }]
  await cluster.call('CreateVirtualMachine', vm('web', { disks, ...fields }))
  await cluster.wait(15)
  return nodeOfVm(cluster)
}

it('maintenance mode makes each of three nodes safe to reboot in turn', async () => {
  await using cluster = await startCluster({ nodeCount: 3 })
  const { call, wait } = cluster
  const home = await createVm(cluster)
  expect(await call('CheckReboot', { name: home })).toMatchObject({ safe: false })
  expect(await call('PlanMaintenance', { names: [home], moveVms: true })).toMatchObject({
    steps: [{ reasons: [] }],
  })

  for (const name of ['n0', 'n1', 'n2']) {
    expect(await call('CheckReboot', { name, moveVms: true })).toMatchObject({ reasons: [] })
    const { planId } = (await call('DrainNode', { name, keepReplicas: true, dryRun: true })) as {
      planId: string
    }

    expect(await call('DrainNode', { name, planId })).toMatchObject({
      blockers: [],
      maintenanceUntil: expect.any(Date),
    })
    await wait(15)
    expect(await call('CheckReboot', { name })).toMatchObject({ reasons: [] })
    await call('RestoreNode', { name })
    expect(cluster.state.nodes.get(name)!.status.maintenanceUntil).toBeUndefined()
  }

  const drains = [...cluster.state.operations.values()].filter(({ kind }) => kind === 'NodeDrain')
  expect(new Set(drains.map(({ phase }) => phase))).toEqual(new Set(['Succeeded']))
  expect(replicas(cluster)).toEqual(['n0', 'n1', 'n2'])
  expect(cluster.problems).toEqual([])
})

it('entering maintenance mode completes only when the node has released and demoted the volumes of its VMs', async () => {
  await using cluster = await startCluster({ nodeCount: 3 })
  const name = await createVm(cluster)
  const source = cluster.agents.find(({ node }) => node === name)!
  const { report } = source
  vi.spyOn(source, 'report').mockResolvedValue(false)
  await cluster.call('DrainNode', { name, keepReplicas: true })

  const reasons = new Set<string | undefined>()
  const drain = () => cluster.state.runningOperation('NodeDrain', `node/${name}`)
  for (let reports = 0; drain() && reports < 10; reports++) {
    await report()
    await cluster.wait(5)
    reasons.add(drain()?.waiting?.reason)
  }

  expect(drain()).toBeUndefined()
  expect(await cluster.call('CheckReboot', { name })).toMatchObject({ reasons: [] })
  expect(reasons).toContain(`${name} to release the volumes of VM "web"`)
})

it("rebuilds a node's replicas only after its stated maintenance time has passed, also under a new leader", async () => {
  await using cluster = await startCluster()
  const name = await createVm(cluster)
  const before = replicas(cluster)
  await cluster.call('DrainNode', { name, keepReplicas: true, maintenanceSeconds: 150 })
  await cluster.wait(15)
  await cluster.restart(await cluster.records())

  const others = cluster.agents.filter(({ node }) => node !== name)
  await cluster.connect(others)
  for (const agent of others) agent.losePeer(name)
  await cluster.wait(120)
  expect(replicas(cluster)).toEqual(before)
  await cluster.wait(45)
  expect(replicas(cluster)).toEqual(others.map(({ node }) => node))

  const overdue = expect.objectContaining({ reason: 'MaintenanceOverdue' })
  expect(await cluster.findings()).toContainEqual(overdue)
  await cluster.call('UpdateNode', { name, schedulable: true })
  expect(await cluster.findings()).not.toContainEqual(overdue)
})

it.each([false, true])(
  'moves VMs back after maintenance unless leaveVms is set: %s',
  async (leaveVms) => {
    await using cluster = await startCluster({ nodeCount: 3 })
    const name = await createVm(cluster)
    await cluster.call('DrainNode', { name, keepReplicas: true })
    await cluster.wait(15)

    const refuge = nodeOfVm(cluster)
    expect(refuge).not.toBe(name)
    await cluster.submit('RestoreNode', { name, leaveVms })
    await cluster.restart(await cluster.records())
    await cluster.connect()
    await cluster.wait(25)
    expect(nodeOfVm(cluster)).toBe(leaveVms ? refuge : name)
    expect(cluster.state.nodes.get(name)!.status.displacedVmUids).toBeUndefined()
  },
)

it('entering maintenance mode waits for a VM that is already migrating off the node', async () => {
  await using cluster = await startCluster({ nodeCount: 3 })
  const name = await createVm(cluster)
  await cluster.submit('MoveVirtualMachine', { name: 'web' })
  expect(await cluster.call('DrainNode', { name, keepReplicas: true })).toMatchObject({
    blockers: [],
  })
  await cluster.wait(15)

  const drain = [...cluster.state.operations.values()].find(({ kind }) => kind === 'NodeDrain')
  expect(drain?.phase).toBe('Succeeded')
})

it('moves a NAT gateway off a node that enters maintenance mode', async () => {
  await using cluster = await startCluster()
  await createRoutedVm(cluster)

  const gateway = (): string => cluster.state.table('router').get('edge')!.status.exitNode
  const name = gateway()
  await cluster.call('DrainNode', { name, keepReplicas: true })
  await cluster.wait(2)
  expect(['', name]).not.toContain(gateway())
})

it('a maintenance drain names the VM that blocks it, and refuses invalid options or a change of mode while draining', async () => {
  await using cluster = await startCluster()
  const { call, submit } = cluster
  const name = await createVm(cluster, { evictionPolicy: 'EVICTION_POLICY_BLOCK' })
  const request = { name, keepReplicas: true }
  expect(await call('CheckReboot', { name, moveVms: true })).toMatchObject({
    reasons: [expect.stringContaining('vm/web cannot be moved')],
  })
  expect(await call('DrainNode', request)).toMatchObject({ blockers: [{ subject: 'vm/web' }] })
  await expect(call('DrainNode', { ...request, maintenanceSeconds: 10 ** 6 })).rejects.toThrow(
    'at most 7 days',
  )
  await expect(call('DrainNode', { name, maintenanceSeconds: 1 })).rejects.toThrow(
    'requires keep_replicas',
  )

  const other = replicas(cluster).find((node) => node !== name)
  await submit('DrainNode', { name: other })
  await expect(submit('DrainNode', { ...request, name: other })).rejects.toThrow('cannot switch')
})
