/** The answer to whether the cluster survives the loss of a node. */
import type { FailureTolerance } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { locateControlPlane, readBootId } from '../../coordinator/src/api/index.ts'
import { findCommonCauses } from '../../coordinator/src/kinds/cluster/availability/common-causes.ts'
import {
  type ControlPlane,
  checkWithForecast,
  controlPlaneBlockers,
  failoverVerdict,
  failureTolerance,
  firstResultWithForecast,
} from '../../coordinator/src/kinds/index.ts'
import {
  buildClusterModel,
  fleetView,
  placedRules,
  simulateSteps,
  verifyLoss,
} from '../../coordinator/src/placement/index.ts'
import { checkGuarantees } from '../../coordinator/src/placement-worker/guarantees.ts'
import { createTrialState, type Write } from '../../coordinator/src/state/index.ts'
import { helloOf } from '../../coordinator/src/testing/index.ts'
import { startCluster, type TestCluster } from './cluster.ts'
import { createRoutedVm, vm } from './examples.ts'

const NODES = ['n0', 'n1', 'n2']

function planeOn(servers: readonly string[], down = ''): ControlPlane {
  const members = servers.map((server) => ({ address: server, server, isDown: server === down }))
  return { coordinators: members, voters: members }
}

async function createVm(
  cluster: TestCluster,
  nodes: readonly string[],
  fields: object = {},
): Promise<string> {
  const spec = { sizeBytes: 2 ** 20, replicas: nodes.length, nodes, ...fields }
  await cluster.call(
    'CreateVirtualMachine',
    vm('web', { disks: [{ name: 'root', newVolume: { spec } }] }),
  )
  await cluster.wait(15)
  return cluster.state.virtualMachines.get('web')!.status.node
}

/** Data, VMs and the control plane. */
function verdicts({ state }: TestCluster, plane = planeOn(NODES)): readonly string[] {
  const { controlPlane, data, vms }: FailureTolerance = failureTolerance(state, plane)!
  return [data, vms, controlPlane].map(({ gaps, outcome }) =>
    [outcome, ...gaps.map(({ reason }) => reason).sort()].join(' '),
  )
}

/** The nodes whose loss `placement verify` says is not survived. */
function unsurvivedLosses({ state }: TestCluster): readonly string[] {
  const view = fleetView(state)
  const { checks } = verifyLoss(view.fleet, placedRules(view), '')
  return checks.filter(({ holds }) => !holds).flatMap(({ domains }) => domains)
}

it("reports that the cluster survives a node's loss only if the other nodes have quorum, capacity and a control plane", async () => {
  await using cluster = await startCluster({ capabilities: ['machine-watchdog'], nodeCount: 3 })
  const home = await createVm(cluster, NODES)
  const others = NODES.filter((node) => node !== home)
  expect(verdicts(cluster)).toEqual(['Survives', 'Survives', 'Survives'])
  expect(verdicts(cluster, planeOn([home]))).toEqual([
    'Survives',
    'Stops NoControlPlane',
    'Stops NoCoordinator NoEtcdQuorum',
  ])
  for (const name of others) await cluster.call('UpdateNode', { name, schedulable: false })
  expect(verdicts(cluster)[1]).toBe('Stops NoCapacity')
  cluster.agents.find(({ node }) => node === others[0])!.disconnect()
  await cluster.wait(10)
  expect(verdicts(cluster, planeOn(NODES, others[0]))).toEqual([
    'Stops NoVolumeQuorum WaitsForCoordinator',
    'Stops NoVolumeQuorum WaitsForCoordinator',
    'Stops NoEtcdQuorum',
  ])
  expect(controlPlaneBlockers(cluster.state, planeOn(NODES), home)).toEqual([
    `etcd would lose quorum, with 1 of 3 members left; bring ${others[0]} back first`,
  ])

  // A late probe of the node's own member must not make the reboot look harmless.
  expect(controlPlaneBlockers(cluster.state, planeOn(NODES, home), home)).toHaveLength(1)
  expect(controlPlaneBlockers(cluster.state, planeOn([home]), home)).toEqual([])
})

it.each([9, 8] as const)(
  'says that the writer of a pair freezes if its peer takes the control plane along, on DRBD %i',
  async (drbd) => {
    await using cluster = await startCluster({ capabilities: ['machine-watchdog'], drbd })
    const peer = (await createVm(cluster, ['n0', 'n1'])) === 'n0' ? 'n1' : 'n0'
    const failover = drbd === 9 ? 'Survives' : 'Manual NoFencing'
    expect(verdicts(cluster)).toEqual(['Survives', failover, 'Survives'])
    expect(verdicts(cluster, planeOn(['n2'])).slice(0, 2)).toEqual(['Survives', failover])

    const [data, vms] = verdicts(cluster, planeOn([peer]))
    expect(data).toBe('Stops WaitsForCoordinator')
    expect(vms).toMatch(/^Stops .*WaitsForCoordinator/)
  },
)

