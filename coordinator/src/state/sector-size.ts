/** Looks up the logical sector sizes of pools and volumes. */
import { isDiskful, type Volume } from '@keelson/shared/model'
import type { StateView } from './cluster-state.ts'
import { poolId } from './records.ts'

/** The sector size of a pool; undefined until its node has reported it. */
export function poolSectorBytes(
  state: StateView,
  { node, pool }: { readonly node: string; readonly pool: string },
): number | undefined {
  return state.pools.get(poolId(node, pool))?.status.sectorBytes
}

/**
 * The sector size that new replicas of a volume need. If its replicas differ, the smallest applies,
 * because it accepts every write.
 */
export function volumeSectorBytes(state: StateView, { status }: Volume): number | undefined {
  const sizes = status.replicas
    .filter((replica) => isDiskful(replica) && replica.phase !== 'Deleting')
    .flatMap((replica) => poolSectorBytes(state, replica) ?? [])

  return sizes.length > 0 ? Math.min(...sizes) : undefined
}
