import { HardwareInventory } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { parseChanges } from '../../noun/index.ts'
import {
  createFakeCluster,
  type FakeCluster,
  NOW_MS,
  sampleHardware,
  sampleNode,
  samplePool,
} from '../../testing/index.ts'

let cluster: FakeCluster
let asked: object[]
const clock = { now: () => NOW_MS, after: () => ({ cancel: () => undefined }) }

beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())
beforeEach(() => {
  asked = []
  cluster.services = {
    nodes: {
      getNode: async () => ({ node: sampleNode() }),
      listNodes: async () => ({
        nodes: [sampleNode(), sampleNode('n2')],
        nextPageToken: '',
        resourceVersion: 1n,
      }),
      async getNodeHardware(request) {
        asked.push(request)
        return { hardware: sampleHardware(), readings: undefined }
      },
      async updateNode(request) {
        asked.push({ ...request })
        return { node: sampleNode() }
      },
    },
    pools: {
      listStoragePools: async () => ({
        storagePools: [samplePool()],
        nextPageToken: '',
        resourceVersion: 1n,
      }),
    },
  }
})

describe('node list', () => {
  it('shows each node\'s phase and when the node was last seen, and prints "-" for unknown values', async () => {
    const { stdout } = await cluster.run('node list', { clock })
    expect(stdout).toBe(
      [
        'NAME  PHASE   SCHEDULABLE  RACK  CPUS  MEMORY  STORAGE  SEEN  AGE',
        'n1    Online  yes          a       64  256GiB        -  4s    60m',
        'n2    Online  yes          a       64  256GiB        -  4s    60m',
        '',
      ].join('\n'),
    )
  })
})

describe('node show', () => {
  it('prints fields, resources, pools and a hardware summary', async () => {
    const { stdout } = await cluster.run('node show n1', { clock })
    expect(stdout).toContain('Phase:          Online\n')
    expect(stdout).toContain('Capabilities:   file, kvm\n')
    expect(stdout).toMatch(/\nPools:\n {2}NAME .*\n {2}local +n1 +FILE_THIN/)
    expect(stdout).toContain('\nHardware:\n  256GiB, 2 disks\n')
  })

  it('succeeds and prints "no report yet" for a node without a hardware report', async () => {
    cluster.services.nodes = {
      ...cluster.services.nodes,
      async getNodeHardware() {
        throw new KeelsonError('NOT_FOUND', 'no report')
      },
    }

    const { code, stdout } = await cluster.run('node show n1')
    expect([code, stdout]).toEqual([0, expect.stringContaining('no report yet')])
  })

  it('with -o json prints only the node resource, and makes no further API calls', async () => {
    const { stdout } = await cluster.run('node show n1 -o json')
    expect(Object.keys(JSON.parse(stdout))).toEqual(['node'])
    expect(asked).toEqual([])
  })
})

describe('node hardware show', () => {
  it('prints the sections in order, says why data is missing, and never shows a missing value as zero', async () => {
    const { stdout } = await cluster.run('node hardware show n1', { clock })
    // The table of disks is wide: its first eight words are enough here.
    const lines = stdout.split('\n').map((line) => {
      const words = line.trim().split(/ +/)
      return words.length === 13 ? `  ${words.slice(0, 8).join(' ')} …` : line
    })

    expect(lines.join('\n')).toBe(
      [
        'System (read 12s ago, unavailable)',
        '  no data',
        '  not readable: system: /sys/class/dmi does not exist',
        '',
        'Memory (read 12s ago, partial)',
        '  Usable:  256GiB',
        '  not readable: dimms: /dev/mem cannot be opened',
        '',
        'Disks (read 12s ago)',
        '  DISK SIZE USAGE SIGNATURE HELD-BY MOUNT TRANSPORT MEDIUM …',
        '  sda 894.1GiB OS - - - - flash …',
        '  sdb - not-known - - - - - …',
        '',
        '',
      ].join('\n'),
    )
  })

  it('requests only the selected sections', async () => {
    await cluster.run('node hardware show n1 --section disks,cpu --section os')
    expect(asked).toMatchObject([{ node: 'n1', sections: ['disks', 'cpu', 'os'] }])
    const { code, stderr } = await cluster.run('node hardware show n1 --section disk')
    expect([code, stderr]).toEqual([2, expect.stringContaining('"disk" is not one of system, cpu')])
  })
})

