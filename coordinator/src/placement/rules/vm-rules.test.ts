import type { CpuFacts, NumaFacts, OsFacts, PciFacts } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import {
  createPlacementFixture,
  GIB,
  type PlacementFixture,
  vmDemand,
  volumeDemand,
} from '../fixture.ts'
import { placeVm, placeVms } from '../place.ts'
import { overheadBytes } from '../view/index.ts'

const MIB = 2 ** 20
const subject = { name: 'new', uid: 'new' }

function twoNodes(): PlacementFixture {
  const scene = createPlacementFixture()
  scene.node('n1', 'a')
  scene.node('n2', 'b')
  return scene
}

const place = (scene: PlacementFixture, demand = vmDemand()) =>
  placeVm(
    scene.state,
    subject,
    demand,
    demand.newVolumes.map((_, index) => `new-${index}`),
    { explain: true },
  )

/** The rule and reason that reject node n1; empty if n1 is accepted. */
function verdict(scene: PlacementFixture, demand: ReturnType<typeof vmDemand>): string {
  const { report } = place(scene, demand)
  const { reason, rejectedBy } = report.nodes.find(({ node }) => node === 'n1')!
  return rejectedBy === '' ? '' : `${rejectedBy}: ${reason}`
}

const cpu = (changes: Partial<CpuFacts>): CpuFacts => ({
  sockets: 1,
  cores: 8,
  threads: 16,
  packages: [{ id: 0, vendor: 'AuthenticAMD', cores: 8, threads: 16 }],
  cpus: [],
  caches: [],
  flags: ['avx2', 'sse4_2'],
  vulnerabilities: {},
  ...changes,
})

const numa = (cells: readonly number[]): NumaFacts => ({
  nodes: cells.map((memoryGib, id) => ({
    id,
    cpus: `${id * 8}-${id * 8 + 7}`,
    memoryBytes: memoryGib * GIB,
    distances: [],
    hugePages: [{ pageBytes: GIB, total: 4 }],
  })),
})

const gpus = (count: number, driver: string): PciFacts => ({
  devices: Array.from({ length: count }, (_, index) => ({
    address: `0000:0${index}:00.0`,
    vendorId: '0x10de',
    deviceId: '0x1eb8',
    driver,
  })),
  gpus: [],
})

type Demand = Parameters<typeof vmDemand>[0]
const device = { resource: '', pciId: '10de:1eb8', count: 2 }

