/**
 * Rescans the node's hardware to keep its inventory current. Disks, links and the system are read
 * every few seconds, and sections that change only with a reboot or by an administrator less often.
 * A section is reported only when its values, or the set of unreadable ones, change.
 */

import { join } from 'node:path'
import type { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import { canonicalJson } from '@keelson/shared/hardware'
import type {
  HardwareInventory,
  HardwareReadings,
  HardwareSection,
  SectionName,
} from '@keelson/shared/model'
import { SECTION_NAMES } from '@keelson/shared/model'
import {
  type Clock,
  createSteadyClock,
  type LoopStatus,
  type ReconcileLoop,
  type Rng,
  startReconcileLoop,
  type Timer,
} from '@keelson/shared/runtime'
import { type Collector, createCollector } from './collector.ts'
import { watchDiskNodes } from './disks/index.ts'
import type { GuestUsage } from './guest-usage.ts'
import type { InventorySources } from './source-types.ts'

/** Sections that change while the node runs. */
const LIVELY: readonly SectionName[] = ['disks', 'nics', 'os', 'health']

/** After its device node a disk's other traces go, or come, within this time. */
const SETTLE_MS = 1_000

/** How often what is read. */
export interface InventoryCadence {
  /** Disks, links and the system. Default 15 s. */
  readonly fastMs?: number
  /** Everything. Default 10 min. */
  readonly slowMs?: number
  /** How long one pass may take before its sections are reported as stale. Default 30 s. */
  readonly patienceMs?: number
}

/** What the watch needs. */
export interface InventoryOptions {
  readonly sysroot: string
  readonly clock: Clock
  readonly rng: Rng
  /** The node's name. */
  readonly node: string
  readonly cadence?: InventoryCadence
  /** Runs external tools, each at its own interval; without it, facts that need a tool are gaps. */
  readonly runner?: CommandRunner
  /** Sources of VM and port counters. */
  readonly guestUsage?: GuestUsage
  /** File that remembers how counters grew, so that a restart does not forget it. */
  readonly growthFile?: string
  /** Gets the sections that changed; the first call has all of them. */
  readonly onChange: (sections: readonly HardwareSection[]) => void
  readonly onError?: (error: KeelsonError) => void
  /** Another source of sections, for tests. */
  readonly collector?: Collector
}

export interface InventoryWatch {
  /** The report as last read; undefined before the first pass ended. */
  current(): HardwareInventory | undefined
  /** Samples the current metrics. */
  readings(): HardwareReadings
  /** Asks for a pass over everything soon. */
  trigger(): void
  status(): LoopStatus
  stop(): Promise<void>
}

/** Starts watching; the first pass begins at once. */
export function startInventory(options: InventoryOptions): InventoryWatch {
  const { node, onChange } = options
  // Only for waits: the collector dates what it reads by the wall clock.
  const clock = createSteadyClock(options.clock)
  const { fastMs = 15_000, slowMs = 600_000, patienceMs = 30_000 } = options.cadence ?? {}
  const collector = options.collector ?? createCollector(options)
  const latest = new Map<SectionName, HardwareSection>()
  let slowDueAt = 0
  let probes: readonly ReconcileLoop[] = []

  function accept(sections: readonly HardwareSection[]): void {
    const changed = sections.filter((section) => isNews(latest.get(section.name), section))
    for (const section of sections) latest.set(section.name, section)
    if (changed.length > 0) onChange(changed)
  }

  /** Tools answer in their own time. They are asked once it is known what is there to ask about. */
  function startProbes(): readonly ReconcileLoop[] {
    return collector.probes.map(({ ask, name, periodMs, tells }) => {
      // After the first result, the periodic refresh of volatile sections is soon enough.
      let due = tells
      return startReconcileLoop({
        name,
        clock,
        rng: options.rng,
        periodMs,
        async pass(signal) {
          await ask(signal)
          if (due.length > 0) accept(await collector.collect(due, signal))

          due = tells.filter((section) => !LIVELY.includes(section))
        },
        ...(options.onError && { onError: options.onError }),
      })
    })
  }

  async function pass(signal: AbortSignal): Promise<void> {
    const isSlow = clock.now() >= slowDueAt
    const names = isSlow ? SECTION_NAMES : LIVELY
    const timer = clock.after(patienceMs, () => {
      const known = names.flatMap((name) => latest.get(name) ?? [])
      accept(known.map((section) => staleSection(section, patienceMs)))
    })

    try {
      accept(await collector.collect(names, signal))
    } finally {
      timer.cancel()
    }

    if (!isSlow) return

    slowDueAt = clock.now() + slowMs
    if (probes.length === 0) probes = startProbes()
  }

  const loop = startReconcileLoop({
    name: 'inventory',
    clock,
    rng: options.rng,
    periodMs: fastMs,
    pass,
    ...(options.onError && { onError: options.onError }),
  })

  let settling: Timer | undefined
  const forgetNodes = watchDiskNodes(join(options.sysroot, 'dev'), () => {
    settling?.cancel()
    settling = clock.after(SETTLE_MS, loop.trigger)
  })

  return {
    current: () => inventoryOf(node, [...latest.values()]),
    readings: () => collector.readings(node),
    trigger() {
      slowDueAt = 0
      loop.trigger()
    },
    status: loop.status,
    async stop() {
      forgetNodes()
      settling?.cancel()
      await loop.stop()
      await Promise.all(probes.map((probe) => probe.stop()))
      for (const probe of collector.probes) probe.close?.()
    },
  }
}

/** The last known section, said to be no more than that. */
function staleSection(section: HardwareSection, patienceMs: number): HardwareSection {
  const { meta } = section
  const reason = `reading it again has taken more than ${patienceMs} ms`
  const gaps = [{ path: '', reason }, ...meta.gaps.filter((gap) => gap.reason !== reason)]
  return { ...section, meta: { ...meta, status: 'STALE', gaps } }
}

/** Facts decide, and so does what is known to be missing; times and durations do not. */
function isNews(before: HardwareSection | undefined, now: HardwareSection): boolean {
  if (before === undefined || before.meta.sha256 !== now.meta.sha256) return true
  if (before.meta.status !== now.meta.status) return true
  return canonicalJson(before.meta.gaps) !== canonicalJson(now.meta.gaps)
}

function inventoryOf(
  node: string,
  sections: readonly HardwareSection[],
): HardwareInventory | undefined {
  if (sections.length === 0) return undefined

  const collectedAt = Math.max(...sections.map((section) => section.meta.collectedAt))
  return { node, collectedAt, sections }
}

/** What one report needs. */
export interface CollectInventoryOptions {
  readonly sysroot: string
  readonly clock: Clock
  readonly node: string
  readonly runner?: CommandRunner
  /** Where everything is read from instead of `sysroot`. */
  readonly sources?: InventorySources
  /** Sections to read; all by default. */
  readonly sections?: readonly SectionName[]
  readonly signal?: AbortSignal
}

/** Reads a whole report once, tools included. Raises only the reason of an aborted signal. */
export async function collectInventory(
  options: CollectInventoryOptions,
): Promise<HardwareInventory> {
  const { clock, node, signal, sections: names = SECTION_NAMES } = options
  const collector = createCollector(options)
  const needed = SECTION_NAMES.filter((name) => names.includes(name) || names.includes('health'))
  const first = await collector.collect(needed, signal)

  // What was read first says whom the tools have to ask.
  const probes = collector.probes.filter(({ tells }) => tells.some((name) => names.includes(name)))
  await Promise.all(probes.map((probe) => probe.ask(signal)))

  const told = needed.filter((name) => probes.some(({ tells }) => tells.includes(name)))
  const again = await collector.collect(told, signal)
  const sections = [...again, ...first]
  const wanted = names.flatMap((name) => sections.find((section) => section.name === name) ?? [])
  return { node, collectedAt: clock.now(), sections: wanted }
}
