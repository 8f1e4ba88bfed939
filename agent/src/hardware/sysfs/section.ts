/** Runs the collector of one inventory section, yielding to the event loop as it goes. */
import { buildHardwareSection } from '@keelson/shared/hardware'
import type { FactsBySection, Gap, HardwareSection, SectionName } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import type { SysReader } from './reader.ts'

/** What a collector works with. */
export interface CollectContext {
  readonly reader: SysReader
  /** Notes that `path` of the facts should have been readable, and why it was not. */
  gap(path: string, reason: string): void
  /**
   * To be awaited between devices: lets others run when this pass held the thread for some
   * milliseconds, and raises the abort's reason.
   */
  breathe(): Promise<void>
}

/** Reads one section; undefined if there is nothing at all to say. */
export type SectionCollector<N extends SectionName> = (
  context: CollectContext,
) => Promise<FactsBySection[N] | undefined>

const SLICE_MS = 4

/** What a section is read with. */
export interface CollectOptions {
  readonly reader: SysReader
  readonly clock: Clock
  readonly signal?: AbortSignal | undefined
}

/** Runs a collector; one that throws makes its section UNAVAILABLE, never the whole report. */
export async function collectSection<N extends SectionName>(
  name: N,
  collect: SectionCollector<N>,
  options: CollectOptions,
): Promise<HardwareSection> {
  const { reader, clock, signal } = options
  const startedAt = performance.now()
  const gaps = new Map<string, Gap>()
  let sliceStart = startedAt
  const context: CollectContext = {
    reader,
    gap: (path, reason) => gaps.set(path, { path, reason }),
    async breathe() {
      signal?.throwIfAborted()
      if (performance.now() - sliceStart < SLICE_MS) return

      await new Promise((resolve) => setImmediate(resolve))
      sliceStart = performance.now()
    },
  }

  let facts: FactsBySection[N] | undefined
  try {
    facts = await collect(context)
  } catch (error) {
    signal?.throwIfAborted()
    context.gap('', `collector failed: ${error instanceof Error ? error.message : String(error)}`)
  }

  const collectedAt = clock.now()

  // Were the clock set meanwhile, the difference could be a number that no message can carry.
  const collectMs = Math.round(performance.now() - startedAt)
  const read = { facts, gaps: [...gaps.values()], startedAt: collectedAt - collectMs, collectedAt }
  return buildHardwareSection(name, read)
}
