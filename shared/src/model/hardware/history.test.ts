import { describe, expect, it } from 'vitest'
import type { SectionStatus } from '../../gen/model/index.ts'
import {
  KEPT_PART_CHANGES,
  knownParts,
  nextHistory,
  partsAt,
  type SectionHistory,
} from './history.ts'
import type { HardwareSection } from './report.ts'

type Report = readonly [gib: readonly number[], status?: SectionStatus]

/** Memory modules by slot; 0 is an empty one. */
function memory([gib, status = 'OK']: Report): HardwareSection {
  const dimms = gib.flatMap((size, slot) =>
    size === 0 ? [] : [{ locator: `A${slot + 1}`, sizeBytes: size * 2 ** 30 }],
  )

  return {
    name: 'memory',
    meta: { status },
    facts: { dimms, emptySlots: [] },
  } as unknown as HardwareSection
}

/** What one report after the other leaves; report n comes at the time n. */
function after(reports: readonly Report[]) {
  let history: SectionHistory | undefined
  let before: HardwareSection | undefined
  reports.forEach((report, time) => {
    const section = memory(report)
    const seen = { lastSeenAt: time - 0.5, firstSeenAt: time }

    ;({ history } = nextHistory(history, [before, section], seen))
    before = section
  })

  const parts = Object.fromEntries(knownParts(before, history))
  return { ...history!, section: 'memory' as const, parts }
}

describe('the history of a section', () => {
  const cases: [what: string, reports: readonly Report[], found: readonly string[]][] = [
    ['begins without a change', [[[64, 64]]], []],
    ['has what became another one', [[[64, 64]], [[64, 32]]], ['1 A2: 64 GiB → 32 GiB']],
    ['has what went and came', [[[64]], [[0]], [[64]]], ['1 A1: 64 GiB → -', '2 A1: - → 64 GiB']],
    ['knows no change where nothing could be read', [[[64]], [[], 'UNAVAILABLE'], [[64]]], []],
    [
      'compares over what could not be read',
      [[[64]], [[], 'PARTIAL'], [[], 'PARTIAL'], [[32]]],
      ['3 A1: 64 GiB → 32 GiB'],
    ],
    ['finds what went unseen', [[[64, 64]], [[], 'PARTIAL'], [[64]]], ['2 A2: 64 GiB → -']],
    ['takes what can be read at last for old', [[[64], 'PARTIAL'], [[64, 64]]], []],
  ]

  it.each(cases)('%s', (_, reports, found) => {
    const texts = after(reports).changes.map(
      (one) => `${one.firstSeenAt} ${one.part.slice(-2)}: ${one.before} → ${one.after}`,
    )

    expect(texts).toEqual(found)
  })

  it('says when each part was last and first seen', () => {
    const [change] = after([[[64]], [[32]]]).changes
    expect(change).toMatchObject({ lastSeenAt: 0.5, firstSeenAt: 1 })
  })

  it('forgets the oldest changes, and says since when it is complete', () => {
    const reports = Array.from({ length: KEPT_PART_CHANGES + 4 }, (_, n): Report => [[n + 1]])
    const { changes, since } = after(reports)
    expect([changes.length, changes[0]?.firstSeenAt, since]).toEqual([KEPT_PART_CHANGES, 4, 3])
  })
})

describe('the parts at an earlier time', () => {
  const timeline = [after([[[64, 64]], [[64, 32]], [[], 'UNAVAILABLE'], [[0, 32, 16]]])]
  const cases: [at: number, slots: readonly string[]][] = [
    [-1, []],
    [0, ['A1 64 GiB', 'A2 64 GiB']],
    [0.9, ['A1 64 GiB', 'A2 64 GiB']],
    [1, ['A1 64 GiB', 'A2 32 GiB']],
    [2, ['A1 64 GiB', 'A2 32 GiB']],
    [3, ['A2 32 GiB', 'A3 16 GiB']],
  ]

  it.each(cases)('%s are those reported then', (at, slots) => {
    const parts = [...partsAt(timeline, at)].map(([part, size]) => `${part.slice(-2)} ${size}`)
    expect(parts.toSorted()).toEqual(slots)
  })
})
