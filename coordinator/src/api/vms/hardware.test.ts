/** Virtual hardware from the request to the node's item: it is delivered or refused. */
import { inspect } from 'node:util'
import type { HardwareSection, Hello, NodeHypervisor, VirtualMachine } from '@keelson/shared/model'
import type { ItemSpec, ItemStatus } from '@keelson/shared/node-items'
import { beforeEach, describe, expect, it } from 'vitest'
import { desiredVmSpec } from '../../kinds/vms/vm/desired-item.ts'
import { liveMigrationTarget } from '../../kinds/vms/vm/migratability.ts'
import { convergedReport, replicatingHello } from '../../testing/index.ts'
import { type Cluster, startCluster } from '../tenancy/fixture.ts'

const GIB = 2 ** 30
const ITEM_KINDS = ['machine', 'machine-move', 'network']
const HASWELL = ['ssse3', 'sse4_2', 'popcnt', 'avx2', 'bmi1', 'bmi2', 'fma', 'movbe']
const DEDICATED = { cpuPolicy: 'CPU_POLICY_DEDICATED' }
const WINDOWS = { guestOs: 'GUEST_OS_WINDOWS' }
const ON_N0 = { rules: { nodes: ['n0'] } }
let cluster: Cluster

const vm = (name: string): VirtualMachine => cluster.state.virtualMachines.get(name)!
const item = (name: string): ItemSpec<'machine'> =>
  desiredVmSpec(cluster.state, vm(name), vm(name).status.node)

const specOf = (compute: object, more: object): object => ({
  compute: { vcpus: 2, memoryBytes: GIB, ...compute },
  ...more,
})

const create = (name: string, compute: object = {}, more: object = ON_N0): Promise<object> =>
  cluster.ask('CreateVirtualMachine', { name, spec: specOf(compute, more) })

const update = (name: string, compute: object, more: object = ON_N0): Promise<object> =>
  cluster.ask('UpdateVirtualMachine', {
    name,
    spec: specOf(compute, more),
    expectedResourceVersion: vm(name).meta.resourceVersion,
  })

const withDisk = (spec: object): object => ({
  disks: [{ name: 'root', newVolume: { spec: { sizeBytes: 2 ** 24, ...spec } } }],
})

async function expectRefusal(reason: string, compute: object = {}): Promise<void> {
  const refusal = await create('web', compute).catch((error) => error)
  expect(inspect(refusal, { depth: 6 })).toContain(reason)
}

async function sendHello(node: string, change: Partial<Hello>): Promise<void> {
  const { admission, pipeline } = cluster.term
  const hello = { ...replicatingHello(node, 0), cpuCount: 12, memoryBytes: 16 * GIB, ...change }
  await pipeline.submit(admission.plain('RecordHello', `node/${node}`, { hello, address: '' }))
}

function connect(node: string, ...capabilities: string[]): Promise<void> {
  return sendHello(node, { itemKinds: [...ITEM_KINDS, ...capabilities] })
}

function reportHypervisor(node: string, change: Partial<NodeHypervisor>): Promise<void> {
  const hypervisor = { accelerator: 'kvm', problem: '', cpuModels: [], cpuFeatures: [], ...change }
  return sendHello(node, { itemKinds: ITEM_KINDS, hypervisor })
}

/** Two NUMA nodes and two GPUs. Only n0 has a Broadwell CPU. */
async function reportInventory(node: string, change: object = {}): Promise<void> {
  const flags = node === 'n0' ? [...HASWELL, 'adx', 'rdseed', 'sev'] : HASWELL
  const gpu = { vendorId: '0x10de', deviceId: '0x1eb8', driver: 'vfio-pci' }
  const sections = Object.entries({
    cpu: { flags, packages: [], caches: [], vulnerabilities: {} },
    numa: {
      nodes: ['0-5', '6-11'].map((cpus, id) => ({ id, cpus, memoryBytes: 8 * GIB, hugePages: [] })),
    },
    pci: { devices: ['0000:3b:00.0', '0000:3c:00.0'].map((address) => ({ ...gpu, address })) },
    ...change,
  }).map(([name, facts]) => {
    const meta = {
      name,
      sha256: JSON.stringify(facts),
      collectedAt: 0,
      collectMs: 1,
      status: 'OK',
      gaps: [],
    }

    return { name, meta, facts } as unknown as HardwareSection
  })

  const { admission, pipeline } = cluster.term
  await pipeline.submit(admission.plain('RecordInventory', `node/${node}`, { node, sections }))
}

