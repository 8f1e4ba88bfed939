/** Which of many hosts that should be alike is different. Pure. */
import type { HardwareInventory } from '@keelson/shared/api'
import { hardwareInventoryCodec } from '@keelson/shared/codec'
import {
  comparable,
  type HardwareSection,
  MACHINE,
  NO_PART,
  type Parts,
} from '@keelson/shared/model'

/** What hosts can be compared in, in the words of the model. */
export function sectionsOf(report: HardwareInventory): readonly HardwareSection[] {
  return comparable(hardwareInventoryCodec.read(report, 'hardware').sections)
}

/** A part in which a host differs from most of its kind. */
export interface Outlier {
  readonly node: string
  readonly machine: string
  readonly part: string
  readonly has: string
  /** What most have, how many do, and of how many. */
  readonly usual: string
  readonly count: number
  readonly of: number
}

/**
 * Hosts that differ from more than half of the hosts with the same machine. Two alone cannot say
 * which of them is the odd one.
 */
export function outliers(hosts: ReadonlyMap<string, Parts>): readonly Outlier[] {
  const kinds = Map.groupBy([...hosts], ([, parts]) => parts.get(MACHINE) ?? 'an unknown model')
  return [...kinds].flatMap(([machine, alike]) => {
    const parts = new Set(alike.flatMap(([, own]) => [...own.keys()]))
    return [...parts].flatMap((part) => {
      const values = Map.groupBy(alike, ([, own]) => own.get(part) ?? NO_PART)
      const [usual, most] = [...values].reduce((a, b) => (b[1].length > a[1].length ? b : a))
      if (most.length * 2 <= alike.length) return []
      const about = { machine, part, usual, count: most.length, of: alike.length }
      return [...values].flatMap(([has, nodes]) =>
        has === usual ? [] : nodes.map(([node]) => ({ node, has, ...about })),
      )
    })
  })
}
