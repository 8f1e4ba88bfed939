/** Determines whether a volume uses DRBD quorum, and which replicas vote. */
import type { QuorumMode, Replica, Volume } from '@keelson/shared/model'
import type { StateView } from './cluster-state.ts'
import { connectedReplicas, replicationProfileOf } from './replication.ts'

/**
 * Quorum is enabled only if every node's DRBD supports it, and by default from three voters on. A
 * node that has booted without DRBD is an absent voter, and must not turn it off for the others.
 */
export function needsQuorum(state: StateView, volume: Volume): boolean {
  const policy = state.classes.get(volume.spec.storageClass)?.spec.replication
  const mode: QuorumMode = policy?.quorum ?? 'Auto'
  if (mode === 'Off') return false
  const support = connectedReplicas(state, volume).map(
    ({ node }) => replicationProfileOf(state.nodes.get(node))?.quorum,
  )
  if (support.includes(false) || !support.includes(true)) return false
  return mode === 'Majority' || votersOf(state, volume).length >= 3
}

/** Replicas that count for a majority: all but those that only use the data of others. */
export function votersOf(state: StateView, volume: Volume): readonly Replica[] {
  return connectedReplicas(state, volume).filter(({ role }) => role !== 'Diskless')
}
