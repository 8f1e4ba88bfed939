/**
 * Builds the inventory section "health": a verdict for each component, from the other sections and
 * tool output.
 */
import {
  assessBmc,
  assessDisk,
  assessMemoryModule,
  assessPciDevice,
} from '@keelson/shared/hardware'
import type {
  DiskFacts,
  HealthFacts,
  MemoryFacts,
  MemoryModuleReading,
  NicFacts,
  PartHealth,
  PciFacts,
} from '@keelson/shared/model'
import type { CounterHistory } from '../counter-history.ts'
import { portLimits } from '../pci.ts'
import { type CollectContext, compact, type SysReader } from '../sysfs/index.ts'
import type { BmcQueryResult } from './bmc.ts'
import { omitErrorFreeControllers, readMemoryErrors } from './edac.ts'
import { assessLinkHealth } from './links.ts'
import { type SmartPoller, whyNoSmartData } from './smart-poller.ts'

/** The node's components; a section that was not read is absent. */
export interface KnownComponents {
  readonly disks?: DiskFacts | undefined
  readonly nics?: NicFacts | undefined
  readonly pci?: PciFacts | undefined
  readonly memory?: MemoryFacts | undefined
}

/** What the verdicts follow from, besides the parts. */
export interface HealthSources {
  readonly history: CounterHistory
  /** Absent where no tool may be asked. */
  readonly disks?: SmartPoller | undefined
  readonly bmc?: BmcQueryResult | undefined
  /** Whether the management controller is still to answer for the first time. */
  readonly awaitsBmc: boolean
}

const DAY_MS = 24 * 3_600_000

/** Assesses all components. */
export function assessNodeHealth(
  { gap, reader }: CollectContext,
  known: KnownComponents,
  sources: HealthSources,
): HealthFacts | undefined {
  if (known.disks === undefined && known.nics === undefined && known.pci === undefined) {
    gap('', 'no part of this node could be read')
    return undefined
  }

  const memory = readMemoryErrors(reader)
  for (const { correctableErrors, id } of memory) {
    sources.history.note(`memory ${id}`, correctableErrors)
  }

  if (memory.length === 0 && known.memory?.errorCorrection?.includes('ECC')) {
    gap('memoryModules', 'the kernel counts no memory errors here: it has no EDAC driver for it')
  }

  // Without the gap a restart of the agent would look as if the controller's verdict had gone.
  if (sources.awaitsBmc) gap('bmc', 'the management controller has not answered yet')
  return compact({
    disks: judgeDisks(known.disks, sources),
    memoryModules: omitErrorFreeControllers(memory).map((module) =>
      judgeModule(module, sources.history),
    ),
    links: assessLinkHealth(reader, known.nics?.links ?? [], sources.history),
    pciDevices: judgePci(reader, known.pci),
    bmc: sources.bmc && assessBmc('bmc', sources.bmc),
  })
}

function judgeDisks(facts: DiskFacts | undefined, { disks }: HealthSources): PartHealth[] {
  const notAsked = { grown: { mediaErrors: 0, reallocatedSectors: 0, crcErrors: 0 }, wasHot: false }
  const shown = (facts?.disks ?? []).map((disk) => {
    const states = disk.paths.flatMap(({ state }) => state ?? [])
    const silence = disks?.tells(disk.uid)
      ? undefined
      : (whyNoSmartData(disk) ?? (disks ? undefined : 'requires smartctl, which was not run'))

    const evidence = silence === undefined ? disks?.evidence(disk.uid, states) : undefined
    return assessDisk(disk.uid, evidence ?? compact({ states, silence, ...notAsked }))
  })

  const behind = (disks?.controllerDisks() ?? []).flatMap(({ uid }) => {
    const evidence = disks?.evidence(uid, [])
    return evidence ? [assessDisk(uid, evidence)] : []
  })

  return [...shown, ...behind]
}

function judgeModule(module: MemoryModuleReading, history: CounterHistory): PartHealth {
  const correctedWithinDay = history.grownWithin(`memory ${module.id}`, DAY_MS)
  return assessMemoryModule(module.id, { ...module, correctedWithinDay })
}

const BRIDGE_CLASS = /^0x06/

function judgePci(reader: SysReader, facts: PciFacts | undefined): PartHealth[] {
  const connected = (facts?.devices ?? []).filter(
    (device) => device.maxLinkWidth !== undefined && !BRIDGE_CLASS.test(device.class ?? ''),
  )

  return connected.map((device) =>
    assessPciDevice(device.address, { device, port: portLimits(reader, device.address) }),
  )
}