const cases: readonly [
  name: string,
  prepare: (scene: PlacementFixture) => void,
  demand: Demand,
  verdict: string,
][] = [
  ['accepts a node for a VM without special requirements', () => undefined, {}, ''],
  [
    'rejects a node without KVM',
    (scene) => scene.node('n1', 'a', { status: { capabilities: ['drbd'] } }),
    {},
    'hypervisor: node cannot run VMs (no KVM)',
  ],
  [
    'rejects a node that has libvirt but no KVM',
    (scene) => scene.node('n1', 'a', { status: { capabilities: ['machine'] } }),
    {},
    'hypervisor: node has no KVM, and emulates guests only with the label machine.keelson.io/emulation=true',
  ],
  [
    'accepts a node without KVM if a label allows emulation',
    (scene) => {
      const labels = { 'machine.keelson.io/emulation': 'true' }
      scene.node('n1', 'a', { labels, status: { capabilities: ['machine'] } })
    },
    {},
    '',
  ],
  [
    'accepts a node whose inventory reports KVM',
    (scene) => {
      scene.node('n1', 'a', { status: { capabilities: [] } })
      scene.facts('n1', 'os', {
        taints: [],
        modules: [],
        watchdogs: [],
        kvmDevice: true,
      } as OsFacts)
    },
    {},
    '',
  ],
  [
    'rejects a node that has not reported its capacity',
    (scene) => {
      const capacity = { cpuMillis: 0, memoryBytes: 0, storageBytes: 0 }
      scene.node('n1', 'a', { status: { capacity } })
    },
    {},
    'capacity-known: node has not reported its CPU and memory capacity',
  ],
  [
    'rejects a node with a different architecture',
    (scene) => scene.facts('n1', 'cpu', cpu({ architecture: 'aarch64' })),
    {},
    'architecture: node is arm64, needs amd64',
  ],
  [
    'rejects a node whose CPU vendor differs from that of the CPU model',
    (scene) => scene.facts('n1', 'cpu', cpu({})),
    { compute: { cpuModel: 'Haswell' } },
    'cpu-model: CPU is from AuthenticAMD, Haswell is from GenuineIntel',
  ],
  [
    'rejects a node that lacks features of the CPU model',
    (scene) => scene.facts('n1', 'cpu', cpu({})),
    { compute: { cpuModel: 'EPYC' } },
    'cpu-model: CPU lacks bmi2, sha_ni, rdseed, clzero of EPYC',
  ],
  [
    'accepts a node whose label declares the CPU model',
    (scene) => scene.node('n1', 'a', { labels: { 'cpu-model.node.kubevirt.io/Odd': 'true' } }),
    { compute: { cpuModel: 'Odd' } },
    '',
  ],
  [
    "rejects a node for only the CPU features that it lacks, treating libvirt's sse4.2 as the kernel's sse4_2",
    (scene) => scene.facts('n1', 'cpu', cpu({})),
    { compute: { cpuFeatures: ['sse4.2', 'avx512f'] } },
    'cpu-features: CPU lacks avx512f',
  ],
  [
    'rejects a node with unknown CPU features if the VM requires any',
    () => undefined,
    { compute: { cpuFeatures: ['avx2'] } },
    'cpu-features: CPU features of the node are not known',
  ],
  [
    'rejects a node without a required TPM',
    () => undefined,
    { compute: { tpm: true } },
    'tpm: node does not report a TPM',
  ],
  [
    'rejects a node without SEV for a confidential VM',
    (scene) => scene.facts('n1', 'cpu', cpu({})),
    { compute: { confidentialMode: 'SEV' } },
    'confidential: node does not report SEV support (CPU feature sev)',
  ],
  [
    'rejects a node that cannot reach the network',
    () => undefined,
    { networks: ['lan'] },
    'network: node does not reach network "lan" (no label network.keelson.io/lan, no such bridge)',
  ],
  [
    'accepts a node whose label declares the network',
    (scene) => scene.node('n1', 'a', { labels: { 'network.keelson.io/lan': '' } }),
    { networks: ['lan'] },
    '',
  ],
  [
    'accepts a node with a bridge named after the network',
    (scene) => scene.facts('n1', 'nics', { links: [{ name: 'lan', kind: 'BRIDGE' }] }),
    { networks: ['lan'] },
    '',
  ],
  [
    'rejects a node that lacks memory for the hypervisor overhead',
    () => undefined,
    { compute: { memoryBytes: 60.5 * GIB, vcpus: 1 } },
    'memory: needs 60.9 GiB of memory, 60.8 GiB are left',
  ],
  [
    'rejects a node with too few CPUs for the pinned vCPUs and emulator thread',
    () => undefined,
    { compute: { vcpus: 15, cpuPolicy: 'Dedicated', isolateEmulatorThread: true } },
    'cpu: needs 16 of CPU, 15 are left',
  ],
  [
    'rejects a node if shared vCPUs exceed the overcommit ratio of the policy',
    (scene) => scene.policy({ cpuOvercommitPercent: 100 }),
    { compute: { vcpus: 16 } },
    'cpu: needs 16 of CPU, 15 are left',
  ],
  [
    'accepts shared vCPUs up to the default overcommit ratio of 4:1',
    () => undefined,
    { compute: { vcpus: 60 } },
    '',
  ],
  [
    'rejects a VM that requests a PCI device that no node has',
    () => undefined,
    { compute: { devices: [device] } },
    'device/10de:1eb8: no node has any 10de:1eb8 for VMs',
  ],
  [
    'rejects a node with too few passthrough devices',
    (scene) => {
      scene.facts('n1', 'pci', gpus(1, 'vfio-pci'))
      scene.facts('n2', 'pci', gpus(2, 'vfio-pci'))
    },
    { compute: { devices: [device] } },
    'device/10de:1eb8: needs 2 of 10de:1eb8, 1 are left',
  ],
  [
    'rejects a node whose devices are bound to a host driver',
    (scene) => scene.facts('n1', 'pci', gpus(2, 'nvidia')),
    { compute: { devices: [device] } },
    'device/10de:1eb8: no node has any 10de:1eb8 for VMs',
  ],
  [
    'accepts a node whose label declares the devices',
    (scene) => scene.node('n1', 'a', { labels: { 'device.keelson.io/nvidia.com.T4': '2' } }),
    { compute: { devices: [{ resource: 'nvidia.com/T4', pciId: '', count: 2 }] } },
    '',
  ],
  [
    'rejects a node with too few hugepages',
    (scene) => {
      const hugePages = [{ pageBytes: GIB, total: 2 }]
      scene.facts('n1', 'memory', { dimms: [], emptySlots: [], hugePages })
    },
    { compute: { hugepageSizeBytes: GIB } },
    'hugepages-1Gi: needs 4 GiB of hugepages-1Gi, 2 GiB are left',
  ],
  [
    'accepts a node if the VM fits in a single NUMA node',
    (scene) => scene.facts('n1', 'numa', numa([32, 32])),
    { compute: { numaPolicy: 'Single', memoryBytes: 20 * GIB } },
    '',
  ],
  [
    'rejects a node if no single NUMA node has enough memory',
    (scene) => scene.facts('n1', 'numa', numa([32, 32])),
    { compute: { numaPolicy: 'Single', memoryBytes: 30 * GIB } },
    'numa: needs 30.4 GiB on one NUMA node, at most 28 GiB is free',
  ],
  [
    'rejects a node if no single NUMA node has enough CPUs',
    (scene) => scene.facts('n1', 'numa', numa([32, 32])),
    { compute: { numaPolicy: 'Single', vcpus: 9, cpuPolicy: 'Dedicated' } },
    'numa: needs 9 CPUs on one NUMA node, at most 8 are free',
  ],
  [
    'accepts a node if the VM can be spread evenly over its NUMA nodes',
    (scene) => scene.facts('n1', 'numa', numa([32, 32])),
    { compute: { numaPolicy: 'Spread', memoryBytes: 50 * GIB, vcpus: 4 } },
    '',
  ],
  [
    'rejects NUMA spreading on a node with a single NUMA node',
    (scene) => scene.facts('n1', 'numa', numa([64])),
    { compute: { numaPolicy: 'Spread' } },
    'numa: node has 1 NUMA node, but spreading needs at least 2',
  ],
  [
    'rejects a node if a volume without DRBD is on another node',
    (scene) => scene.volume('db', 1, ['n2']),
    { volumes: ['db'] },
    'volume-reach: volume "db" is only on n2',
  ],
  [
    'rejects a node without a replica if data locality is required',
    (scene) => {
      scene.node('n3', 'c')
      scene.volume('db', 1, ['n2', 'n3'])
    },
    { volumes: ['db'], volumeLocality: 'Required' },
    "locality: has local replicas of 0 of the VM's 1 volumes",
  ],
]

