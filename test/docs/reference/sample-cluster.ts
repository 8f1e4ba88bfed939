/** A cluster in which every metric has a value, so that a scrape reveals all labels. */
import type { Term } from '@keelson/coordinator/api'
import { admitNetworkSpec } from '@keelson/coordinator/kinds'
import type { StateView } from '@keelson/coordinator/state'
import {
  actionToCommands,
  createPopulatedWorld,
  helloOf,
  vmSpec,
  type World,
} from '@keelson/coordinator/testing'
import { NotificationTargetSpec, ScheduleSpec } from '@keelson/shared/api'
import { notificationTargetSpecCodec, scheduleSpecCodec } from '@keelson/shared/codec'
import {
  type HardwareReadings,
  type NetworkSpec,
  NO_METRICS,
  NO_RULES,
} from '@keelson/shared/model'

const NODE = 'n0'

/** The parts of a leader's term that the metrics read. */
export function sampleTerm(): Term {
  const world = createPopulatedWorld()
  addStorage(world)
  addImage(world)

  const hypervisor = { accelerator: 'kvm', problem: '', cpuModels: [], cpuFeatures: [] }
  for (const [index, node] of world.state.nodes.sortedIds().entries()) {
    const hello = helloOf(node, node === NODE ? { hypervisor } : {})
    world.run('RecordHello', node, { hello, address: `10.0.0.${index + 1}` })
  }

  addNetworks(world)
  addTenantAndVm(world)
  addFailingHardware(world)
  addBackups(world)
  world.run('RecordNodePower', NODE, { node: NODE, power: { state: 'On' } })

  const presence = { connected: true, lastSeenAt: 0, readings: usageOf(world.state) }
  const members = [{ endpoint: 'etcd', hosts: [], problem: '', sizeBytes: 1, quotaBytes: 1 }]
  const coordinators = [{ address: 'coordinator:7443' }]
  return {
    pipeline: { state: world.state },
    dispatcher: { presence: () => presence, faults: () => [] },
    store: {
      status: async () => ({ sizeBytes: 1, freeBytes: 1, revision: 1, members, coordinators }),
    },
    controllers: {
      status: () => [{ name: 'healing', passes: 1, lastError: '' }],
      resyncs: () => [{ state: 'Running', remainingBytes: 1 }],
    },
    audit: { counts: { Denied: 1 } },
    rateLimited: new Map([['shop', 1]]),
    layers: {},
    power: { status: () => ({ attempts: { succeeded: 1, failed: 0 }, fencerCount: 1 }) },
  } as unknown as Term
}

function addStorage(world: World): void {
  const spec = {
    sizeBytes: 2 ** 20,
    storageClass: '',
    pool: '',
    replicas: 1,
    nodes: [],
    sourceSnapshot: '',
  }

  world.run('CreateVolume', 'data', { name: 'data', labels: {}, spec })
  for (const command of actionToCommands(world, { does: 'reportAll' })) world.decide(command)
  const halted = vmSpec({
    runPolicy: 'Halted',
    disks: [
      { name: 'root', source: { type: 'Volume', volume: 'data' }, bus: 'Virtio', readOnly: false },
    ],
  })

  world.run('CreateVirtualMachine', 'db', { name: 'db', labels: {}, spec: halted, volumeUids: [] })
  world.run('CreateVmSnapshot', 'daily', { name: 'daily', labels: {}, virtualMachine: 'db' })
}

function addImage({ run }: World): void {
  run('RecordHello', NODE, { hello: { ...helloOf(NODE), itemKinds: ['image'] }, address: '' })
  const spec = { url: '', sha256: 'a'.repeat(64), sha512: '' }
  run('CreateImage', 'debian', { name: 'debian', labels: {}, spec })
}

