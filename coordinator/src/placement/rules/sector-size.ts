/**
 * Keeps a volume in pools of one logical sector size. A replica with 4096-byte sectors rejects the
 * smaller writes of its peers, and partition tables and file systems depend on the size too. A pool
 * whose agent does not report the size matches any.
 */
import { volumeSectorBytes } from '../../state/index.ts'
import type { PlacementSubject } from '../types.ts'
import { type FleetView, provisionableBytes, type Rule } from '../view/index.ts'

const COMMON_SECTOR_BYTES = 512

/**
 * The filter for the sector size of a volume's new replicas, if it needs one. The size is
 * `givenBytes`, or else that of the stored volume, or else what `choose` picks for a new one.
 */
export function sectorRulesFor(
  view: FleetView,
  { name, uid }: PlacementSubject,
  givenBytes: number | undefined,
  choose: () => number | undefined,
): readonly Rule[] {
  // Most clusters have one size. Their masks stay cached, because no rule is added.
  const common = view.poolMasks.get('sector-size', [sectorRule(view, COMMON_SECTOR_BYTES)])
  if (!common.open.includes(0)) return []

  const stored = view.state.volumes.get(name)
  const storedBytes = stored?.meta.uid === uid ? volumeSectorBytes(view.state, stored) : undefined
  const sectorBytes = givenBytes ?? storedBytes ?? choose()
  return sectorBytes === undefined ? [] : [sectorRule(view, sectorBytes)]
}

function sectorRule({ pools }: FleetView, neededBytes: number): Rule {
  return {
    name: 'sector-size',
    check(poolRow) {
      const { sectorBytes = neededBytes } = pools[poolRow]!.pool.status
      if (sectorBytes === neededBytes) return null
      return `pool has ${sectorBytes}-byte sectors, the volume's data and other replicas need ${neededBytes}`
    },
  }
}

/** For a new replicated volume: the size with which most nodes have an allowed pool with space. */
export function chooseSectorBytes(
  { fleet, pools }: FleetView,
  allowedPools: Uint8Array,
  sizeBytes: number,
): number | undefined {
  const nodesBySize = new Map<number, Set<number>>()
  for (const [row, candidate] of pools.entries()) {
    const { sectorBytes } = candidate.pool.status
    if (allowedPools[row] === 0 || sectorBytes === undefined) continue

    const nodes = nodesBySize.get(sectorBytes) ?? new Set()
    if (provisionableBytes(candidate) >= sizeBytes) nodes.add(fleet.poolNode[row]!)

    nodesBySize.set(sectorBytes, nodes)
  }

  const ranked = [...nodesBySize].sort(([a, ofA], [b, ofB]) => ofB.size - ofA.size || a - b)
  return ranked[0]?.[0]
}
