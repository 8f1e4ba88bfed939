import { describe, expect, it } from 'vitest'
import { isFlavor, parseFlavor, parseVmDemand, parseVolumeDemand } from './flavor.ts'

const GIB = 2n ** 30n

describe('telling a flavor (a VM or volume size) from a resource name', () => {
  it.each([
    ['100GiB', true],
    ['1.5TiB', true],
    ['4cpu', true],
    ['4cpu,16GiB', true],
    ['100GiB,r3', true],
    ['data', false],
    ['web-4', false],
    ['4', false],
    ['100', false],
  ])('the argument "%s" is recognized as a flavor: %j', (word, expected) => {
    expect(isFlavor(word)).toBe(expected)
  })
})

describe('parsing a flavor (a VM or volume size such as "4cpu,16GiB")', () => {
  it('reads the size, replica count, storage class, pool and tenant of a volume', () => {
    expect(parseVolumeDemand('100GiB,r3,class=fast,pool=nvme,tenant=blue')).toMatchObject({
      sizeBytes: 100n * GIB,
      replicas: 3,
      storageClass: 'fast',
      pool: 'nvme',
      tenant: 'blue',
    })
    expect(parseVolumeDemand('1.5TiB')).toMatchObject({ sizeBytes: 1536n * GIB, replicas: 0 })
  })

  it("takes a VM's first size as memory, and further sizes as volumes that share the storage options", () => {
    const demand = parseVmDemand('4cpu,16GiB,100GiB,20GiB,r2,class=fast')
    expect(demand.compute).toMatchObject({ vcpus: 4, memoryBytes: 16n * GIB, cpuPolicy: 1 })
    expect(demand.volumeLocality).toBe(1)
    expect(demand.newVolumes).toMatchObject([
      { sizeBytes: 100n * GIB, replicas: 2, storageClass: 'fast' },
      { sizeBytes: 20n * GIB, replicas: 2, storageClass: 'fast' },
    ])
  })

  it("reads a VM's CPU pinning, huge pages, devices, existing volumes and networks", () => {
    const text =
      '8vcpu,32GiB,dedicated,local,hugepages=1GiB,device=10DE:1EB8,device=nvidia.com/T4,' +
      'volume=data,network=lan,network=wan:2Gbit/s'

    expect(parseVmDemand(text)).toMatchObject({
      compute: {
        vcpus: 8,
        cpuPolicy: 2,
        hugepageSizeBytes: GIB,
        devices: [
          { pciId: '10de:1eb8', resource: '', count: 1 },
          { pciId: '', resource: 'nvidia.com/T4', count: 1 },
        ],
      },
      volumes: ['data'],
      networks: ['lan', 'wan'],
      networkReservations: [{ network: 'wan', bitsPerSecond: 2_000_000_000n }],
      volumeLocality: 2,
      newVolumes: [],
    })
  })

  it('returns a VM flavor if the text has a CPU count, otherwise a volume flavor, and uses the text as the name', () => {
    expect(parseFlavor('4cpu,16GiB')).toMatchObject({
      name: '4cpu,16GiB',
      demand: { $case: 'virtualMachine' },
    })
    expect(parseFlavor('16GiB')).toMatchObject({ name: '16GiB', demand: { $case: 'volume' } })
  })

  it.each<[text: string, message: string]>([
    ['100GiB,fast', 'unknown option "fast" in flavor "100GiB,fast"'],
    ['100GiB,speed=9', '"speed=9" in flavor'],
    ['r3,class=fast', 'volume flavor "r3,class=fast" needs exactly one size'],
    ['1GiB,2GiB', 'volume flavor "1GiB,2GiB" needs exactly one size'],
    ['4cpu', '"4cpu" needs CPUs and memory'],
    ['', 'unknown option "" in flavor ""'],
  ])('refuses "%s" with the message: %s', (text, message) => {
    expect(() => parseFlavor(text)).toThrow(message)
  })
})

describe('limits on the CPU count', () => {
  it.each(['0cpu,1GiB', '1025cpu,1GiB', '4294967296cpu,1GiB'])(
    'the flavor %s is refused, because its CPU count is outside 1 to 1024',
    (text) => {
      expect(() => parseFlavor(text)).toThrow(': expected 1 to 1024')
    },
  )
  it('a VM flavor with 1 CPU or with 1024 CPUs is accepted', () => {
    for (const text of ['1cpu,1GiB', '1024cpu,1GiB']) {
      expect(parseFlavor(text).demand?.$case).toBe('virtualMachine')
    }
  })
})