describe('VM placement', () => {
  it.each(cases)('%s', (_name, prepare, demand, expected) => {
    const scene = twoNodes()
    prepare(scene)
    expect(verdict(scene, vmDemand(demand))).toBe(expected)
  })

  it('reserves the KubeVirt overhead in addition to guest memory', () => {
    const demand = (compute: Demand) => vmDemand(compute).compute
    const base = 8 * MIB + 248 * MIB + 4 * 8 * MIB + 32 * MIB
    expect(overheadBytes(demand({}))).toBe(base)
    expect(overheadBytes(demand({ compute: { headless: true } }))).toBe(base - 32 * MIB)
    expect(overheadBytes(demand({ compute: { cpuPolicy: 'Dedicated' } }))).toBe(base + 100 * MIB)
    expect(overheadBytes(demand({ compute: { devices: [device] } }))).toBe(base + 1024 * MIB)
    expect(overheadBytes(demand({ compute: { tpm: true } }))).toBe(base + 53 * MIB)
    expect(overheadBytes(demand({ compute: { architecture: 'arm64' } }))).toBe(base + 128 * MIB)
    expect(overheadBytes(demand({ compute: { confidentialMode: 'SEV' } }))).toBe(base + 256 * MIB)
  })

  it("prefers a node with a replica of the VM's volume", () => {
    const scene = twoNodes()
    scene.node('n3', 'c')
    scene.volume('db', 1, ['n2', 'n3'])
    const { node } = place(scene, vmDemand({ volumes: ['db'] }))
    expect(['n2', 'n3']).toContain(node)
  })

  it('places a VM and its new volumes together, or places nothing', () => {
    const scene = twoNodes()
    const volumes = [volumeDemand({ replicas: 2 }), volumeDemand()]
    const fits = place(scene, vmDemand({ newVolumes: volumes }))
    expect(fits.volumes.map((places) => places.length)).toEqual([2, 1])
    expect(fits.volumes[1]![0]!.node).toBe(fits.node)
    expect(fits.report.parts!.map(({ placeable, subject: name }) => [name, placeable])).toEqual([
      ['volume/new-0', true],
      ['volume/new-1', true],
    ])

    const large = [...volumes, volumeDemand({ sizeBytes: 200 * GIB })]
    const refused = place(scene, vmDemand({ newVolumes: large }))
    expect(refused).toMatchObject({ node: '', volumes: [], reserved: undefined })
    expect(refused.report.summary).toContain('volume/new-2: 1 × 200 GiB cannot be placed')
  })

  it('puts a VM on the same node as its new single-replica volume, preferring a node that holds its existing volume', () => {
    const scene = twoNodes()
    scene.node('n3', 'c')
    scene.storageClass('remote', { access: 'Remote' })
    scene.volume('db', 1, ['n2', 'n3'], { storageClass: 'remote' })

    const newVolumes = [volumeDemand()]
    const near = place(scene, vmDemand({ volumes: ['db'], newVolumes }))
    expect(['n2', 'n3']).toContain(near.node)
    expect(near.volumes).toEqual([[{ node: near.node, pool: 'p' }]])
    for (const node of ['n2', 'n3']) scene.volume(`full-${node}`, 95, [node])
    const far = place(scene, vmDemand({ volumes: ['db'], newVolumes }))
    expect([far.node, far.volumes]).toEqual(['n1', [[{ node: 'n1', pool: 'p' }]]])
  })

  it('places a VM only if another rack has failover capacity for it, when a rack-loss guarantee is enforced', () => {
    const scene = twoNodes()
    const label = 'topology.kubernetes.io/rack'
    scene.policy({ guarantees: [{ failureDomain: label, losses: 1, mode: 'Enforce' }] })

    const demand = vmDemand({ compute: { memoryBytes: 30 * GIB } })
    const found = place(scene, demand)
    expect([found.node, found.standbyNode].sort()).toEqual(['n1', 'n2'])
    scene.vm('large', 'n2', { memoryBytes: 40 * GIB })

    const { node, report } = place(scene, demand)
    expect(node).toBe('')
    expect(report.nodes.map(({ node: name, rejectedBy }) => [name, rejectedBy])).toEqual([
      ['n1', 'standby'],
      ['n2', 'memory'],
    ])
    expect(report.nodes[0]!.reason).toMatch(
      /^a guarantee requires reserving 30\.4 GiB in another failure domain; at most 20\.\d GiB is available$/,
    )
  })

  it('reserves no failover node for a VM with a single-replica volume, and warns that no guarantee covers the volume', () => {
    const scene = twoNodes()
    scene.policy({ guarantees: [{ failureDomain: '', losses: 1, mode: 'Enforce' }] })
    const newVolumes = [volumeDemand()]
    for (const volumeLocality of ['Required', 'Preferred'] as const) {
      const { node, report, standbyNode } = place(scene, vmDemand({ newVolumes, volumeLocality }))
      expect(standbyNode).toBe('')
      expect(report.summary).toBe(
        `4 vCPUs, 4 GiB on ${node}; volume/new-0 has 1 replica: no guarantee covers it`,
      )
    }
  })

  it('assigns NUMA nodes and pinned CPUs, and never gives the same CPUs to two VMs', () => {
    const scene = createPlacementFixture()
    scene.node('n1', 'a')
    scene.facts('n1', 'numa', numa([32, 32]))

    const compute = { numaPolicy: 'Single', cpuPolicy: 'Dedicated', vcpus: 5 } as const
    const demand = vmDemand({ compute })
    const wanted = ['m1', 'm2', 'm3'].map((name) => ({
      subject: { name, uid: name },
      demand,
      newVolumes: [],
    }))

    const placed = placeVms(scene.state, wanted)
    expect(placed.map(({ reserved }) => reserved?.numaNodes.map((cell) => cell.cpuIds))).toEqual([
      [[0, 1, 2, 3, 4]],
      [[8, 9, 10, 11, 12]],
      undefined,
    ])
  })
})

