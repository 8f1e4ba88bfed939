/** A hook that loads a node's hardware report, by section. */
import type { HardwareReadings } from '@keelson/shared/model'
import { getNodeHardware, type HardwareSection } from '@keelson/shared/web'
import { mapQueryResult, type QueryResult, useQuery } from '../../data/index.ts'

/** A node's known hardware; unreadable sections are absent. */
export interface Hardware extends Omit<HardwareSection, 'meta'> {
  /** Absent while the node is offline. */
  readonly readings?: HardwareReadings | undefined
}

/** The newest report, asked again when it changes. */
export function useHardware(node: string): QueryResult<Hardware> {
  const sections = ['system', 'cpu', 'numa', 'memory', 'disks', 'nics']
  const question = { node: node, sections }
  const dependence = { on: ['inventory'], everyMs: 30_000 }
  return mapQueryResult(
    useQuery(getNodeHardware, question, dependence),
    ({ hardware, readings }): Hardware => {
      const facts = (hardware?.sections ?? []).map(({ meta: _, ...section }) => section)
      return Object.assign({ readings }, ...facts)
    },
  )
}
