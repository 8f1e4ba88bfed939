/**
 * The types of a node's hardware report. An absent key means unknown; if the value should have been
 * readable, its section has a gap with the reason. Facts are hashed and stored, unlike metrics.
 * Fields and units are documented in proto/keelson/v1/hardware.proto.
 */
import type {
  BmcFacts,
  CpuFacts,
  DiskFacts,
  HealthFacts,
  MemoryFacts,
  NicFacts,
  NumaFacts,
  OsFacts,
  PciFacts,
  SectionMeta,
  SystemFacts,
} from '../../gen/model/index.ts'
import type { SectionName } from '../words.ts'

export * from './health.ts'
export * from './metrics.ts'

/** Facts by name of their section. */
export interface FactsBySection {
  readonly system: SystemFacts
  readonly cpu: CpuFacts
  readonly numa: NumaFacts
  readonly memory: MemoryFacts
  readonly disks: DiskFacts
  readonly nics: NicFacts
  readonly pci: PciFacts
  readonly os: OsFacts
  readonly bmc: BmcFacts
  readonly health: HealthFacts
}

/** Every section, in the order of a report. */
export const SECTION_NAMES = [
  'system',
  'cpu',
  'numa',
  'memory',
  'disks',
  'nics',
  'pci',
  'os',
  'bmc',
  'health',
] as const satisfies readonly SectionName[]

/** One section; `facts` is absent when it is UNAVAILABLE. */
export type HardwareSection = {
  readonly [N in SectionName]: {
    readonly name: N
    readonly meta: SectionMeta
    readonly facts?: FactsBySection[N]
  }
}[SectionName]

/** One node's hardware report. */
export interface HardwareInventory {
  readonly node: string
  readonly collectedAt: number
  readonly sections: readonly HardwareSection[]
}

/** The facts of one section, or undefined if the report lacks them. */
export function sectionFacts<N extends SectionName>(
  inventory: HardwareInventory,
  name: N,
): FactsBySection[N] | undefined {
  const section = inventory.sections.find((candidate) => candidate.name === name)
  return section?.facts as FactsBySection[N] | undefined
}