async function reportRunning(
  name: string,
  more: ItemStatus<'machine'>,
  message = '',
): Promise<void> {
  const { admission, pipeline } = cluster.term
  const { node } = vm(name).status
  await pipeline.submit(
    admission.plain('TellCarriers', 'test', { carriers: [{ kind: 'machine', name, node }] }),
  )

  const status = { state: 'Running', startedAt: 1, layout: item(name).layout, ...more }
  const items = [
    { kind: 'machine', uid: vm(name).meta.uid, phase: 'Ready' as const, message, status },
  ]

  const observed = { ...convergedReport(cluster.state, node), items }
  await pipeline.submit(admission.plain('RecordObserved', `node/${node}`, { node, observed }))
}

beforeEach(async () => {
  cluster = await startCluster()

  for (const node of cluster.state.nodes.sortedIds()) {
    await connect(node, 'pc-q35-10.0')
    await reportInventory(node)
  }
})

describe('dedicated CPUs and PCI devices', () => {
  it('are assigned to a VM even without a NUMA policy, and never to two VMs at once', async () => {
    const wanted = { ...DEDICATED, devices: [{ pciId: '10de:1eb8' }] }
    const requests = ['a', 'b'].map((name) => ({ name, spec: specOf(wanted, ON_N0) }))
    await cluster.ask('BatchCreateVirtualMachines', { requests })

    const second = { cpuIds: [2, 3], devices: ['0000:3c:00.0'], numaNodes: undefined }
    expect([item('a'), item('b')]).toMatchObject([
      { cpuIds: [0, 1], devices: ['0000:3b:00.0'] },
      second,
    ])
    await cluster.ask('DeleteVirtualMachine', { name: 'a' })
    await update('b', { ...wanted, memoryBytes: 2 * GIB })
    expect(item('b')).toMatchObject(second)
  })

  it('with the spread policy, CPUs come from several NUMA nodes, and those of the emulator thread are listed last', async () => {
    await create('db', {
      ...DEDICATED,
      numaPolicy: 'NUMA_POLICY_SPREAD',
      isolateEmulatorThread: true,
    })
    expect(item('db')).toMatchObject({ cpuIds: [0, 6, 1, 7], numaNodes: [0, 1] })
  })

  it('stay reserved for a running VM after they are removed from its spec', async () => {
    await create('a', DEDICATED)
    await reportRunning('a', { binding: { cpuIds: [0, 1], numaNodes: [], devices: [] } })
    await update('a', {}, {})
    await create('b', DEDICATED)
    expect(item('b').cpuIds).toEqual([2, 3])
    await expect(cluster.ask('MoveVirtualMachine', { name: 'a' })).rejects.toThrow('is bound to')
  })
})

describe('VM settings that the engine or agent would silently ignore', () => {
  const limitedBridge = { interfaces: [{ name: 'eth0', network: 'br0', limitBitsPerSecond: 1e9 }] }

  it.each([
    [
      'libvirt',
      'does not encrypt memory with SEV',
      { confidentialMode: 'CONFIDENTIAL_MODE_SEV' },
      {},
    ],
    ['libvirt', 'at most 255 vCPUs', { vcpus: 256 }, {}],
    ['libvirt', 'only amd64', { architecture: 'arm64' }, {}],
    ['libvirt', 'request it by PCI ID', { devices: [{ resource: 'nvidia.com/gpu' }] }, {}],
    ['libvirt', 'needs a Keelson network', {}, limitedBridge],
    [
      'kubevirt',
      'does not encrypt memory with TDX',
      { confidentialMode: 'CONFIDENTIAL_MODE_TDX' },
      {},
    ],
    ['kubevirt', 'only with --dedicated and --hugepages', { numaPolicy: 'NUMA_POLICY_SINGLE' }, {}],
    ['kubevirt', 'by resource name', { devices: [{ pciId: '10de:1eb8' }] }, {}],
  ])(
    'are refused on create and on update under %s, with the error "%s"',
    async (setting, problem, compute, more) => {
      const halted = { runPolicy: 'RUN_POLICY_HALTED' }
      await cluster.ask('SetVmEngine', { setting })
      await expect(create('web', compute, more)).rejects.toThrow(problem)
      await create('web', {}, halted)
      await expect(update('web', compute, { ...halted, ...more })).rejects.toThrow(problem)
    },
  )

  it('disk I/O limits are refused under KubeVirt, both when a VM is created and when its storage class is updated', async () => {
    const spec = { replicas: 1, vmDiskLimits: { iops: 100 } }
    await cluster.ask('SetVmEngine', { setting: 'kubevirt' })
    await cluster.ask('CreateStorageClass', { name: 'slow', spec })
    await expect(create('web', {}, withDisk({ storageClass: 'slow' }))).rejects.toThrow(
      'cannot limit',
    )
    await cluster.ask('UpdateStorageClass', { name: 'slow', spec: { replicas: 1 } })
    await create('web', {}, withDisk({ storageClass: 'slow' }))
    await expect(cluster.ask('UpdateStorageClass', { name: 'slow', spec })).rejects.toThrow(
      'VM "web" uses it',
    )
  })

  it('the node is told that a VM has Windows settings', async () => {
    await create('win', WINDOWS)
    expect(item('win').isWindows).toBe(true)
  })
})

