/** The only place that computes DRBD quorum: when it applies, who votes, and what a majority is. */
import type { Membership, QuorumMode, Replica, Volume } from '@keelson/shared/model'
import type { StateView } from './cluster-state.ts'
import { connectedReplicas, replicationProfileOf } from './replication.ts'

/** The result of counting a volume's votes. */
export interface VoteCount {
  readonly present: number
  readonly total: number
  readonly hasMajority: boolean
}

/** Whether the votes are more than half of all, so that the rest cannot be a majority too. */
export function isMajority(votes: number, total: number): boolean {
  return votes * 2 > total
}

/** The quorum mode of the volume's storage class. */
export function quorumModeOf(state: StateView, volume: Volume): QuorumMode {
  return state.classes.get(volume.spec.storageClass)?.spec.replication?.quorum ?? 'Auto'
}

/** Whether the mode enables quorum. With two voters, the loss of either would stop the volume. */
export function enablesQuorum(mode: QuorumMode, voters: number): boolean {
  return mode === 'Majority' || (mode === 'Auto' && voters >= 3)
}

/**
 * Whether the volume uses quorum, which every node's DRBD has to support. A node that has booted
 * without DRBD is an absent voter, and must not turn quorum off for the others.
 */
export function needsQuorum(state: StateView, volume: Volume): boolean {
  const support = connectedReplicas(state, volume).map(
    ({ node }) => replicationProfileOf(state.nodes.get(node))?.quorum,
  )
  if (support.includes(false) || !support.includes(true)) return false

  return enablesQuorum(quorumModeOf(state, volume), votersOf(state, volume).length)
}

/** The data replicas and tiebreakers. Diskless clients do not vote. */
export function votersOf(state: StateView, volume: Volume): readonly Replica[] {
  return connectedReplicas(state, volume).filter(({ role }) => role !== 'Diskless')
}

/** The membership that the volume's nodes are being sent. */
export function membershipOf(state: StateView, volume: Volume): Membership {
  const voters = votersOf(state, volume).map(({ node }) => node)
  return { voters: voters.sort(), hasQuorum: needsQuorum(state, volume) }
}

/** Whether a majority of a membership's voters are present. */
export function isMajorityOf(
  { voters }: Membership,
  isPresent: (node: string) => boolean,
): boolean {
  return isMajority(voters.filter(isPresent).length, voters.length)
}

/** Counts the voters that the caller considers present. */
export function countVotes(
  state: StateView,
  volume: Volume,
  isPresent: (voter: Replica) => boolean,
): VoteCount {
  const voters = votersOf(state, volume)
  const present = voters.filter(isPresent).length

  return { present, total: voters.length, hasMajority: isMajority(present, voters.length) }
}

/** Whether a majority of the voters are Ready on online nodes other than `lost`. */
export function keepsMajority(state: StateView, volume: Volume, lost: readonly string[]): boolean {
  const survives = ({ node, phase }: Replica): boolean =>
    !lost.includes(node) && phase === 'Ready' && state.nodes.get(node)?.status.phase === 'Online'

  return countVotes(state, volume, survives).hasMajority
}
