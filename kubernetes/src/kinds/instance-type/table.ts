/**
 * The built-in table of VM instance types, which needs no KubeVirt objects. It has the series and
 * sizes of KubeVirt's common-instancetypes, which Cozystack also uses.
 */
import type { InstanceTypeSpec } from './demand.ts'

/** "size:CPUs/memory", for series with the same sizes. */
const USUAL = [
  'nano:1/512Mi',
  'micro:1/1Gi',
  'small:1/2Gi',
  'medium:1/4Gi',
  'large:2/8Gi',
  'xlarge:4/16Gi',
  '2xlarge:8/32Gi',
  '4xlarge:16/64Gi',
  '8xlarge:32/128Gi',
]

const WITH_MORE_CPU = [...USUAL, '2xmedium:2/4Gi']
const COMPUTE = [
  'medium:1/2Gi',
  'large:2/4Gi',
  'xlarge:4/8Gi',
  '2xlarge:8/16Gi',
  '4xlarge:16/32Gi',
  '8xlarge:32/64Gi',
]

const MEMORY = [
  'large:2/16Gi',
  'xlarge:4/32Gi',
  '2xlarge:8/64Gi',
  '4xlarge:16/128Gi',
  '8xlarge:32/256Gi',
]

const NETWORK = [
  'medium:4/4Gi',
  'large:4/8Gi',
  'xlarge:8/16Gi',
  '2xlarge:16/32Gi',
  '4xlarge:32/64Gi',
  '8xlarge:64/128Gi',
]

interface Series {
  readonly sizes: readonly string[]
  /** Whether each vCPU is pinned to a dedicated host CPU, with one more for the emulator. */
  readonly dedicated?: true
  /** Whether the guest sees the NUMA nodes that it lies on. */
  readonly numa?: true
  /** Size of the pages behind its memory. */
  readonly pages?: '1Gi' | '2Mi'
  /** Whether each size exists with pages of 1 GiB as well, as "<size>1gi". */
  readonly alsoLargePages?: true
}

const SERIES: Readonly<Record<string, Series>> = {
  u1: { sizes: WITH_MORE_CPU },
  o1: { sizes: USUAL },
  d1: { sizes: WITH_MORE_CPU, dedicated: true },
  cx1: { sizes: COMPUTE, dedicated: true, numa: true, pages: '2Mi', alsoLargePages: true },
  m1: { sizes: MEMORY, pages: '2Mi', alsoLargePages: true },
  n1: { sizes: NETWORK, dedicated: true, pages: '1Gi' },
  rt1: { sizes: USUAL.slice(1), dedicated: true, numa: true, pages: '1Gi' },
}

/** All types by name, such as "u1.medium". */
export const KNOWN_TYPES: ReadonlyMap<string, InstanceTypeSpec> = new Map(
  Object.entries(SERIES).flatMap(([name, series]) =>
    series.sizes.flatMap((text) => {
      const [, size, cpus, memory] = /^(\w+):(\d+)\/(\w+)$/.exec(text)!
      const specWith = (pages: Series['pages']): InstanceTypeSpec => ({
        cpu: {
          guest: Number(cpus),
          ...(series.dedicated && { dedicatedCPUPlacement: true, isolateEmulatorThread: true }),
          ...(series.numa && { numa: { guestMappingPassthrough: {} } }),
        },
        memory: { guest: memory!, ...(pages && { hugepages: { pageSize: pages } }) },
      })

      const usual = [`${name}.${size}`, specWith(series.pages)] as const
      return series.alsoLargePages ? [usual, [`${usual[0]}1gi`, specWith('1Gi')] as const] : [usual]
    }),
  ),
)
