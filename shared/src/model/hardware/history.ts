/**
 * The change history of a node's hardware. Only changed components are stored; with the current
 * ones, they give the hardware at any time in the history.
 */
import type { PartChange, SectionTimeline } from '../../gen/model/index.ts'
import { listHardwareParts, NO_PART, type Parts, partDifferences } from './parts.ts'
import type { HardwareSection } from './report.ts'

/** What is stored of a section's past. */
export interface SectionHistory {
  /** Every change after this is known. */
  readonly since: number
  /** The oldest first. */
  readonly changes: readonly PartChange[]
  /** Whether all parts have been read once: what is new from then on has come since. */
  readonly isWhole: boolean
  /** Parts that cannot be read at present, as they last were. */
  readonly unread: Readonly<Record<string, string>>
}

/** Changes retained per section of a node; the oldest are dropped first. */
export const KEPT_PART_CHANGES = 100

/** The parts of a section, with those that cannot be read at present. */
export function knownParts(
  section: HardwareSection | undefined,
  history: SectionHistory | undefined,
): Parts {
  const unread = Object.entries(history?.unread ?? {})
  return new Map([...unread, ...(section ? listHardwareParts([section]) : [])])
}

/**
 * The history with what changed from one report to the next. What is lacking in a section that
 * could not be read in full may be there all the same: it is compared when it can be read again.
 */
export function nextHistory(
  history: SectionHistory | undefined,
  [before, after]: readonly [before: HardwareSection | undefined, after: HardwareSection],
  seen: Pick<PartChange, 'lastSeenAt' | 'firstSeenAt'>,
): { readonly history: SectionHistory; readonly changes: readonly PartChange[] } {
  const differences = partDifferences(knownParts(before, history), listHardwareParts([after]))
  const isRead = after.meta.status === 'OK'
  const isWhole = history?.isWhole || before?.meta.status === 'OK'
  const unread = differences.filter(({ there }) => there === NO_PART && !isRead)
  const changes = differences
    .filter((one) => !unread.includes(one) && (one.here !== NO_PART || isWhole))
    .map(({ here, part, there }) => ({ part, before: here, after: there, ...seen }))

  const all = [...(history?.changes ?? []), ...changes]
  const lastDropped = all.at(-KEPT_PART_CHANGES - 1)
  return {
    changes,
    history: {
      since: lastDropped?.firstSeenAt ?? history?.since ?? seen.firstSeenAt,
      changes: all.slice(-KEPT_PART_CHANGES),
      isWhole: isWhole || isRead,
      unread: Object.fromEntries(unread.map(({ here, part }) => [part, here])),
    },
  }
}

/** The parts as they were at that time, of the sections that are known from then on. */
export function partsAt(sections: readonly SectionTimeline[], at: number): Parts {
  const parts = new Map<string, string>()
  for (const section of sections.filter(({ since }) => since <= at)) {
    for (const [part, value] of Object.entries(section.parts)) parts.set(part, value)

    for (const { before, firstSeenAt, part } of section.changes.toReversed()) {
      if (firstSeenAt > at) parts.set(part, before)
    }
  }

  return new Map([...parts].filter(([, value]) => value !== NO_PART))
}
