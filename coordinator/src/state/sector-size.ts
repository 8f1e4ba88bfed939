/** Looks up the logical sector sizes of pools and volumes. */

import type { Replica, Volume } from '@keelson/shared/model'
import type { StateView } from './cluster-state.ts'
import { poolId } from './records.ts'
import { dataReplicas } from './replicas.ts'

type Place = Pick<Replica, 'node' | 'pool'>

/** The sector size of a pool; undefined until its node has reported it. */
export function poolSectorBytes(state: StateView, { node, pool }: Place): number | undefined {
  return state.pools.get(poolId(node, pool))?.status.sectorBytes
}

/** Whether a pool has these sectors. An unknown size matches any. */
export function matchesSectors(state: StateView, place: Place, bytes: number | undefined): boolean {
  return bytes === undefined || (poolSectorBytes(state, place) ?? bytes) === bytes
}

/** The smallest known sector size among the pools, which is the one that accepts every write. */
export function smallestSectorBytes(
  state: StateView,
  places: readonly Place[],
): number | undefined {
  const sizes = places.flatMap((place) => poolSectorBytes(state, place) ?? [])
  return sizes.length > 0 ? Math.min(...sizes) : undefined
}

/** The sector size that new replicas of a volume need. */
export function volumeSectorBytes(state: StateView, volume: Volume): number | undefined {
  return smallestSectorBytes(state, dataReplicas(volume))
}
