/** The delays, causes and urgency of findings, and failure tolerance during an outage. */
import { RACK_LABEL } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { collectFindings, locateControlPlane } from '../../coordinator/src/api/index.ts'
import { failureTolerance } from '../../coordinator/src/kinds/index.ts'
import { startCluster, type TestCluster } from './cluster.ts'
import { vm } from './examples.ts'

async function problems({ clock, term }: TestCluster): Promise<readonly string[]> {
  const times = { now: clock.now(), caExpiresAt: 2 ** 50 }
  return collectFindings(term(), await term().store.status(), times).map(
    ({ causedBy, summary, urgency }) => `${urgency}: ${summary}${causedBy ? ` (${causedBy})` : ''}`,
  )
}

function volumeOn(...nodes: string[]): object {
  return { sizeBytes: 2 ** 20, replicas: nodes.length, nodes }
}

async function createVm({ call, wait }: TestCluster, spec: object): Promise<void> {
  const disks = [{ name: 'root', newVolume: { spec } }]
  await call('CreateVirtualMachine', vm('web', { disks, rules: { nodes: ['n0'] } }))
  await wait(15)
}

async function powerOff({ agents, wait }: TestCluster, index: number): Promise<void> {
  agents[index]!.disconnect()
  await wait(20)
}

it('reports a VM that is still starting after a minute, also after a leader change', async () => {
  await using cluster = await startCluster()
  cluster.agents[0]!.setStatus('machine', { state: 'Starting' })
  await createVm(cluster, volumeOn('n0'))
  expect(await problems(cluster)).toEqual([])

  const expected = ['Now: VM web should be running, but is not ready']
  await cluster.wait(55)
  expect(await problems(cluster)).toEqual(expected)
  await cluster.failOver()
  expect(await problems(cluster)).toEqual(expected)

  cluster.agents[0]!.setStatus('machine', { state: 'Running' })
  await cluster.settle()
  expect(await problems(cluster)).toEqual([])
})

it("names the offline node as the cause when a volume's only replica is lost, and does not report the failure as tolerated", async () => {
  await using cluster = await startCluster()
  await createVm(cluster, volumeOn('n0'))
  await powerOff(cluster, 0)

  const stops = { outcome: 'Stops', gaps: [{ reason: 'Unavailable', count: 1 }] }
  const { state } = cluster
  expect(failureTolerance(state, locateControlPlane(state, {}))).toMatchObject({
    data: stops,
    vms: stops,
  })

  const guarantees = [{ failureDomain: RACK_LABEL }]
  expect(await cluster.call('VerifyGuarantees', { guarantees })).toMatchObject({
    checks: expect.arrayContaining([expect.objectContaining({ unprotectedCount: 1 })]),
  })

  await cluster.wait(60)
  expect(await problems(cluster)).toEqual([
    'Now: n0 is offline',
    'Now: Volume web-root is unavailable (HostOffline)',
    'Now: VM web should be running, but is not ready (HostOffline)',
  ])
})

it('reports a VM as not Ready while I/O on its disk is frozen', async () => {
  await using cluster = await startCluster()
  await createVm(cluster, volumeOn('n0', 'n1', 'n2'))

  const ready = () =>
    cluster.state.virtualMachines.get('web')!.status.conditions.find(({ type }) => type === 'Ready')

  cluster.agents[0]!.setReplication(['n1'], true, ['fencing'])
  await cluster.wait(70)
  expect(ready()).toMatchObject({ status: 'False', reason: 'DiskUnavailable' })
  expect(await problems(cluster)).toEqual([
    'Now: Volume web-root is unavailable',
    'Now: VM web should be running, but is not ready (VolumeFailed)',
  ])

  cluster.agents[0]!.setReplication([], true)
  await cluster.wait(2)
  expect([ready()?.status, await problems(cluster)]).toEqual(['True', []])
})

it('reports a node in maintenance mode as urgent only when its maintenance is overdue', async () => {
  await using cluster = await startCluster()
  await cluster.call('CreateVolume', { name: 'db', spec: volumeOn('n0', 'n1', 'n2') })
  await cluster.call('DrainNode', { name: 'n0', keepReplicas: true, maintenanceSeconds: 60 })
  await powerOff(cluster, 0)
  expect(await problems(cluster)).toEqual([
    'Soon: n0 is offline for maintenance',
    'Soon: Volume db is degraded (HostOffline)',
  ])

  await cluster.wait(45)
  expect(await problems(cluster)).toContain('Now: n0 is offline')
})

it('still reports an outage if the affected node is in maintenance mode', async () => {
  await using cluster = await startCluster()
  await cluster.call('CreateVolume', { name: 'db', spec: volumeOn('n0') })
  await cluster.call('DrainNode', { name: 'n0', keepReplicas: true })
  await powerOff(cluster, 0)

  expect(await problems(cluster)).toEqual([
    'Now: n0 is offline for maintenance',
    'Now: Volume db is unavailable (HostOffline)',
  ])
})

it('reports a cluster shutdown as not urgent at first, and as urgent once a powered-off node is back online', async () => {
  await using cluster = await startCluster()
  await createVm(cluster, volumeOn('n0'))
  await cluster.call('ShutDownCluster', {})
  await powerOff(cluster, 0)
  await cluster.wait(60)
  expect(await problems(cluster)).toEqual([
    'Soon: The cluster is shut down',
    'Soon: n0 is offline (ClusterShutDown)',
    'Soon: Volume web-root is unavailable (ClusterShutDown)',
  ])

  await cluster.connect(cluster.agents.slice(0, 1))
  expect(await problems(cluster)).toEqual(['Now: The cluster is shut down'])
})

it.each([
  [21, 'has nearly used', 'storage: 20 MiB of 21 MiB'],
  [20, 'has used up', 'storage: 20 MiB of 20 MiB'],
  [10, 'is over', 'storage: 20 MiB of 10 MiB'],
])('describes a usage of 20 MiB under a %i MiB quota as "%s"', async (mib, verdict, effect) => {
  await using cluster = await startCluster()
  await cluster.call('CreateTenant', { name: 'shop', spec: { quota: {} } })
  await cluster.call('CreateVolume', { name: 'db', spec: { sizeBytes: 20 * 2 ** 20 } }, 'shop')

  const spec = { quota: { storageBytes: mib * 2 ** 20 } }
  const expectedResourceVersion = cluster.state.table('tenant').get('shop')!.meta.resourceVersion
  await cluster.call('UpdateTenant', { name: 'shop', spec, expectedResourceVersion })

  const summary = `Tenant shop ${verdict} its quota`
  expect(await cluster.findings()).toMatchObject([{ summary, effect }])
})

it('does not report the pool of an offline node as ready', async () => {
  await using cluster = await startCluster()
  await powerOff(cluster, 0)

  const conditions = expect.arrayContaining([
    expect.objectContaining({ type: 'Ready', reason: 'NodeOffline' }),
  ])

  const [name] = cluster.state.nodeIndex.poolsOn('n0')
  expect(Object.values(await cluster.call('GetStoragePool', { name }))).toMatchObject([
    { status: { conditions } },
  ])
  expect(await cluster.call('GetClusterStatus', {})).toMatchObject({
    status: { counts: { 'pools.ready': 3n, 'pools.offline': 1n } },
  })
})