it('an existing VM keeps its QEMU machine type and PCI layout, and a new VM gets a machine type that every node supports', async () => {
  const layout = { machineType: 'pc-q35-10.0', pciBuses: { 'rng/0': 9 }, diskTargets: {} }
  await create('web')
  await reportRunning('web', { layout })
  await connect('n1', 'pc-q35-7.2')
  await update('web', { vcpus: 3 }, {})
  await create('new')
  expect([item('web').layout, item('new').layout?.machineType]).toEqual([layout, 'pc-q35-7.2'])

  const move = cluster.ask('MoveVirtualMachine', { name: 'web', toNode: 'n1' })
  await expect(move).rejects.toThrow('machine types up to pc-q35-7.2')
})

it('a live migration that has to be relayed through the agents raises one warning, and its success event gives the reason', async () => {
  const messages = (reason: string): string[] =>
    [...cluster.state.events.values()].flatMap((one) => (one.reason === reason ? one.message : []))

  await create('web', { cpuModel: 'baseline' }, {})
  await reportRunning('web', {})
  await cluster.ask('MoveVirtualMachine', { name: 'web' })

  const { node, targetNode } = vm('web').status
  const carriers = [{ kind: 'machine' as const, name: 'web', node: targetNode }]
  await cluster.term.pipeline.submit(
    cluster.term.admission.plain('TellCarriers', 'test', { carriers }),
  )
  await reportRunning('web', { gaveUp: 'op-earlier', relayReason: 'outdated' })

  const relayed = { state: 'Migrating', relayReason: 'port closed' } as const
  await reportRunning('web', relayed)
  await reportRunning('web', { ...relayed, movedTo: targetNode })

  const route = `from ${node} to ${targetNode} (relayed by the agents: port closed)`
  expect(messages('VirtualMachineMigrationRelayed')).toEqual([`migrating ${route}`])
  expect(messages('VirtualMachineMoveSucceeded')).toEqual([`moved ${route}`])
})

it.each([
  ['emulated, which is slow: its node offers no KVM', true],
  ['pending changes take effect at the next start', true],
  ['the guest has suspended itself', false],
  ['paused by an I/O error', false],
])(
  'when a VM reports "%s" just after its migration was requested, the migration continues: %s',
  async (message, continues) => {
    await create('web', { cpuModel: 'baseline' }, {})
    await reportRunning('web', {})
    await cluster.ask('MoveVirtualMachine', { name: 'web' })

    await reportRunning('web', {}, message)

    expect(vm('web').status.targetNode !== '').toBe(continues)
  },
)

it('a new UEFI VM gets its own firmware volume, even if a deleted VM of the same name left its firmware volume behind', async () => {
  const uefi = { firmware: 'FIRMWARE_UEFI' }
  await create('web', uefi, withDisk({}))
  expect(item('web').disks[1]).toMatchObject({ bus: 'Firmware', volume: 'web-firmware' })
  await cluster.ask('DeleteVirtualMachine', { name: 'web', keepVolumes: true })

  for (let times = 0; times < 2; times++) {
    await create('web', uefi, { disks: [{ name: 'root', volume: 'web-root' }] })
  }

  expect(item('web').disks.map(({ volume }) => volume)).toEqual(['web-root', 'web-firmware-2'])
})

