/**
 * Builds one section of a node's hardware report, with its hash, status and a sorted list of what
 * could not be read.
 */
import type { FactsBySection, Gap, HardwareSection, SectionName } from '../model/index.ts'
import { byName } from '../model/index.ts'
import { factsHash } from './facts.ts'

/** Maximum gaps per section; on a node with more, they share one cause. */
const MAX_GAPS = 200

/** What was read of a section; without facts it is UNAVAILABLE. */
export interface SectionReading<N extends SectionName> {
  readonly facts: FactsBySection[N] | undefined
  readonly gaps: readonly Gap[]
  /** Epoch milliseconds. */
  readonly startedAt: number
  readonly collectedAt: number
}

/** Puts a section together. */
export function buildHardwareSection<N extends SectionName>(
  name: N,
  { facts, gaps, startedAt, collectedAt }: SectionReading<N>,
): HardwareSection {
  const sorted = gaps.toSorted((a, b) => byName(a.path, b.path))
  const left = sorted.length - MAX_GAPS
  const shown = sorted.slice(0, MAX_GAPS)
  if (left > 0) shown.push({ path: '', reason: `${left} further gaps are not listed` })

  const status = facts === undefined ? 'UNAVAILABLE' : shown.length > 0 ? 'PARTIAL' : 'OK'
  const meta = {
    name,
    sha256: factsHash(facts),
    collectMs: collectedAt - startedAt,
    status,
    gaps: shown,
    collectedAt,
  } as const

  const section = facts === undefined ? { name, meta } : { name, meta, facts }
  return section as HardwareSection
}
