/**
 * Chooses the pack files whose checksums a check compares. Each pack has a fixed moment in a
 * repeating cycle, derived from its random name. Checks that cover adjacent periods therefore read
 * everything once per cycle, and need to remember only where the last period ended.
 */
import { randomInt } from 'node:crypto'
import { READ_CYCLE_MS, type ReadPeriod } from '../backup-format/index.ts'

/** A random sample, and the packs whose moment is in `period`. */
export interface ReadPlan {
  readonly period?: ReadPeriod | undefined
  /** Raises the size of the sample. */
  readonly sampleBytes?: number | undefined
}

/** How many packs are read. The sizes of all are always compared. */
export type ReadDepth = 'Sample' | 'All' | ReadPlan

const SAMPLE_BYTES = 32 * 2 ** 20
/** Even a tiny pack costs a request, so it counts as this much. */
const MIN_PACK_BYTES = 512 * 1024
/** With a bandwidth limit, the sample takes at most this long. */
const SAMPLE_SECONDS = 10

function isDue(id: string, { from, to }: ReadPeriod): boolean {
  const moment = Number.parseInt(id.slice(0, 12), 16)
  const waitMs = (((moment - from) % READ_CYCLE_MS) + READ_CYCLE_MS) % READ_CYCLE_MS
  return waitMs < to - from
}

/** The IDs of the packs to read, given the sizes of all by their ID. */
export function packsToRead(
  sizes: ReadonlyMap<string, number>,
  depth: ReadDepth,
  bytesPerSecond: number = Infinity,
): string[] {
  const all = [...sizes.keys()]
  if (depth === 'All') return all

  const { period, sampleBytes = 0 }: ReadPlan = depth === 'Sample' ? {} : depth
  const chosen = new Set(all.filter((id) => period && isDue(id, period)))

  const budgetBytes = Math.max(SAMPLE_BYTES, sampleBytes)
  const start = randomInt(all.length + 1)
  const candidates = [...all.slice(start), ...all.slice(0, start)]
  let leftBytes = Math.min(budgetBytes, bytesPerSecond * SAMPLE_SECONDS)
  for (const id of candidates.slice(0, budgetBytes / MIN_PACK_BYTES)) {
    if (sizes.get(id)! > leftBytes) continue

    leftBytes -= sizes.get(id)!
    chosen.add(id)
  }

  return [...chosen]
}
