/**
 * Combines the collectors of all hardware inventory sections, with their caches: disk probes, Open
 * vSwitch ports, the kernel module index, tool output and counter history. They run on the main
 * thread, because a worker costs 30 to 45 MiB, half of the agent's budget. Each pass yields every
 * few milliseconds, and reads that can hang (disk content, NIC drivers) use the thread pool.
 */

import type { CommandRunner } from '@keelson/shared/exec'
import type {
  FactsBySection,
  HardwareReadings,
  HardwareSection,
  SectionName,
} from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import { createCounterHistory } from './counter-history.ts'
import { collectDisks } from './disks/index.ts'
import { type GuestUsage, readGuestUsage } from './guest-usage.ts'
import {
  assessNodeHealth,
  createToolResultCache,
  omitErrorFreeControllers,
  readMemoryErrors,
  type ToolProbe,
} from './health/index.ts'
import { isLinkFlapping } from './health/link-flaps.ts'
import { sampleNodeMetrics } from './metrics.ts'
import { collectNics, createOvsReader, linkAddresses, linkNames } from './nics/index.ts'
import { collectPci, type GpuDetails } from './pci.ts'
import type { InventorySources } from './source-types.ts'
import { openSources } from './sources.ts'
import { collectSection, type SectionCollector } from './sysfs/index.ts'
import {
  collectCpu,
  collectMemory,
  collectNuma,
  collectOs,
  collectSystem,
  createModuleIndex,
} from './system/index.ts'

/** Reads the inventory sections of one node. */
export interface Collector {
  /**
   * Reads the named sections in this order. One that rests on tools is left out until they have
   * answered once. Raises only the reason of an aborted signal.
   */
  collect(names: readonly SectionName[], signal?: AbortSignal): Promise<readonly HardwareSection[]>
  /** What tools have to be asked; the next `collect` has the answers. */
  readonly probes: readonly ToolProbe[]
  readings(node: string): HardwareReadings
}

export interface CollectorOptions {
  /** "/" for the live system, or the root of a recorded tree. */
  readonly sysroot: string
  readonly clock: Clock
  /** Runs external tools; without it, facts that need a tool are reported as gaps. */
  readonly runner?: CommandRunner
  /** Sources of VM and port counters. */
  readonly guestUsage?: GuestUsage
  /** File that remembers how counters grew; without it a restart forgets it. */
  readonly growthFile?: string
  /** Where everything is read from instead of `sysroot`. */
  readonly sources?: InventorySources
}

/** Creates a collector for one node. */
export function createCollector(options: CollectorOptions): Collector {
  const { clock, guestUsage = {} } = options
  const { askGpus, probe, reader, runner } = options.sources ?? openSources(options)
  const ovs = createOvsReader()
  const modules = createModuleIndex()
  const history = createCounterHistory(clock, options.growthFile)
  const known: { -readonly [N in SectionName]?: FactsBySection[N] } = {}
  const tools =
    runner &&
    createToolResultCache({
      reader,
      clock,
      runner,
      history,
      disks: () => known.disks,
      links: () => linkNames(reader),
    })

  const gpus = createGpuProbe(askGpus)
  const usageProbes = [guestUsage.ports, guestUsage.machines].flatMap(
    (source) => source?.probe ?? [],
  )

  const notAsked = (tool: string) => `requires ${tool}, which was not run`

  const collectors: { readonly [N in SectionName]: SectionCollector<N> } = {
    system: collectSystem,
    cpu: collectCpu,
    numa: collectNuma,
    memory: collectMemory,
    disks: (context) =>
      collectDisks(context, probe, {
        disks: tools?.disks.controllerDisks() ?? [],
        problems: tools?.disks.problems() ?? [],
      }),
    nics: (context) =>
      collectNics(context, {
        ovs,
        addresses: reader.live ? linkAddresses() : new Map(),
        adapters: tools?.adapters() ?? notAsked('ethtool'),
        neighbours: tools?.neighbours() ?? notAsked('lldpd'),
        isUnsteady: (name) => isLinkFlapping(history, name),
      }),
    pci: (context) => collectPci(context, history, gpus.detailsOf),
    os: (context) => collectOs(context, modules),
    async bmc(context) {
      if (tools === undefined) context.gap('', notAsked('ipmitool'))
      return tools?.bmcFacts(context)
    },
    health: async (context) =>
      assessNodeHealth(context, known, {
        history,
        disks: tools?.disks,
        bmc: tools?.bmc(),
        awaitsBmc: tools?.hasAskedBmc() === false,
      }),
  }

  const waitsForTools = (name: SectionName) =>
    tools !== undefined &&
    ((name === 'health' && !tools.disks.isComplete()) || (name === 'bmc' && !tools.hasAskedBmc()))

  return {
    async collect(names, signal) {
      const sections: HardwareSection[] = []
      for (const name of names.filter((one) => !waitsForTools(one))) {
        const collect = collectors[name] as SectionCollector<SectionName>
        const section = await collectSection(name, collect, { reader, clock, signal })
        Object.assign(known, { [name]: section.facts })
        sections.push(section)
      }

      return sections
    },
    probes: [...(tools?.probes ?? []), gpus.probe, ...usageProbes],
    readings(node) {
      const { gaps, ...host } = sampleNodeMetrics(reader, clock, node)
      const usage = readGuestUsage(guestUsage)
      return {
        ...host,
        memoryModules: omitErrorFreeControllers(readMemoryErrors(reader)),
        disks: [],
        ...tools?.readings(),
        ...usage,
        gaps: [...gaps, ...usage.gaps],
      }
    },
  }
}

/** Details of GPUs, which are asked for once the section "pci" has found some. */
function createGpuProbe(askGpus: InventorySources['askGpus']) {
  let found: { readonly of: string; readonly details: GpuDetails | string } | undefined
  let wanted: readonly string[] = []
  const probe: ToolProbe = {
    name: 'graphics adapters',
    periodMs: 600_000,
    tells: ['pci'],
    async ask(signal) {
      if (askGpus === undefined || wanted.length === 0) return

      found = { of: wanted.join(), details: await askGpus(wanted, signal) }
    },
  }

  const detailsOf = (addresses: readonly string[]) => {
    wanted = addresses
    return found?.of === addresses.join() ? found.details : 'the GPU tools were not run'
  }

  return { probe, detailsOf }
}
