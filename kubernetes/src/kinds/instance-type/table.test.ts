import { CpuPolicy, NumaPolicy } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { instanceTypeToDemand } from './demand.ts'
import { KNOWN_TYPES } from './table.ts'

const GIB = 2n ** 30n
const SHARED = { cpuPolicy: CpuPolicy.CPU_POLICY_SHARED, isolateEmulatorThread: false }
const OWN = { cpuPolicy: CpuPolicy.CPU_POLICY_DEDICATED, isolateEmulatorThread: true }
const { NUMA_POLICY_ANY, NUMA_POLICY_SINGLE } = NumaPolicy

it.each([
  ['u1.nano', 1, GIB / 2n, 0n, SHARED, NUMA_POLICY_ANY],
  ['u1.medium', 1, 4n * GIB, 0n, SHARED, NUMA_POLICY_ANY],
  ['d1.2xmedium', 2, 4n * GIB, 0n, OWN, NUMA_POLICY_ANY],
  ['cx1.large', 2, 4n * GIB, 2n ** 21n, OWN, NUMA_POLICY_SINGLE],
  ['cx1.large1gi', 2, 4n * GIB, GIB, OWN, NUMA_POLICY_SINGLE],
  ['m1.8xlarge', 32, 256n * GIB, 2n ** 21n, SHARED, NUMA_POLICY_ANY],
  ['n1.medium', 4, 4n * GIB, GIB, OWN, NUMA_POLICY_ANY],
  ['rt1.micro', 1, GIB, GIB, OWN, NUMA_POLICY_SINGLE],
])(
  'derives the CPU, memory and NUMA requirements of the instance type %s',
  (name, vcpus, memoryBytes, hugepageSizeBytes, cpus, numaPolicy) => {
    const demand = instanceTypeToDemand(KNOWN_TYPES.get(name)!)
    expect(demand).toMatchObject({ vcpus, memoryBytes, hugepageSizeBytes, numaPolicy, ...cpus })
  },
)

it('defines only the sizes that each instance type series offers', () => {
  expect(KNOWN_TYPES.size).toBe(65)

  for (const name of ['rt1.nano', 'o1.2xmedium', 'u1.medium1gi', 'cx1.nano']) {
    expect(KNOWN_TYPES.has(name), name).toBe(false)
  }
})

it('rounds memory up to whole MiB or whole huge pages', () => {
  const bytesOf = (guest: string, pageSize?: string) =>
    instanceTypeToDemand({
      cpu: { guest: 1 },
      memory: { guest, ...(pageSize && { hugepages: { pageSize } }) },
    }).memoryBytes

  expect([bytesOf('1500M'), bytesOf('1500M', '1Gi')]).toEqual([1_431n * 2n ** 20n, 2n * GIB])
})

it('counts the GPUs of an instance type by device name', () => {
  const gpus = ['a', 'b', 'a'].map((deviceName) => ({ deviceName }))
  const { devices } = instanceTypeToDemand({ cpu: { guest: 1 }, memory: { guest: '1Gi' }, gpus })
  expect(devices).toEqual([
    { resource: 'a', pciId: '', count: 2 },
    { resource: 'b', pciId: '', count: 1 },
  ])
})