it('says that three replicas in sync need no coordinator to lose a peer', async () => {
  await using cluster = await startCluster({ capabilities: ['machine-watchdog'] })
  const home = await createVm(cluster, NODES)
  const peer = NODES.find((node) => node !== home)!
  expect(verdicts(cluster, planeOn([peer])).slice(0, 2)).toEqual(['Survives', 'Survives'])
})

it.each([{ quorum: 'QUORUM_MODE_OFF' }, { protocol: 'REPLICATION_PROTOCOL_A' }])(
  'promises no failover with %j',
  async (replication) => {
    await using cluster = await startCluster({ capabilities: ['machine-watchdog'] })
    await cluster.call('CreateStorageClass', { name: 'fast', spec: { replication } })
    const home = await createVm(cluster, NODES, { storageClass: 'fast' })

    expect(verdicts(cluster).slice(0, 2)).toEqual(['Stops SoleCopy', 'Stops SoleCopy'])
    expect(unsurvivedLosses(cluster)).toEqual([home])
  },
)

it('counts neither a replaced replica nor its node once healing has finished', async () => {
  await using cluster = await startCluster({ capabilities: ['machine-watchdog'], nodeCount: 4 })
  const home = await createVm(cluster, [], { replicas: 3 })
  const replicas = () => cluster.state.volumes.get('web-root')!.status.replicas
  const dead = replicas().find(({ node }) => node !== home)!.node

  for (const agent of cluster.agents) {
    if (agent.node === dead) agent.disconnect()
    else agent.losePeer(dead)
  }

  await cluster.wait(10)
  expect(unsurvivedLosses(cluster)).toContain(home)

  await cluster.call('UpdateSettings', { values: { 'replication.heal-after': '1m' } })
  await cluster.wait(120)
  expect(
    replicas()
      .map(({ phase }) => phase)
      .sort(),
  ).toEqual(['Deleting', 'Ready', 'Ready', 'Ready'])
  expect(unsurvivedLosses(cluster)).toEqual([])
  expect(verdicts(cluster).slice(0, 2)).toEqual(['Survives', 'Survives'])
})

it.each([
  [['n0', 'n1'], ['Survives', 'Manual NoFencing'], { manualFailoverCount: 1 }],
  [['n0'], ['Stops SingleReplica', 'Stops NotReplicated'], { unprotectedCount: 1 }],
])(
  'the reported failure tolerance agrees with VerifyGuarantees on DRBD 8.4 with replicas on %s',
  async (nodes, expected, counts) => {
    await using cluster = await startCluster({ drbd: 8 })
    const home = await createVm(cluster, nodes)
    expect(verdicts(cluster).slice(0, 2)).toEqual(expected)
    expect(await cluster.call('VerifyGuarantees', { guarantees: [{}] })).toMatchObject({
      checks: expect.arrayContaining([expect.objectContaining({ domains: [home], ...counts })]),
    })
  },
)

it('finds the nodes that run the control plane by boot ID, address and host name', async () => {
  await using cluster = await startCluster()
  const { admission, pipeline } = cluster.term()
  const hello = { ...helloOf('n0'), bootId: readBootId() }
  await pipeline.submit(admission.plain('RecordHello', 'test', { hello, address: '192.0.2.10' }))
  expect(locateControlPlane(cluster.state, {}).coordinators).toMatchObject([{ server: 'n0' }])

  const { voters } = locateControlPlane(cluster.state, {
    registered: [{ address: 'pod-0:7443', bootId: readBootId(), version: '', recordForm: 1 }],
    voters: ['pod-0', '192.0.2.10', 'localhost', 'n1.example.com', 'witness'].map((host) => ({
      endpoint: host,
      hosts: [host],
      isDown: false,
    })),
  })

  expect(voters.map(({ server }) => server)).toEqual(['n0', 'n0', 'n0', 'n1', 'witness'])
})

