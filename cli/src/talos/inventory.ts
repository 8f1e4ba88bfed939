/**
 * Builds a hardware report, in the agent's format, from Talos API responses. Each section has one
 * gap that lists what Talos does not provide. Pure.
 */
import { buildHardwareSection } from '@keelson/shared/hardware'
import type { Gap, HardwareInventory, SectionName } from '@keelson/shared/model'
import type { TalosResponses } from './client.ts'
import { diskFacts } from './disks.ts'
import { nicFacts } from './links.ts'
import { textOf } from './spec.ts'
import { cpuFacts, memoryFacts, osFacts, pciFacts, systemFacts } from './system.ts'
import type { TalosView } from './view.ts'

/** When the query started and finished, in epoch milliseconds. */
export interface TalosPeriod {
  readonly startedAt: number
  readonly collectedAt: number
}

/** Facts that an agent collects but Talos does not report, by section. */
const NOT_TOLD: Readonly<Partial<Record<SectionName, string>>> = {
  system: 'bios board bootMode chassis family hypervisor lockdown tpmVersion',
  cpu: 'baseKhz caches cpus maxKhz smt vulnerabilities',
  numa: 'nodes',
  memory: 'configuredMts ecc errorCorrection formFactor hugePages persistentBytes rank type',
  disks:
    'bay deviceNumber discard holders mountPoint numaNode optimalIoBytes physicalBlockBytes raid ' +
    'removable rpm scsiAddress signature state vendor volatileWriteCache zoning',
  nics: 'activeSlave numaNode ovs partnerMac physicalFunction portName sriov',
  pci:
    'iommu iommuGroup linkGts linkWidth maxLinkGts maxLinkWidth numaNode physicalFunction revision ' +
    'slot sriovEnabledFunctions sriovTotalFunctions subsystemDeviceId subsystemVendorId',
  os: 'commandLine kernelRelease kvmDevice kvmNested machineId service source taints watchdogs',
  bmc: 'present address firmware',
  health: 'disks memoryModules links pciDevices bmc',
}

/** Puts the report together. */
export function talosInventory(answers: TalosResponses, period: TalosPeriod): HardwareInventory {
  const section = <N extends SectionName>(
    name: N,
    factsOf: (view: TalosView) => Parameters<typeof buildHardwareSection<N>>[1]['facts'],
  ) => {
    const gaps: Gap[] = []
    const silent = NOT_TOLD[name]?.replaceAll(' ', ', ')
    if (silent) gaps.push({ path: name, reason: `Talos does not report ${silent}` })

    const facts = factsOf({
      answers,
      list(kind) {
        const found = answers.resources[kind]
        if (typeof found !== 'string') return found

        gaps.push({ path: name, reason: found })
        return []
      },
      gap: (path, reason) => void gaps.push({ path, reason }),
    })

    return buildHardwareSection(name, { facts, gaps, ...period })
  }

  return {
    node: hostnameOf(answers),
    collectedAt: period.collectedAt,
    sections: [
      section('system', systemFacts),
      section('cpu', cpuFacts),
      section('numa', () => undefined),
      section('memory', memoryFacts),
      section('disks', diskFacts),
      section('nics', nicFacts),
      section('pci', pciFacts),
      section('os', osFacts),
      section('bmc', () => undefined),
      section('health', () => undefined),
    ],
  }
}

function hostnameOf({ resources }: TalosResponses): string {
  const [first] = typeof resources.hostname === 'string' ? [] : resources.hostname
  return (first && textOf(first.spec, 'hostname')) ?? 'unknown'
}