function addBackups({ run }: World): void {
  const target = {
    location: '/mnt/backups',
    region: '',
    bandwidthBytesPerSecond: 0,
    maxJobsPerNode: 2,
    readOnly: false,
  }

  const webhook = NotificationTargetSpec.fromPartial({ url: 'https://hooks.example.com' })
  run('CreateNotificationTarget', 'ops', {
    name: 'ops',
    labels: {},
    spec: notificationTargetSpecCodec.read(webhook, 'spec'),
  })
  run('CreateBackupTarget', 'nas', { name: 'nas', labels: {}, spec: target })

  const request = ScheduleSpec.fromPartial({ cron: '@daily', timeZone: 'UTC', target: 'nas' })
  const spec = scheduleSpecCodec.read(request, 'spec')
  run('CreateSchedule', 'nightly', { name: 'nightly', labels: {}, spec })
}

function addNetworks({ run }: World): void {
  const add = (name: string, prefix: string, overrides: Partial<NetworkSpec>): void => {
    const spec = admitNetworkSpec({
      kind: 'Geneve',
      vni: 0,
      vlanId: 0,
      physicalNetwork: '',
      bridgeMappings: [],
      mtuBytes: 0,
      allowSpoofing: false,
      isolatePorts: false,
      sharedWithChildren: true,
      subnets: [{ cidr: `${prefix}.0/24`, gateway: `${prefix}.1`, excludedRanges: [] }],
      ...overrides,
    })

    run('CreateNetwork', name, { name, labels: {}, spec })
  }

  add('lan', '10.1.0', {})

  const peers = [{ address: '192.0.2.1', asn: 64_500 }]
  const bgp = { asn: 64_512, peers, nodeSelector: '!silent', bfd: false, multihop: false }
  add('public', '192.0.2', {
    kind: 'Flat',
    physicalNetwork: 'public',
    routedRanges: ['198.51.100.0/24'],
    bgp,
  })

  const exit = { network: 'public', keepSources: false, floatingAddresses: [] }
  run('CreateRouter', 'edge', { name: 'edge', labels: {}, spec: { networks: ['lan'], exit } })
}

function addTenantAndVm({ run }: World): void {
  run('MakeTenants', 'root', { tenants: [{ name: 'root', uid: 'root' }] })
  const quota = { virtualMachines: 1, classStorageBytes: {}, devices: {}, extended: {} }
  run('CreateTenant', 'shop', {
    name: 'shop',
    labels: {},
    spec: { parent: 'root', quota, nodeSelector: '', allowedStorageClasses: [] },
  })

  const spec = vmSpec({
    interfaces: [{ name: 'eth0', network: 'lan', macAddress: '', ipAddresses: [] }],
    rules: { ...NO_RULES, nodes: [NODE] },
  })

  run('CreateVirtualMachine', 'web', {
    name: 'web',
    labels: {},
    tenant: 'shop',
    spec,
    volumeUids: [],
  })
}

function addFailingHardware({ run }: World): void {
  const failing = [
    { id: 'A1', verdict: 'FAILING', reasons: [{ code: 'worn', message: 'worn' }] },
  ] as const

  run('RecordInventory', NODE, {
    node: NODE,
    sections: [
      {
        name: 'health',
        meta: { name: 'health', sha256: 'x', collectMs: 1, status: 'OK', gaps: [], collectedAt: 0 },
        facts: { links: [], pciDevices: [], disks: failing, memoryModules: failing },
      },
    ],
  })
}

function usageOf(state: StateView): HardwareReadings {
  const traffic = { receivedBytes: 1, sentBytes: 1 }
  const machines = [...state.virtualMachines.values()].map(({ meta }) => ({
    ...traffic,
    uid: meta.uid,
    cpuSeconds: 1,
    memoryBytes: 1,
    guestMemoryBytes: 1,
    diskReadBytes: 1,
    diskWrittenBytes: 1,
    diskReads: 1,
    diskWrites: 1,
  }))

  const ports = [...state.plugged.of('lan').ports.values()].map(({ id }) => ({
    ...traffic,
    id,
    receivedPackets: 1,
    sentPackets: 1,
    receivedDrops: 1,
    sentDrops: 1,
    receivedErrors: 1,
    sentErrors: 1,
  }))

  return {
    ...NO_METRICS,
    node: NODE,
    collectedAt: 0,
    machines: { collectedAt: 0, machines },
    ports: { collectedAt: 0, ports },
  }
}
