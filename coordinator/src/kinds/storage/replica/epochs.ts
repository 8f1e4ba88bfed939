/**
 * Tells fresh replica reports from old ones. The coordinator sends each replica an epoch, and the
 * agent repeats it in its reports, so a report in the latest epoch was made after that epoch began.
 */
import type { Replica, Volume } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'

/** Whether the replica's state is live. After an outage it is Unknown until its next report. */
export function isReporting(state: StateView, { node, phase }: Replica): boolean {
  return phase !== 'Unknown' && phase !== 'Deleting' && isOnline(state, node)
}

/** Whether the replica's node is online, and has reported in its latest epoch. */
export function isFresh(state: StateView, replica: Replica): boolean {
  return isReporting(state, replica) && (replica.reportedEpoch ?? 0) === (replica.epoch ?? 0)
}

/** Whether a fresh report shows that the node's kernel has the configuration of this epoch. */
export function hasApplied(state: StateView, replica: Replica): boolean {
  // An agent of 0.5.0 reports neither field. Its writes always have a recorded sole copy.
  const cannotTell = replica.enforcedCopies === undefined
  return isFresh(state, replica) && (replica.isConfigured === true || cannotTell)
}

/** Begins an epoch on one node, or on all, so that their earlier reports stop counting as fresh. */
export function withNewEpoch(state: StateView, volume: Volume, onlyNode?: string): Volume {
  const replicas = volume.status.replicas.map((replica): Replica => {
    if (replica.phase === 'Deleting' || replica.node !== (onlyNode ?? replica.node)) return replica

    // Use the next generation of the node's desired state as the epoch. No old report can carry
    // that number, not even a report on an earlier replica on the same node.
    const generation = state.generations.get(replica.node)?.generation ?? 0
    return { ...replica, epoch: generation + 1 }
  })

  return { ...volume, status: { ...volume.status, replicas } }
}
