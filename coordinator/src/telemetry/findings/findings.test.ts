import { type Condition, NO_RULES } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { admitNetworkSpec } from '../../kinds/index.ts'
import {
  createPopulatedWorld,
  helloOf,
  pendingAssignments,
  reportOf,
  vmSpec,
} from '../../testing/index.ts'
import { type ControlPlaneStatus, findingsOf } from './index.ts'

const DAY_MS = 24 * 3_600_000
const well: ControlPlaneStatus = {
  now: 0,
  caExpiresAt: 1_000 * DAY_MS,
  members: [],
  controllers: [],
}

it('reports nothing for a healthy cluster', () => {
  expect(findingsOf(createPopulatedWorld().state, well)).toEqual([])
})

it('reports an offline node as the cause when the coordinator and etcd member on that node are down', () => {
  const { state } = createPopulatedWorld()
  const node = state.nodes.get('n1')!
  const value = { ...node, status: { ...node.status, phase: 'Offline' as const } }
  state.apply([{ kind: 'node', id: 'n1', value }], state.revision + 1)

  const causes = (...nodes: string[]) =>
    findingsOf(state, {
      ...well,
      missingCoordinators: [{ address: 'n1:7443', node: 'n1' }],
      members: nodes.map((node) => ({ endpoint: `${node}:2379`, problem: 'unreachable', node })),
    }).map(({ causedBy, reason }) => [reason, causedBy])

  expect(causes('n1')).toEqual([
    ['HostOffline', undefined],
    ['CoordinatorDown', 'HostOffline'],
    ['StoreMemberUnwell', 'HostOffline'],
  ])
  expect(causes('n1', 'n2')).toContainEqual(['StoreMemberUnwell', undefined])
})

it('reports suspect hardware components, and nodes without switch redundancy', () => {
  const { state } = createPopulatedWorld()
  const fact = (section: string, facts: object) => ({
    kind: 'inventory' as const,
    id: `n1/${section}`,
    value: { name: section, meta: {}, facts } as never,
  })

  const sound = { id: 'S1', verdict: 'OK', reasons: [] }
  const reasons = [{ code: 'memory-errors', message: '37 errors corrected' }]
  const links = ['eno1', 'eno2'].map((name) => ({ name, neighbour: { systemName: 'tor-1' } }))
  const memoryModules = [{ id: 'A4', verdict: 'WARN', reasons }]
  const health = { disks: [sound], memoryModules, links: [], pciDevices: [] }
  state.apply([fact('health', health), fact('nics', { links })], state.revision + 1)
  expect(findingsOf(state, well)).toMatchObject([
    { summary: 'n1 has a hardware warning', effect: 'memory module A4: 37 errors corrected' },
    { summary: 'n1 has no switch redundancy', effect: 'all 2 links connect to tor-1' },
  ])
})

it('reports faulty network links separately from other hardware components, grouped by fault', () => {
  const { state } = createPopulatedWorld()
  const link = (id: string, ...codes: string[]) => ({
    id,
    verdict: 'WARN',
    reasons: codes.map((code) => ({ code, message: `it ${code}s` })),
  })

  const links = [
    link('eno1', 'link-lost-in-bond'),
    link('eno2', 'link-lost-in-bond', 'link-flaps'),
    link('eno3', 'link-half-duplex'),
    link('eno4', 'link-down'),
  ]

  const facts = { disks: [], memoryModules: [], links, pciDevices: [] }
  const value = { name: 'health', meta: {}, facts } as never
  state.apply([{ kind: 'inventory', id: 'n1/health', value }], state.revision + 1)
  expect(findingsOf(state, well)).toMatchObject([
    { reason: 'PartSuspect', effect: 'link eno3: it link-half-duplexs' },
    { summary: 'n1 has lost a link', effect: 'eno1: it link-lost-in-bonds; eno4: it link-downs' },
    {
      summary: 'n1 has a flapping link',
      effect: 'eno2: it link-lost-in-bonds, it link-flapss',
    },
  ])
})

