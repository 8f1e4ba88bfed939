/**
 * Polls external hardware tools and caches their latest output for the collectors. Each tool has
 * its own loop and interval, so a slow or hung one blocks no other.
 */
import type { CommandRunner } from '@keelson/shared/exec'
import type { BmcFacts, DiskFacts, HardwareReadings, SectionName } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import type { CounterHistory } from '../counter-history.ts'
import { type CollectContext, compact, type SysReader } from '../sysfs/index.ts'
import { hasManagementController } from '../system/index.ts'
import { type AdapterInfos, readAdapterInfos } from './adapter-info.ts'
import { type BmcQueryResult, queryBmc } from './bmc.ts'
import { type LldpNeighbours, queryLldpNeighbours } from './lldp.ts'
import { createSmartPoller, type SmartPoller } from './smart-poller.ts'

/** One periodic tool query. */
export interface ToolProbe {
  readonly name: string
  readonly periodMs: number
  /** Sections that have its answers. */
  readonly tells: readonly SectionName[]
  /** Asks, and keeps the answer; raises only the reason of an aborted signal. */
  ask(signal?: AbortSignal): Promise<void>
  /** Ends a tool that waits for the next question. */
  close?(): void
}

/** The latest result of each tool. */
export interface ToolResultCache {
  readonly probes: readonly ToolProbe[]
  /** Firmware of adapters; or why it is not known. */
  adapters(): AdapterInfos
  /** Neighbours of links; or why they are not known. */
  neighbours(): LldpNeighbours | string
  readonly disks: SmartPoller
  hasAskedBmc(): boolean
  /** Undefined until it was asked, and where there is none. */
  bmc(): BmcQueryResult | undefined
  /** Section "bmc"; undefined until it was asked. */
  bmcFacts(context: CollectContext): BmcFacts | undefined
  readings(): Pick<HardwareReadings, 'disks' | 'bmc'>
}

/** Character devices of the kernel's IPMI driver. */
const IPMI_DEVICES = ['/dev/ipmi0', '/dev/ipmi/0', '/dev/ipmidev/0']
const DMI_TABLE = '/sys/firmware/dmi/tables/DMI'

/** `disks` and `links` list the devices to query. */
export function createToolResultCache(options: {
  readonly reader: SysReader
  readonly clock: Clock
  readonly runner: CommandRunner
  readonly history: CounterHistory
  readonly disks: () => DiskFacts | undefined
  readonly links: () => readonly string[]
}): ToolResultCache {
  const { clock, reader, runner } = options
  const disks = createSmartPoller(options)
  let adapters: AdapterInfos = 'ethtool has not been run yet'
  let neighbours: LldpNeighbours | string = 'lldpd has not been queried yet'
  let bmc: { readonly at: number; readonly answer: BmcQueryResult | undefined } | undefined
  const hasBmc = () => IPMI_DEVICES.some((path) => reader.exists(path))

  const probes: readonly ToolProbe[] = [
    {
      name: 'network adapters',
      periodMs: 600_000,
      tells: ['nics'],
      async ask(signal) {
        const ports = options
          .links()
          .filter((name) => reader.exists(`/sys/class/net/${name}/device`))

        adapters = await readAdapterInfos(runner, ports, signal)
      },
    },
    {
      name: 'neighbours of links',
      periodMs: 60_000,
      tells: ['nics'],
      async ask(signal) {
        neighbours = await queryLldpNeighbours(runner, signal)
      },
    },
    {
      name: 'state of disks',
      periodMs: 10_000,
      tells: ['disks', 'health'],
      ask: (signal) => disks.ask(options.disks() ?? { disks: [] }, signal),
    },
    {
      name: 'management controller',
      periodMs: 600_000,
      tells: ['bmc', 'health'],
      async ask(signal) {
        const answer = hasBmc() ? await queryBmc(runner, signal) : undefined
        bmc = { at: clock.now(), answer }
      },
    },
  ]

  return {
    probes,
    adapters: () => adapters,
    neighbours: () => neighbours,
    disks,
    hasAskedBmc: () => bmc !== undefined,
    bmc: () => bmc?.answer,
    bmcFacts({ gap }) {
      if (bmc === undefined) return undefined

      for (const [path, reason] of bmc.answer?.gaps ?? []) gap(path, reason)
      if (bmc.answer !== undefined) return bmc.answer.facts

      const table = reader.bytes(DMI_TABLE, 4 * 2 ** 20)
      if (table !== undefined && hasManagementController(table)) {
        gap('', 'the firmware lists a BMC: load the kernel modules ipmi_si and ipmi_devintf')
      }

      return { present: false }
    },
    readings: () =>
      compact({
        disks: disks.readings(),
        bmc: bmc?.answer && compact({ collectedAt: bmc.at, ...readingOf(bmc.answer) }),
      }),
  }
}

function readingOf({ eventLogUsedPercent, sensors }: BmcQueryResult) {
  return { sensors, eventLogUsedPercent }
}
