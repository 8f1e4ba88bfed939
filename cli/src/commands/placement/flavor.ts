/**
 * Parses flavors, which describe hypothetical workloads: "100GiB,r3,class=fast" is a volume, and
 * "4cpu,16GiB,100GiB,r2" a VM. A flavor with CPUs is a VM; its first size is memory, and each
 * further size a volume.
 */
import {
  ComputeDemand,
  CpuPolicy,
  type Flavor,
  type NetworkReservation,
  VirtualMachineDemand,
  VolumeDemand,
  VolumeLocality,
} from '@keelson/shared/api'
import { parseBitRate } from '@keelson/shared/bit-rate'
import { parseMemory, parseSizeInput } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'

/** What a flavor can say, for help texts. */
export const FLAVOR_HELP =
  'A volume flavor starts with its size, such as 100GiB,r3,class=fast. A VM flavor has CPUs, ' +
  'memory and the sizes of new volumes, such as 4cpu,16GiB,100GiB,r2. Options: rN (replicas), ' +
  'class=NAME, pool=NAME, tenant=NAME. VMs also take dedicated (CPU pinning), local (require ' +
  'local replicas), hugepages=2MiB or 1GiB, device=VENDOR:PRODUCT or a resource name, ' +
  'volume=NAME (an existing volume), and network=NAME or network=NAME:2Gbit/s (reserve ' +
  'bandwidth).'

const SIZE = /^\d+(\.\d+)?\s*([kKMGTP](i?B?)?|B)?$/
const CPUS = /^(\d+)\s*v?cpus?$/i
/** The maximum for a VM; larger numbers would not fit in the request. */
const MOST_CPUS = 1024
const REPLICAS = /^r(\d)$/

/** Whether a word is a flavor rather than a name. */
export function isFlavor(text: string): boolean {
  return text.includes(',') || CPUS.test(text) || /^\d+(\.\d+)?[kKMGTP]/.test(text)
}

/** The words of a flavor, sorted by what they mean. */
interface Words {
  readonly cpus: number
  readonly sizes: readonly string[]
  readonly replicas: number
  readonly switches: ReadonlySet<string>
  readonly values: ReadonlyMap<string, readonly string[]>
}

const SWITCHES = ['dedicated', 'local']
const KEYS = ['class', 'pool', 'tenant', 'hugepages', 'device', 'volume', 'network']

function wordsOf(text: string): Words {
  let cpus = 0
  let replicas = 0
  const sizes: string[] = []
  const switches = new Set<string>()
  const values = new Map<string, string[]>()
  for (const word of text.split(',').map((part) => part.trim())) {
    const at = word.indexOf('=')
    const key = word.slice(0, at)
    if (at > 0 && KEYS.includes(key)) {
      values.set(key, [...(values.get(key) ?? []), word.slice(at + 1)])
    } else if (CPUS.test(word)) {
      cpus = cpusOf(word)
    } else if (REPLICAS.test(word)) {
      replicas = Number(REPLICAS.exec(word)![1])
    } else if (SIZE.test(word)) {
      sizes.push(word)
    } else if (SWITCHES.includes(word)) {
      switches.add(word)
    } else {
      throw usageError(`unknown option "${word}" in flavor "${text}"`, FLAVOR_HELP)
    }
  }

  return { cpus, sizes, replicas, switches, values }
}

function cpusOf(word: string): number {
  const cpus = Number(CPUS.exec(word)![1])
  if (cpus >= 1 && cpus <= MOST_CPUS) return cpus
  throw usageError(`invalid CPU count "${word}": expected 1 to ${MOST_CPUS}`)
}

/** The demand of a volume such as "100GiB,r3,class=fast"; a usage error if it is none. */
export function parseVolumeDemand(text: string): VolumeDemand {
  const words = wordsOf(text)
  if (words.cpus > 0) {
    throw usageError(`"${text}" has CPUs, so it is a VM flavor, not a volume flavor`)
  }

  if (words.sizes.length !== 1) throw usageError(`volume flavor "${text}" needs exactly one size`)
  return newVolume(words, parseSizeInput(words.sizes[0]!, 'volume'))
}

/** Parses VM requirements such as "4cpu,16GiB,100GiB,r2"; throws a usage error if invalid. */
export function parseVmDemand(text: string): VirtualMachineDemand {
  const words = wordsOf(text)
  const { cpus, sizes, switches, values } = words
  const [memory, ...volumes] = sizes
  if (cpus === 0 || memory === undefined) {
    throw usageError(`"${text}" needs CPUs and memory, such as 4cpu,16GiB`)
  }

  const networks = (values.get('network') ?? []).map(networkOf)
  return VirtualMachineDemand.fromPartial({
    compute: ComputeDemand.fromPartial({
      vcpus: cpus,
      cpuPolicy: switches.has('dedicated')
        ? CpuPolicy.CPU_POLICY_DEDICATED
        : CpuPolicy.CPU_POLICY_SHARED,
      memoryBytes: BigInt(parseMemory(memory)),
      hugepageSizeBytes: BigInt(parseMemory(lastOf(values, 'hugepages') || '0')),
      devices: (values.get('device') ?? []).map(deviceOf),
    }),
    networks: networks.map(({ network }) => network),
    networkReservations: networks.filter(({ bitsPerSecond }) => bitsPerSecond > 0n),
    volumes: [...(values.get('volume') ?? [])],
    newVolumes: volumes.map((size) => newVolume(words, parseSizeInput(size, 'capacity'))),
    volumeLocality: switches.has('local')
      ? VolumeLocality.VOLUME_LOCALITY_REQUIRED
      : VolumeLocality.VOLUME_LOCALITY_PREFERRED,
    tenant: lastOf(values, 'tenant'),
  })
}

/** "lan", or "lan:2Gbit/s". */
function networkOf(text: string): NetworkReservation {
  const [network = '', ...rate] = text.split(':')
  const bitsPerSecond = rate.length > 0 ? BigInt(parseBitRate(rate.join(':'))) : 0n
  return { network, bitsPerSecond }
}

/** Either of them, with its text as its name. */
export function parseFlavor(text: string): Flavor {
  return wordsOf(text).cpus > 0
    ? { name: text, demand: { $case: 'virtualMachine', value: parseVmDemand(text) } }
    : { name: text, demand: { $case: 'volume', value: parseVolumeDemand(text) } }
}

function newVolume({ replicas, values }: Words, sizeBytes: number): VolumeDemand {
  return VolumeDemand.fromPartial({
    sizeBytes: BigInt(sizeBytes),
    storageClass: lastOf(values, 'class'),
    pool: lastOf(values, 'pool'),
    replicas,
    tenant: lastOf(values, 'tenant'),
  })
}

function lastOf(values: Words['values'], key: string): string {
  return values.get(key)?.at(-1) ?? ''
}

/** "10de:1eb8" is a PCI id, anything else the name of a resource. */
function deviceOf(text: string) {
  const isPciId = /^[0-9a-f]{4}:[0-9a-f]{4}$/i.test(text)
  return { resource: isPciId ? '' : text, pciId: isPciId ? text.toLowerCase() : '', count: 1 }
}