it('merges a problem that many resources have into one finding, and lists the most urgent findings first', () => {
  const { run, state } = createPopulatedWorld()
  for (const node of ['n0', 'n1']) {
    run('SetNodePhase', node, { node, phase: 'Offline', reason: 'silent' })
  }

  const pool = state.pools.get('n2/p0')!
  const unsound: Condition = {
    type: 'Sound',
    status: 'False',
    reason: 'DiskFailing',
    message: 'sda: FAILING',
    lastTransitionAt: 5,
  }

  const conditions = [...pool.status.conditions, unsound]
  const value = { ...pool, status: { ...pool.status, conditions } }
  state.apply([{ kind: 'pool', id: 'n2/p0', value }], state.revision + 1)

  const controllers = [{ name: 'healing', lastError: 'no room' }]
  const found = findingsOf(state, { ...well, caExpiresAt: 30 * DAY_MS, controllers })
  expect(found.map(({ urgency, summary }) => `${urgency}: ${summary}`)).toEqual([
    'Now: 2 nodes are offline',
    'Now: Pool n2/p0 has a failing disk',
    'Soon: Controller healing is failing',
    'Soon: The cluster CA certificate expires',
  ])
  expect(found[0]).toMatchObject({
    reason: 'HostOffline',
    count: 2,
    subjects: ['node/n0', 'node/n1'],
    command: 'keelson node list',
  })
  expect(found[1]).toMatchObject({ effect: 'sda: FAILING', since: 5 })
  expect(found[3]?.effect).toBe('in 30 days; after that no node can connect')
})

it('reports a missing or outdated backup of the cluster state, but does not treat weekly backups as outdated', () => {
  const { run, state } = createPopulatedWorld()
  const { createdAt } = state.cluster.get('info')!
  const told = (now: number) =>
    findingsOf(state, { ...well, now, caExpiresAt: now + 1_000 * DAY_MS }).map(
      ({ since, summary }) => [summary, since],
    )

  expect(told(createdAt + DAY_MS - 1)).toEqual([])
  expect(told(createdAt + DAY_MS)).toEqual([['The cluster state has no backup', undefined]])
  run('RecordBackup', 'user/ada', { revision: 1 })

  const { lastBackupAt = 0 } = state.cluster.get('info')!
  expect(told(lastBackupAt + 8 * DAY_MS - 1)).toEqual([])
  expect(told(lastBackupAt + 30 * DAY_MS)).toEqual([
    ['The cluster state has had no backup for 30 days', lastBackupAt],
  ])
})

it('reports full networks, and nodes that cannot set up their networks', () => {
  const { run, state } = createPopulatedWorld()
  run('RecordHello', 'n0', { hello: helloOf('n0'), address: '10.0.0.1' })

  const spec = admitNetworkSpec({
    kind: 'Geneve',
    vni: 0,
    vlanId: 0,
    physicalNetwork: '',
    bridgeMappings: [],
    mtuBytes: 0,
    allowSpoofing: false,
    isolatePorts: false,
    sharedWithChildren: false,
    subnets: [{ cidr: '10.1.0.0/30', gateway: '10.1.0.1', excludedRanges: [] }],
  })

  run('CreateNetwork', 'lan', { name: 'lan', labels: {}, spec })

  const interfaces = [{ name: 'eth0', network: 'lan', macAddress: '', ipAddresses: [] }]
  const vm = vmSpec({ interfaces, rules: { ...NO_RULES, nodes: ['n0'] } })
  run('CreateVirtualMachine', 'web', { name: 'web', labels: {}, spec: vm, volumeUids: [] })
  run('TellCarriers', 'hosts', { carriers: pendingAssignments(state) })

  const { uid } = state.table('network').get('lan')!.meta
  const item = { kind: 'network', uid, phase: 'Failed', message: 'no OVN', status: {} } as const
  run('RecordObserved', 'n0', { node: 'n0', observed: reportOf({ items: [item] }) })
  expect(findingsOf(state, well)).toMatchObject([
    { summary: 'A node cannot set up lan', effect: 'n0: no OVN' },
    { summary: 'Network lan is running out of addresses', effect: '1 of 1 in 10.1.0.0/30' },
  ])
})

it('names the failed jobs of a server, with the commands that show and repeat them', () => {
  const { state } = createPopulatedWorld()
  const failedJobs = (node: string) => (node === 'n1' ? ['keelson-state-backup.service'] : [])

  const [finding, ...others] = findingsOf(state, { ...well, failedJobs })
  expect([finding?.reason, others]).toEqual(['ServerJobFailed', []])
  expect(JSON.stringify(finding)).toContain('systemctl start keelson-state-backup.service')
})