it('status, verify, simulate and the VM itself agree that it stops with the only coordinator', async () => {
  await using cluster = await startCluster({ capabilities: ['machine-watchdog'], nodeCount: 3 })
  const node = await createVm(cluster, NODES)
  const { state } = cluster
  const plane = planeOn([node])

  expect(verdicts(cluster, plane)[1]).toBe('Stops NoControlPlane')
  expect(failoverVerdict(state, state.virtualMachines.get('web')!, plane)).toMatchObject({
    automatic: false,
    reason: 'NoControlPlane',
  })

  const forecast = { gaps: [{ reason: 'NoControlPlane', subjects: ['vm/web'] }] }
  const guarantee = { failureDomain: '', losses: 1, mode: 'Warn' } as const
  const checks = checkGuarantees(state, { guarantees: [guarantee], tenant: '' })
  const check = checks.find(({ domains }) => domains[0] === node)!
  expect(checkWithForecast(state, plane, check)).toMatchObject({ unprotectedCount: 1, forecast })

  const step = { type: 'FailNode', node } as const
  const [played] = simulateSteps(buildClusterModel(fleetView(state)), [step])
  expect(played!.summary).toContain('1 VM restarts')
  expect(firstResultWithForecast(state, plane, step, played!)).toMatchObject({
    summary: expect.stringContaining('1 VM stops'),
    moves: expect.not.arrayContaining([expect.objectContaining({ subject: 'vm/web' })]),
    forecast,
  })
})

it('a NAT gateway survives only if another node and a coordinator remain', async () => {
  await using cluster = await startCluster({ nodeCount: 3 })
  await createRoutedVm(cluster)
  await cluster.wait(5)

  const { exitNode } = cluster.state.table('router').get('edge')!.status
  const gateways = (plane: ControlPlane) => failureTolerance(cluster.state, plane)!.gateways
  expect(gateways(planeOn(NODES))).toEqual({ outcome: 'Survives', gaps: [] })
  expect(gateways(planeOn([exitNode]))?.gaps).toMatchObject([{ reason: 'NoControlPlane' }])

  for (const { disconnect, node } of cluster.agents) if (node !== exitNode) disconnect()
  await cluster.wait(30)
  expect(gateways(planeOn(NODES))?.gaps).toMatchObject([
    { reason: 'NoGatewayNode', subjects: ['router/edge'] },
  ])
})

it('names a volume whose replicas share their only switch, or worn drives of one kind', async () => {
  await using cluster = await startCluster({ nodeCount: 3 })
  await createVm(cluster, ['n0', 'n1'])

  /** The common causes if n0 has the switch "a" and worn drives, and n1 is as given. */
  function causesWith(switches: readonly string[], firmware: string, wearPercent: number) {
    const state = createTrialState(cluster.state)
    const hardware = { n0: [['a'], '1.0', 90], n1: [switches, firmware, wearPercent] } as const
    const writes = Object.entries(hardware).flatMap(([node, [names, version, wear]]) => {
      const links = names.map((chassisId) => ({ neighbour: { chassisId } }))
      const disk = {
        kernelName: 'sda',
        links: [],
        paths: [],
        model: 'X',
        firmware: version,
      }

      const id = [...state.nodeIndex.poolsOn(node)][0]!
      const { meta, spec, status } = state.pools.get(id)!
      const pool = {
        meta,
        spec: { ...spec, disks: ['/dev/sda'] },
        status: { ...status, wearPercent: wear },
      }

      return [
        { kind: 'inventory', id: `${node}/nics`, value: { name: 'nics', facts: { links } } },
        {
          kind: 'inventory',
          id: `${node}/disks`,
          value: { name: 'disks', facts: { disks: [disk] } },
        },
        { kind: 'pool', id, value: pool },
      ]
    })

    state.apply(writes as unknown as Write[], state.revision + 1)
    return findCommonCauses(state).map(({ problem, subject }) => `${subject}: ${problem}`)
  }

  expect(causesWith(['a', 'a'], '1.0', 80)).toEqual([
    'volume/web-root: all replicas depend on the switch a',
    'volume/web-root: all replicas are on nearly worn-out drives of model X with firmware 1.0',
  ])
  expect(causesWith(['a', 'b'], '2.0', 90)).toEqual([])
  expect(causesWith([], '1.0', 79)).toEqual([])
})

it('says how many VMs have failed over from an offline node', async () => {
  await using cluster = await startCluster({ capabilities: ['machine-watchdog'], nodeCount: 3 })
  const home = await createVm(cluster, NODES)
  const effect = async () =>
    (await cluster.findings()).find(({ reason }) => reason === 'HostOffline')?.effect

  cluster.agents.find(({ node }) => node === home)!.disconnect()
  await cluster.wait(15)
  expect(await effect()).toBe('1 volume and 1 VM are affected')

  for (const agent of cluster.agents) agent.losePeer(home)
  await cluster.wait(60)
  expect(await effect()).toBe('1 volume and 0 VMs are affected; 1 VM failed over')
})
