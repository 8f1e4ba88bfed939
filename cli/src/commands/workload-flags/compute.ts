/** Flags for a VM's compute resources, guest OS and data locality. */
import {
  ComputeDemand,
  CpuPolicy,
  type DeviceDemand,
  GuestOs,
  NumaPolicy,
  VolumeLocality,
} from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { choice, memoryBytes, repeated, texts, toggle, wholeNumber } from '../../verb/index.ts'

const PAGE_SIZES = { '2MiB': 2n ** 21n, '1GiB': 2n ** 30n } as const
const NUMA = { single: NumaPolicy.NUMA_POLICY_SINGLE, spread: NumaPolicy.NUMA_POLICY_SPREAD }
const LOCALITIES = {
  required: VolumeLocality.VOLUME_LOCALITY_REQUIRED,
  preferred: VolumeLocality.VOLUME_LOCALITY_PREFERRED,
  ignored: VolumeLocality.VOLUME_LOCALITY_IGNORED,
}

/** What the guest gets. */
export const computeFlags = {
  cpu: wholeNumber('count', 'number of vCPUs', [1, 1024]),
  memory: memoryBytes('guest memory, such as 16GiB'),
  dedicated: toggle('pin each vCPU to a dedicated logical CPU (CPU pinning)'),
  hugepages: choice(
    ['2MiB', '1GiB'],
    'back guest memory with huge pages of this size (default: normal pages)',
  ),
  numa: choice(
    ['single', 'spread'],
    'keep the VM on one NUMA node, or spread it evenly over several (default: any)',
  ),
  cpuFeature: texts('name', 'CPU features the node must have; may be repeated'),
  device: repeated(
    'resource[=count]',
    'device for PCI passthrough: a resource name or a PCI ID such as 10de:1eb8; may be repeated',
    parseDevice,
  ),
} as const

/** The values of `--guest-os` in the API. */
export const GUEST_SYSTEMS = {
  generic: GuestOs.GUEST_OS_GENERIC,
  windows: GuestOs.GUEST_OS_WINDOWS,
} as const

/** The system that the virtual hardware is tuned for. */
export const guestOs = choice(
  ['generic', 'windows'],
  'guest operating system; windows adds Hyper-V enlightenments and a local-time clock',
)

/** Where its data is. */
export const locality = choice(
  ['required', 'preferred', 'ignored'],
  'whether the VM must run on a node with replicas of its disks (default: preferred)',
)

/** What `computeFlags` give. */
export interface ComputeValues {
  readonly cpu: number | undefined
  readonly memory: bigint | undefined
  readonly dedicated: boolean
  readonly hugepages: keyof typeof PAGE_SIZES | undefined
  readonly numa: keyof typeof NUMA | undefined
  readonly cpuFeature: readonly string[]
  readonly device: readonly DeviceDemand[]
}

/** What is given, over `base`. Raises INVALID_ARGUMENT without CPUs or memory. */
export function computeOf(
  flags: ComputeValues,
  base?: ComputeDemand,
  isSizeOptional = false,
): ComputeDemand {
  const vcpus = flags.cpu ?? base?.vcpus ?? 0
  const memoryBytes = flags.memory ?? base?.memoryBytes ?? 0n
  if (!isSizeOptional && (!vcpus || !memoryBytes)) {
    throw usageError('specify --cpu and --memory, or --file')
  }

  const compute = base ?? ComputeDemand.fromPartial({})
  return {
    ...compute,
    vcpus,
    memoryBytes,
    cpuPolicy: flags.dedicated ? CpuPolicy.CPU_POLICY_DEDICATED : compute.cpuPolicy,
    hugepageSizeBytes: flags.hugepages ? PAGE_SIZES[flags.hugepages] : compute.hugepageSizeBytes,
    numaPolicy: flags.numa ? NUMA[flags.numa] : compute.numaPolicy,
    cpuFeatures: [...compute.cpuFeatures, ...flags.cpuFeature],
    devices: [...compute.devices, ...flags.device],
  }
}

/** The locality of a word; unset without one. */
export function localityOf(word: keyof typeof LOCALITIES | undefined): VolumeLocality {
  return word ? LOCALITIES[word] : VolumeLocality.VOLUME_LOCALITY_UNSPECIFIED
}

function parseDevice(value: string): DeviceDemand {
  const [, sort = '', number = '1'] = /^([^=]+)(?:=(\d{1,3}))?$/.exec(value) ?? []
  if (sort === '' || Number(number) === 0) throw usageError(`"${value}" is not resource=count`)

  const isPci = /^[0-9a-f]{4}:[0-9a-f]{4}$/.test(sort)
  return { resource: isPci ? '' : sort, pciId: isPci ? sort : '', count: Number(number) }
}