it('the default CPU model applies only to new VMs that do not specify a CPU model', async () => {
  await create('old', {}, {})
  await expect(cluster.ask('SetVmDefaults', { cpuModel: 'EPYC' })).rejects.toThrow(
    'no node supports',
  )
  await cluster.ask('SetVmDefaults', { cpuModel: 'baseline' })
  expect(await cluster.ask('GetVmDefaults', {})).toEqual({
    cpuModel: 'baseline',
    defaults: { vcpus: 2, memoryBytes: '2147483648', replicas: 3 },
    subnetDefaults: false,
  })
  for (const name of ['old', 'new', 'new']) await create(name, {}, {})
  await update('new', { vcpus: 3 }, {})
  await create('own', { cpuModel: 'host-model' })
  expect(['old', 'new', 'own'].map((name) => item(name).cpuModel)).toEqual([
    'host-model',
    'Haswell-noTSX',
    'host-model',
  ])
})

it.each([
  ['volume "web-root" is not replicated', {}, withDisk({ replicas: 1 })],
  ['it has pinned CPUs', DEDICATED, {}],
  ['no other node meets its placement rules', {}, ON_N0],
  ['its CPU lacks adx, rdseed', {}, {}],
  [undefined, { cpuModel: 'baseline' }, {}],
])(
  'creating a VM returns a warning only if the VM cannot live-migrate (expected reason: %s)',
  async (why, compute, more) => {
    for (const name of ['n1', 'n2', 'n3']) {
      await cluster.ask('UpdateNode', { name, schedulable: false })
    }

    const { migrationWarning } = (await create('web', compute, more)) as {
      migrationWarning?: string
    }

    expect(migrationWarning).toEqual(why && expect.stringContaining(why))
  },
)

describe('a node with /dev/kvm', () => {
  it.each(['', 'qemu'])(
    'accepts KubeVirt VMs but no libvirt VMs if it reports the accelerator "%s" instead of KVM',
    async (accelerator) => {
      await reportHypervisor('n0', { accelerator, problem: 'install the package' })
      await expectRefusal('install the package')
      await cluster.ask('SetVmEngine', { setting: 'kubevirt' })
      await create('web')
      expect(vm('web').status.node).toBe('n0')
    },
  )

  it('is refused for a VM if its agent has not found libvirt', async () => {
    await sendHello('n0', { itemKinds: ['machine-move'] })
    await expectRefusal('install libvirt-daemon-system')
  })

  it('keeps its hypervisor status while its agent restarts', async () => {
    await reportHypervisor('n0', { accelerator: 'qemu', problem: 'KVM is broken' })
    await connect('n0')
    await expectRefusal('KVM is broken')
  })
})

it("the CPU models that a node supports are taken from libvirt's report, not from the kernel's CPU flags", async () => {
  for (const node of ['n0', 'n1']) {
    await reportHypervisor(node, { cpuModels: ['IvyBridge', 'Westmere', 'qemu64'] })
  }

  await reportHypervisor('n2', { accelerator: 'qemu', cpuModels: ['qemu64'] })
  await reportHypervisor('n3', { cpuModels: ['Nehalem', 'Westmere'] })
  await create('web', { cpuModel: 'baseline' }, {})
  await create('old', { cpuModel: 'qemu64' })
  expect([item('web').cpuModel, item('old').cpuModel]).toEqual(['Westmere', 'qemu64'])

  for (const cpuModel of ['Haswell', 'Haswell-v99']) {
    await expect(create('new', { cpuModel })).rejects.toThrow('place')
  }
})

