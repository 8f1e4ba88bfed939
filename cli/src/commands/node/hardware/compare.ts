/** Finds the nodes whose hardware differs from most nodes of the same model. Pure. */
import type { HardwareInventory } from '@keelson/shared/api'
import { hardwareInventoryCodec } from '@keelson/shared/codec'
import {
  comparableSections,
  type HardwareSection,
  NO_PART,
  type Parts,
  SERVER_MODEL_PART,
} from '@keelson/shared/model'

/** The inventory sections that can be compared between nodes, as model types. */
export function decodeComparableSections(report: HardwareInventory): readonly HardwareSection[] {
  return comparableSections(hardwareInventoryCodec.read(report, 'hardware').sections)
}

/** A component in which a node differs from most nodes of its model. */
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
 * Nodes that differ from more than half of the nodes of the same server model. With only two,
 * neither can be identified as the outlier.
 */
export function findHardwareOutliers(nodes: ReadonlyMap<string, Parts>): readonly Outlier[] {
  const kinds = Map.groupBy(
    [...nodes],
    ([, parts]) => parts.get(SERVER_MODEL_PART) ?? 'an unknown model',
  )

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
