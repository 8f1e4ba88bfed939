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

describe('the change history of a hardware inventory section', () => {
  const cases: [what: string, reports: readonly Report[], found: readonly string[]][] = [
    ['records no change for the first report', [[[64, 64]]], []],
    ['records a part that was replaced', [[[64, 64]], [[64, 32]]], ['1 A2: 64 GiB → 32 GiB']],
    [
      'records a part that was removed and later added again',
      [[[64]], [[0]], [[64]]],
      ['1 A1: 64 GiB → -', '2 A1: - → 64 GiB'],
    ],
    [
      'records no change for a report in which the section was unreadable',
      [[[64]], [[], 'UNAVAILABLE'], [[64]]],
      [],
    ],
    [
      'detects a replaced part although the reports in between were incomplete',
      [[[64]], [[], 'PARTIAL'], [[], 'PARTIAL'], [[32]]],
      ['3 A1: 64 GiB → 32 GiB'],
    ],
    [
      'detects a part that was removed while reports were incomplete',
      [[[64, 64]], [[], 'PARTIAL'], [[64]]],
      ['2 A2: 64 GiB → -'],
    ],
    [
      'does not record a previously unreadable part as newly added',
      [[[64], 'PARTIAL'], [[64, 64]]],
      [],
    ],
  ]

  it.each(cases)('%s', (_, reports, found) => {
    const texts = after(reports).changes.map(
      (one) => `${one.firstSeenAt} ${one.part.slice(-2)}: ${one.before} → ${one.after}`,
    )

    expect(texts).toEqual(found)
  })

  it('records for each change when the old part was last seen and the new part first seen', () => {
    const [change] = after([[[64]], [[32]]]).changes
    expect(change).toMatchObject({ lastSeenAt: 0.5, firstSeenAt: 1 })
  })

  it('drops the oldest changes, and records the time from which it is still complete', () => {
    const reports = Array.from({ length: KEPT_PART_CHANGES + 4 }, (_, n): Report => [[n + 1]])
    const { changes, since } = after(reports)
    expect([changes.length, changes[0]?.firstSeenAt, since]).toEqual([KEPT_PART_CHANGES, 4, 3])
  })
})

describe('partsAt', () => {
  const timeline = [after([[[64, 64]], [[64, 32]], [[], 'UNAVAILABLE'], [[0, 32, 16]]])]
  const cases: [at: number, slots: readonly string[]][] = [
    [-1, []],
    [0, ['A1 64 GiB', 'A2 64 GiB']],
    [0.9, ['A1 64 GiB', 'A2 64 GiB']],
    [1, ['A1 64 GiB', 'A2 32 GiB']],
    [2, ['A1 64 GiB', 'A2 32 GiB']],
    [3, ['A2 32 GiB', 'A3 16 GiB']],
  ]

  it.each(cases)('returns the hardware parts that the node had at time %s', (at, slots) => {
    const parts = [...partsAt(timeline, at)].map(([part, size]) => `${part.slice(-2)} ${size}`)
    expect(parts.toSorted()).toEqual(slots)
  })
})