describe('batch placement of VMs', () => {
  const wanted = (name: string, changes: Demand = {}) => ({
    subject: { name, uid: name },
    demand: vmDemand(changes),
    newVolumes: [],
  })

  it('places the remaining VMs when some VMs in the batch are too large or have malformed rules', () => {
    const placed = placeVms(twoNodes().state, [
      wanted('m1'),
      wanted('huge', { compute: { memoryBytes: 900 * GIB } }),
      wanted('odd', { rules: { nodeSelector: 'a b c' } }),
      wanted('m2'),
    ])

    expect(placed.map(({ node }) => node !== '')).toEqual([true, false, false, true])
    expect(placed[1]!.report.closestMiss).toMatch(/^n\d lacks .* GiB of memory$/)
    expect(placed[2]!.report.summary).toContain('is not a label selector term')
  })

  it('enforces anti-affinity between VMs of the same batch', () => {
    const rule = {
      name: 'web',
      relation: 'Apart',
      failureDomain: '',
      strength: 'Required',
      maximumPerDomain: 1,
    } as const

    const rules = { groups: [rule] }
    const placed = placeVms(
      twoNodes().state,
      ['m1', 'm2', 'm3'].map((name) => wanted(name, { rules })),
    )

    expect(
      placed
        .slice(0, 2)
        .map(({ node }) => node)
        .sort(),
    ).toEqual(['n1', 'n2'])
    expect(placed[2]!.node).toBe('')
  })
})
