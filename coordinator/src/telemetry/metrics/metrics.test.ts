import { globSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { KeelsonError } from '@keelson/shared/errors'
import { createLocalRunner } from '@keelson/shared/exec'
import { type HardwareReadings, type HardwareSection, NO_METRICS } from '@keelson/shared/model'
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import type { Term } from '../../api/index.ts'
import { admitNetworkSpec } from '../../kinds/index.ts'
import { createDispatcher } from '../../nodes/dispatch/index.ts'
import { createClusterState, RECORD_SCHEMAS } from '../../state/index.ts'
import { createAdmission, createPipeline } from '../../store/commit/index.ts'
import { createMemoryDisk, openMemoryStore, type Store } from '../../store/index.ts'
import {
  createStamps,
  helloOf,
  initializeCluster,
  populate,
  stampedCommand,
  vmSpec,
} from '../../testing/index.ts'
import { formatExposition } from './exposition.ts'
import { renderMetrics, timeCommits } from './index.ts'
import { nodeHardwareMetrics } from './node-hardware.ts'

const METRICS: HardwareReadings = {
  ...NO_METRICS,
  node: 'n0',
  collectedAt: 0,
  uptimeSeconds: 60,
  memory: { freeBytes: 7, availableBytes: 8, totalBytes: 9 },
  load: { oneMinute: 3, fiveMinutes: 2, fifteenMinutes: 1 },
  clock: { synchronized: true, offsetUs: 250, lastSyncAt: 5_000 },
  numa: [{ id: 1, hugePages: [{ pageBytes: 2_097_152, free: 3 }] }],
  links: [{ name: 'eth0', carrierChanges: 2 }],
  disks: [
    {
      uid: 'S1',
      collectedAt: 0,
      temperatureCelsius: 41,
      powerOnHours: 2,
      wearUsedPercent: 50,
      sparePercent: 100,
      mediaErrors: 0,
      reallocatedSectors: 0,
      pendingSectors: 0,
      crcErrors: 0,
    },
  ],
  bmc: { collectedAt: 0, sensors: [{ name: 'Inlet Temp', value: 22, unit: 'degrees C' }] },
}

const FAILING = { verdict: 'FAILING', reasons: [{ code: 'x', message: 'it is worn' }] } as const
/** What a host tells of its parts. */
const HEALTH: HardwareSection = {
  name: 'health',
  meta: { name: 'health', sha256: 'x', collectMs: 1, status: 'OK', gaps: [], collectedAt: 0 },
  facts: {
    links: [],
    pciDevices: [],
    disks: [{ id: 'S1', ...FAILING }],
    memoryModules: [{ id: 'A2', ...FAILING }],
  },
}

/** The metrics of a leader with the hosts n0 to n3, of which n0 is connected. */
async function leaderMetrics(): Promise<string> {
  const clock = createFakeClock()
  const state = createClusterState()
  const scene = { state, ...createStamps() }
  const commits = timeCommits()
  const { store } = commits.watch({ store: openMemoryStore(createMemoryDisk()) })
  const pipeline = createPipeline({ store, state, checked: true, onFailure: () => undefined })
  await pipeline.submit(initializeCluster(scene))
  for (const command of populate(scene)) await pipeline.submit(command)
  const spec = { sizeBytes: 2 ** 20, storageClass: '', pool: '', replicas: 1, nodes: [] }
  const volume = { name: 'data', labels: {}, spec: { ...spec, sourceSnapshot: '' } }
  await pipeline.submit(stampedCommand(scene, 'CreateVolume', 'data', volume))
  await pipeline.submit(
    stampedCommand(scene, 'RecordInventory', 'n0', { node: 'n0', sections: [HEALTH] }),
  )

  const forms = { written: RECORD_SCHEMAS.newest, oldest: 1 }
  await pipeline.submit(stampedCommand(scene, 'SetRecordForms', 'cluster', { forms }))

  const root = { tenants: [{ name: 'root', uid: 'root' }] }
  await pipeline.submit(stampedCommand(scene, 'MakeTenants', 'root', root))

  for (const [name, parent, virtualMachines] of [
    ['shop', 'root', 3],
    ['shop-web', 'shop', 1],
  ] as const) {
    const quota = { virtualMachines, classStorageBytes: {}, devices: {}, extended: {} }
    const spec = { parent, quota, nodeSelector: '', allowedStorageClasses: [] }
    await pipeline.submit(stampedCommand(scene, 'CreateTenant', name, { name, labels: {}, spec }))
    const creation = { name, labels: {}, tenant: name, volumeUids: [], spec: vmSpec({}) }
    await pipeline.submit(stampedCommand(scene, 'CreateVirtualMachine', name, creation))
  }

  const subnets = [{ cidr: '10.1.0.0/30', gateway: '', excludedRanges: [] }]
  const lan = admitNetworkSpec({
    kind: 'Geneve',
    vni: 0,
    vlanId: 0,
    physicalNetwork: '',
    bridgeMappings: [],
    subnets,
    mtuBytes: 0,
    allowSpoofing: false,
    isolatePorts: false,
    sharedWithChildren: false,
  })

  await pipeline.submit(
    stampedCommand(scene, 'CreateNetwork', 'lan', { name: 'lan', labels: {}, spec: lan }),
  )

  const offline = { node: 'n1', phase: 'Offline' as const, reason: 'silent' }
  await pipeline.submit(stampedCommand(scene, 'SetNodePhase', 'n1', offline))

  const power = { problem: 'no fencer is connected' }
  await pipeline.submit(stampedCommand(scene, 'RecordNodePower', 'n1', { node: 'n1', power }))

  const admission = createAdmission({ clock, rng: seededRng(1) })
  const dispatcher = createDispatcher({
    pipeline,
    admission,
    clock,
    heartbeatIntervalMs: 1_000,
    onError: () => undefined,
  })

  const link = { node: 'n0', address: '', offer: () => true, close: () => undefined }
  const session = dispatcher.accept(link)
  await session.receive({ type: 'hello', hello: helloOf('n0') })
  await session.receive({ type: 'heartbeat', ledgerGeneration: 0, readings: METRICS })

  const member = {
    endpoint: 'etcd-1:2379',
    hosts: ['etcd-1'],
    version: '3.5',
    leader: true,
    sizeBytes: 1,
    problem: '',
  }

  const controller = { name: 'healing', passes: 3, lastDurationMs: 1, lastError: 'no room' }
  const term = {
    pipeline,
    dispatcher,
    store: { status: async () => ({ ...(await store.status()), freeBytes: 5, members: [member] }) },
    controllers: { status: () => [controller], resyncs: () => [{ state: 'Running' }] },
    layers: {},
    power: { status: () => ({ attempts: { succeeded: 1, failed: 0 }, fencerCount: 1 }) },
  } as unknown as Term

  const text = await renderMetrics({
    version: '1.0',
    commits,
    authorityExpiresAt: () => 9_000,
    forwardedCount: () => 0,
    term: () => term,
  })

  dispatcher.stop(new KeelsonError('CANCELLED', 'end of the test'))
  return text
}

const rules = fileURLToPath(new URL('../../../../deploy/prometheus/', import.meta.url))
const promtool = (...args: string[]) =>
  createLocalRunner().run({ file: 'promtool', args, timeoutMs: 300_000 })

describe('the metrics of the leader', () => {
  it('describe the state of the cluster', async () => {
    const text = await leaderMetrics()
    for (const line of [
      'keelson_coordinator_leading 1',
      'keelson_network_ready{network="lan"} 1',
      'keelson_network_addresses{network="lan",subnet="10.1.0.0/30"} 2',
      'keelson_nodes{phase="Offline"} 1',
      'keelson_node_online{node="n1"} 0',
      'keelson_node_bmc_usable{node="n1"} 0',
      'keelson_agent_sessions 1',
      'keelson_controller_failing{controller="healing"} 1',
      'keelson_store_member_healthy{endpoint="etcd-1:2379"} 1',
      'keelson_node_memory_free_bytes{node="n0"} 7',
      'keelson_authority_expiry_timestamp_seconds 9',
      'keelson_node_info{node="n0",rack="r0"} 1',
      'keelson_node_parts{node="n0",part="disk",verdict="FAILING"} 1',
      'keelson_tenant_used{tenant="shop",resource="virtualMachines"} 1',
      'keelson_tenant_used_in_tree{tenant="shop",resource="virtualMachines"} 2',
    ]) {
      expect(text.split('\n')).toContain(line)
    }

    expect(text).toMatch(/^keelson_pool_promised_bytes\{node="n0",pool="p0"\} \d+$/m)
  })

  it('are accepted by promtool', async () => {
    using directory = mkdtempDisposableSync(join(tmpdir(), 'keelson-metrics-'))
    const file = join(directory.path, 'metrics')
    writeFileSync(file, await leaderMetrics())

    const args = ['-c', 'promtool check metrics <"$0"', file]
    const { stderr, stdout } = await createLocalRunner().run({
      file: 'sh',
      args,
      timeoutMs: 300_000,
    })

    expect(stderr + stdout).toBe('')
  })

  it('include every metric that alerts and dashboards use', async () => {
    const text = await leaderMetrics()
    const deploy = fileURLToPath(new URL('../../../../deploy/', import.meta.url))
    const files = globSync('{prometheus/keelson.rules.yaml,grafana/*.json}', { cwd: deploy })
    expect(files.length).toBeGreaterThan(6)

    const asked = files.flatMap(
      (file) => readFileSync(join(deploy, file), 'utf8').match(/keelson_\w+/g) ?? [],
    )

    expect(asked.length).toBeGreaterThan(99)

    const isKnown = (name: string) => new RegExp(`^${name}[ {]`, 'm').test(text)
    expect([...new Set(asked)].filter((name) => !isKnown(name))).toEqual([])
  })
})

it('a standby coordinator exports only its own metrics', async () => {
  const source = { version: '1.0', commits: timeCommits(), authorityExpiresAt: () => 0 }
  const text = await renderMetrics({ ...source, term: () => undefined, forwardedCount: () => 7 })
  expect(text).toContain('keelson_forwarded_sessions 7\n')
  expect(text).toContain('keelson_coordinator_leading 0\n')
  expect(text).toMatch(/^process_resident_memory_bytes \d+$/m)
  expect(text).not.toContain('keelson_nodes')
})

it('the Prometheus alert rules are accepted by promtool, and fire in the expected situations', async () => {
  await promtool('check', 'rules', join(rules, 'keelson.rules.yaml'))
  await promtool('test', 'rules', join(rules, 'keelson.rules.test.yaml'))
})

it('hardware metrics are named after their field path, in base units', () => {
  expect(
    formatExposition(nodeHardwareMetrics([METRICS]))
      .split('\n')
      .filter((line) => line !== '' && !line.startsWith('#')),
  ).toEqual([
    'keelson_node_bmc_sensor_value{node="n0",sensor="Inlet Temp"} 22',
    'keelson_node_clock_last_sync_timestamp_seconds{node="n0"} 5',
    'keelson_node_clock_offset_seconds{node="n0"} 0.00025',
    'keelson_node_clock_synchronized{node="n0"} 1',
    'keelson_node_disk_crc_errors{node="n0",disk="S1"} 0',
    'keelson_node_disk_media_errors{node="n0",disk="S1"} 0',
    'keelson_node_disk_pending_sectors{node="n0",disk="S1"} 0',
    'keelson_node_disk_power_on_seconds{node="n0",disk="S1"} 7200',
    'keelson_node_disk_reallocated_sectors{node="n0",disk="S1"} 0',
    'keelson_node_disk_spare_ratio{node="n0",disk="S1"} 1',
    'keelson_node_disk_temperature_celsius{node="n0",disk="S1"} 41',
    'keelson_node_disk_wear_used_ratio{node="n0",disk="S1"} 0.5',
    'keelson_node_link_carrier_changes{node="n0",link="eth0"} 2',
    'keelson_node_load_15m{node="n0"} 1',
    'keelson_node_load_1m{node="n0"} 3',
    'keelson_node_load_5m{node="n0"} 2',
    'keelson_node_memory_available_bytes{node="n0"} 8',
    'keelson_node_memory_free_bytes{node="n0"} 7',
    'keelson_node_memory_total_bytes{node="n0"} 9',
    'keelson_node_numa_huge_page_free{node="n0",numa="1",huge_page="2097152"} 3',
    'keelson_node_uptime_seconds{node="n0"} 60',
  ])
})

it('escapes line breaks in labels and help texts', () => {
  const samples = [{ labels: { a: 'x"\\\ny' }, value: 1 }]
  expect(formatExposition([{ name: 'm', help: 'a\nb', type: 'gauge', samples }])).toBe(
    '# HELP m a\\nb\n# TYPE m gauge\nm{a="x\\"\\\\\\ny"} 1\n',
  )
})

it('counts commits in a histogram by duration', async () => {
  let now = 0
  const commits = timeCommits(() => now)
  const store = openMemoryStore(createMemoryDisk())

  const slow = async () => {
    now += 0.04
    return 1
  }

  const timed = commits.watch<{ store: Store }>({ store: { ...store, commit: slow } })
  await timed.store.commit({ guards: [], operations: [] })

  const text = formatExposition([commits.metric()])
  expect(text).toContain('_bucket{le="0.025"} 0\n')
  expect(text).toContain('_bucket{le="0.05"} 1\n')
  expect(text).toContain('_bucket{le="+Inf"} 1\n')
  expect(text).toContain('_count 1\n')
})
