/** Computes the data, quorum votes and replicas that a volume keeps when nodes are lost. */
import { copiesFor } from '../../state/index.ts'
import type { Fleet, PlacedVolume } from '../fleet/index.ts'
import type { VolumeVotes } from './rules.ts'

/** The state of a volume after a loss of nodes. */
export interface VolumeSurvival {
  /** Diskful replicas on the surviving nodes. */
  readonly replicas: number
  /** Surviving replicas that are up to date. */
  readonly upToDate: number
  readonly votes: number
  readonly allVotes: number
  /**
   * Whether the volume has an up-to-date replica and, if quorum is enabled, a majority of votes.
   */
  readonly usable: boolean
}

/** Counts a volume's surviving replicas and votes. `lost` has 1 for every lost node row. */
export function evaluateVolumeSurvival(
  { poolNode }: Fleet,
  volume: PlacedVolume,
  { stale, tiebreakers }: VolumeVotes,
  lost: Uint8Array,
): VolumeSurvival {
  let replicas = 0
  let upToDate = 0
  for (const pool of volume.pools) {
    if (lost[poolNode[pool]!] === 1) continue

    replicas++
    if (!stale.includes(pool)) upToDate++
  }

  let votes = replicas
  for (const node of tiebreakers) {
    if (lost[node] !== 1) votes++
  }

  const allVotes = volume.pools.length + tiebreakers.length
  const quorumSatisfied = volume.pools.length - replicas < copiesFor(volume.pools.length)
  return { replicas, upToDate, votes, allVotes, usable: upToDate > 0 && quorumSatisfied }
}

/** Rows of the surviving nodes that have an up-to-date replica of a volume. */
export function nodesWithData(
  { poolNode }: Fleet,
  { pools }: PlacedVolume,
  { stale }: VolumeVotes,
  lost: Uint8Array,
): number[] {
  return pools
    .filter((pool) => lost[poolNode[pool]!] !== 1 && !stale.includes(pool))
    .map((pool) => poolNode[pool]!)
}
