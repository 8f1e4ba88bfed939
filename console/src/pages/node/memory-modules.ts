/** Assigns DIMMs to NUMA nodes by the vendor's slot names. */
import type { Dimm } from '@keelson/shared/model'

/** "CPU1_DIMM_A1", "PROC 2 DIMM 3", "P0-DIMMA1". */
const NUMBERED = /^(?:CPU|PROC(?:ESSOR)?|P|NODE)[ _-]*(\d+)/i
/** "A1" belongs to the first CPU, "B1" to the second. */
const LETTERED = /^([A-H])\d+$/

/** Each NUMA node's modules, in order; all go to the first if their names are inconclusive. */
export function modulesByNumaNode(
  dimms: readonly Dimm[],
  nodeCount: number,
): readonly (readonly Dimm[])[] {
  const sides = Map.groupBy(
    dimms,
    ({ locator }) => (NUMBERED.exec(locator) ?? LETTERED.exec(locator))?.[1],
  )
  if (nodeCount > 1 && sides.size === nodeCount && !sides.has(undefined)) {
    return [...sides].sort(([a], [b]) => (a! < b! ? -1 : 1)).map(([, own]) => own)
  }

  return [dimms]
}