describe('CPU compatibility when a running VM is moved', () => {
  const migrate = (toNode: string, more: object = {}): Promise<object> =>
    cluster.ask('MoveVirtualMachine', { name: 'web', toNode, ...more })

  beforeEach(async () => {
    await reportHypervisor('n0', { cpuFeatures: ['aes', 'avx', 'smep'] })
    await reportHypervisor('n1', { cpuFeatures: ['aes', 'avx'] })
    await reportHypervisor('n2', { cpuFeatures: ['aes', 'smep'] })
    await create('web')
    await update('web', {}, {})
    await reportRunning('web', { cpuFeatures: ['aes', 'smep', 'topoext'] })
  })

  it("moving to a node that lacks one of the guest's CPU features requires a restart instead of a live migration", async () => {
    await expect(migrate('n1', { dryRun: true })).rejects.toThrow('its CPU lacks smep, which')
    await migrate('n1', { allowRestart: true })
    expect(vm('web').status.targetNode).toBe('n1')
    expect(liveMigrationTarget(cluster.state, vm('web'))).toBeUndefined()
  })

  it("after libvirt on a node rejects the guest's CPU, live migration to that node is refused until the guest restarts", async () => {
    const { operation } = (await migrate('n2')) as { operation: string }
    expect(liveMigrationTarget(cluster.state, vm('web'))).toBe('n2')

    const error = "operation failed: guest CPU doesn't match specification: extra features: ht"
    await reportRunning('web', { gaveUp: operation }, error)
    await expect(migrate('n2')).rejects.toThrow('extra features: ht')
    await reportRunning('web', { startedAt: 2, cpuFeatures: ['aes'] })
    await migrate('n2')
    expect(liveMigrationTarget(cluster.state, vm('web'))).toBe('n2')
  })
})

describe('an IOMMU group', () => {
  const gpus = (count: number): object => ({ devices: [{ pciId: '10de:1eb8', count }] })

  function reportGroups(groups: readonly number[], lastDriver = 'vfio-pci'): Promise<void> {
    const devices = groups.map((iommuGroup, index) => ({
      address: `0000:0${index}:00.0`,
      vendorId: '0x10de',
      deviceId: '0x1eb8',
      driver: index === groups.length - 1 ? lastDriver : 'vfio-pci',
      iommuGroup,
    }))

    return reportInventory('n0', { pci: { devices } })
  }

  it('is never split between two VMs, even if they are created in one batch', async () => {
    await reportGroups([7, 7, 8])
    const requests = ['a', 'b'].map((name) => ({ name, spec: specOf(gpus(1), ON_N0) }))
    await cluster.ask('BatchCreateVirtualMachines', { requests })
    expect([item('a').devices, item('b').devices]).toEqual([['0000:00:00.0'], ['0000:02:00.0']])
    await expectRefusal('IOMMU group with 0000:00:00.0, which another VM has', gpus(1))
  })

  it('supplies all of its matching devices to a VM before the VM gets a device from another group', async () => {
    await reportGroups([7, 8, 7])
    await create('web', gpus(2))
    expect(item('web').devices).toEqual(['0000:00:00.0', '0000:02:00.0'])
  })

  it('is not passed through to a VM while one of its devices is bound to a host driver', async () => {
    await reportGroups([7, 7], 'nouveau')
    await expectRefusal('bound to vfio-pci instead of nouveau', gpus(1))
  })
})

it("a VM is not placed on a node whose CPU has too few physical address bits for the VM's memory", async () => {
  const cpu = { flags: [], packages: [], caches: [], vulnerabilities: {}, physicalAddressBits: 41 }
  await reportInventory('n0', { cpu })
  await expectRefusal('CPU has 41 physical address bits', { memoryBytes: 1024 * GIB })
})

it('a VM keeps its SMBIOS UUID and disk sector size across updates, unless an update explicitly resets them', async () => {
  const uuid = crypto.randomUUID()
  const spec = (smbiosUuid?: string, disk: object = {}): object => ({
    ...ON_N0,
    smbiosUuid,
    disks: [{ name: 'root', newVolume: { spec: { sizeBytes: 2 ** 24 } }, ...disk }],
  })

  const delivered = () => [item('web').smbiosUuid, item('web').disks[0]!.sectorSizeBytes]

  const imported = spec(uuid.toUpperCase(), { sectorSizeBytes: 4096 })
  await create('web', {}, imported)

  await update('web', { vcpus: 3 }, spec())
  expect(delivered()).toEqual([uuid, 4096])

  await expect(update('web', {}, spec('a,serial=b'))).rejects.toThrow('must be a UUID')
  await expect(update('web', {}, spec(uuid, { bus: 'DISK_BUS_SATA' }))).rejects.toThrow('SCSI bus')
  await expect(update('web', {}, spec(uuid, { sectorSizeBytes: 520 }))).rejects.toThrow('neither')

  await update('web', {}, spec('', { sectorSizeBytes: 512 }))
  expect(delivered()).toEqual([undefined, undefined])
})
