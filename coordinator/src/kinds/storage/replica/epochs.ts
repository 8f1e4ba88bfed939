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

/** Whether the replica's last report was made in its latest epoch. */
export function hasAcknowledged(replica: Replica): boolean {
  return lacksEpochs(replica) || replica.reportedEpoch === (replica.epoch ?? 0)
}

/** Whether the last report counts as evidence: it is from an online node, in the latest epoch. */
export function isFresh(state: StateView, replica: Replica): boolean {
  return isReporting(state, replica) && hasAcknowledged(replica)
}

/** Begins a new epoch for the selected replicas, which makes their nodes report again. */
export function withNewEpoch(
  state: StateView,
  volume: Volume,
  isSelected: (replica: Replica) => boolean,
): Volume {
  const replicas = volume.status.replicas.map((replica): Replica => {
    if (!isSelected(replica) || replica.phase === 'Deleting' || lacksEpochs(replica)) return replica

    // The node's next generation has never been used, not even by an earlier replica there.
    const generation = state.generations.get(replica.node)?.generation ?? 0
    return { ...replica, epoch: generation + 1 }
  })

  return { ...volume, status: { ...volume.status, replicas } }
}

/** Agents before 0.5.0 repeat no epoch, so their last report has to count as fresh. */
export function lacksEpochs({ reportedAt, reportedEpoch }: Replica): boolean {
  return reportedAt !== undefined && reportedEpoch === undefined
}