describe('hardware comparison', () => {
  const kernels: Readonly<Record<string, string>> = { n1: '6.1.0', n2: '6.1.0', n3: '6.1.7' }
  const read = (name: string) => ({ name, status: 1 as const, collectedAt: new Date(NOW_MS) })
  const system = { vendor: 'QEMU', product: 'Standard PC' }
  beforeEach(() => {
    const nodes = Object.keys(kernels).map((name) => sampleNode(name))
    const { nodes: services } = cluster.services
    cluster.services.nodes = {
      ...services,
      listNodes: async () => ({ nodes, nextPageToken: '', resourceVersion: 1n }),
      getNodeHardware: async ({ node }) => ({
        hardware: HardwareInventory.fromPartial({
          collectedAt: new Date(NOW_MS),
          sections: [
            { meta: read('system'), facts: { $case: 'system', value: system } },
            { meta: read('os'), facts: { $case: 'os', value: { kernelRelease: kernels[node]! } } },
          ],
        }),
        readings: undefined,
      }),
    }
  })

  it('"node hardware show --diff" lists the parts in which two nodes differ', async () => {
    const { stdout } = await cluster.run('node hardware show n1 --diff n3')
    expect(stdout).toBe('PART    N1     N3\nkernel  6.1.0  6.1.7\n')

    const alike = await cluster.run('node hardware show n1 --diff n2')
    expect(alike.stdout).toBe('n1 and n2 have the same hardware\n')

    const { differences } = JSON.parse(
      (await cluster.run('node hardware show n1 --diff n3 -o json')).stdout,
    )

    expect(differences).toEqual([{ part: 'kernel', n1: '6.1.0', n3: '6.1.7' }])
  })

  it('"node outlier list" finds the node whose kernel differs from that of the other nodes', async () => {
    const { stderr, stdout } = await cluster.run('node outlier list')
    expect(stderr).toBe('')
    expect(stdout.split('\n').map((line) => line.split(/ {2,}/))).toEqual([
      ['NODE', 'PART', 'HAS', 'USUAL', 'NODES'],
      ['n3', 'kernel', '6.1.7', '6.1.0', '2 of 3'],
      [''],
    ])
  })
})

describe('node label, taint, cordon, uncordon', () => {
  const none = {
    setLabels: {},
    removeLabels: [],
    setTaints: [],
    removeTaints: [],
    profile: undefined,
    schedulable: undefined,
    dryRun: false,
  }

  it.each([
    [
      'node label n1 rack=a tier= spare-',
      { setLabels: { rack: 'a', tier: '' }, removeLabels: ['spare'] },
    ],
    ['node label n1 a=b --dry-run', { setLabels: { a: 'b' }, dryRun: true }],
    [
      'node taint n1 gpu=yes:NoSchedule spare:NoExecute old-',
      {
        setTaints: [
          { key: 'gpu', value: 'yes', effect: 'NoSchedule' },
          { key: 'spare', value: '', effect: 'NoExecute' },
        ],
        removeTaints: ['old'],
      },
    ],
    ['node cordon n1', { schedulable: false }],
    ['node uncordon n1', { schedulable: true }],
  ])('"%s" sends the matching node update', async (line, expected) => {
    expect((await cluster.run(line)).code).toBe(0)
    expect(asked).toEqual([{ name: 'n1', ...none, ...expected }])
  })

  it.each([
    [['rack'], 'not a label'],
    [['=a'], 'not a label'],
    [['a=b', 'a-'], 'both set and removed'],
    [['-'], 'not valid'],
  ])('the invalid label changes %j are refused', (changes, message) => {
    expect(() => parseChanges(changes)).toThrow(message)
  })

  it.each([
    ['gpu=yes:Never', 'is not a taint such as key=value:NoSchedule'],
    ['gpu', 'is not a taint'],
    ['gpu_:NoSchedule', 'label key "gpu_" is not valid'],
  ])('the invalid taint %s is refused with a usage error', async (change, message) => {
    const { code, stderr } = await cluster.run(`node taint n1 ${change}`)
    expect([code, stderr]).toEqual([2, expect.stringContaining(message)])
  })

  it('rejects the label argument "a=b-" as an invalid value, although a trailing "-" normally removes a label', () => {
    expect(() => parseChanges(['a=b-'])).toThrow('value "b-" of label a')
  })
})
