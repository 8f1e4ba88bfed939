/** Keeps the recent CPU usage of running VMs in memory, for automatic rebalancing. */
import type { NodePresence, VmLoadSeries } from '../kinds/index.ts'
import type { StateView } from '../state/index.ts'

interface Series extends VmLoadSeries {
  readonly node: string
  /** Consecutive samples that repeat the last report. */
  readonly missed: number
}

/** The series by VM UID. */
export type VmLoadWindow = ReadonlyMap<string, Series>

/** A node needs two readings for a rate, so there is a gap after each migration. */
const MAX_MISSED = 2

/** Adds a sample to each series, and keeps the newest `sampleCount`. */
export function withNextSample(
  window: VmLoadWindow,
  state: StateView,
  presence: (node: string) => NodePresence | undefined,
  sampleCount: number,
): VmLoadWindow {
  const reported = new Map<string, number>()
  for (const node of state.nodes.sortedIds()) {
    const present = presence(node)
    if (!present?.connected) continue

    for (const { rates, uid } of present.readings?.machines?.machines ?? []) {
      if (rates) reported.set(`${node}/${uid}`, Math.round(rates.cpus * 1_000))
    }
  }

  const next = new Map<string, Series>()
  for (const { meta, status } of state.virtualMachines.values()) {
    const { node, phase } = status
    if (phase !== 'Running' && phase !== 'Migrating') continue

    const before = window.get(meta.uid)
    const fresh = reported.get(`${node}/${meta.uid}`)
    const missed = fresh === undefined ? (before?.missed ?? 0) + 1 : 0
    const millis = fresh ?? before?.samples[0]
    if (millis === undefined || missed > MAX_MISSED) continue

    next.set(meta.uid, {
      node,
      missed,
      samples: [millis].concat(before?.samples.slice(0, sampleCount - 1) ?? []),
      samplesOnNode: before?.node === node ? before.samplesOnNode + 1 : 1,
    })
  }

  return next
}
