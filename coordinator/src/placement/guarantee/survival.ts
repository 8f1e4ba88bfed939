/** Computes the data, quorum votes and replicas that a volume keeps when nodes are lost. */
import { enablesQuorum, isMajority } from '../../state/index.ts'
import type { Fleet, PlacedVolume } from '../fleet/index.ts'
import type { VolumeVotes } from './rules.ts'

/** What is left of a volume. */
export interface VolumeSurvival {
  /** Diskful replicas on the surviving nodes. */
  readonly replicas: number
  /** Those of them with the newest data. */
  readonly upToDate: number
  readonly votes: number
  readonly allVotes: number
  /** Whether it can be used: it has its data and, where a majority is asked for, has that too. */
  readonly usable: boolean
}

/** Looks at a volume; `lost` has 1 for every node row that is lost. */
export function evaluateVolumeSurvival(
  { poolNode }: Fleet,
  volume: PlacedVolume,
  { quorumMode = 'Auto', stale, tiebreakers }: VolumeVotes,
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
  const majority = !enablesQuorum(quorumMode, allVotes) || isMajority(votes, allVotes)
  return { replicas, upToDate, votes, allVotes, usable: upToDate > 0 && majority }
}

/** Rows of the nodes left that have the newest data of a volume. */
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
