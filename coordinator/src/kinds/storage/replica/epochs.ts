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

/**
 * Whether the replica's last report echoes its latest epoch. The coordinator raises the epoch
 * whenever it needs a new report, such as after a detach, so a match proves that the report was
 * made after that change.
 */
export function hasAcknowledged(replica: Replica): boolean {
  return lacksEpochs(replica) || replica.reportedEpoch === (replica.epoch ?? 0)
}

/**
 * Whether the replica's last report counts as evidence in safety checks: its node is online, and
 * made the report after the coordinator last asked for one by raising the replica's epoch.
 */
export function isFresh(state: StateView, replica: Replica): boolean {
  // After a cluster restore, the report on record is as old as the backup.
  if (state.table('node').get(replica.node)?.awaitsReport) return false

  return isReporting(state, replica) && hasAcknowledged(replica)
}

/**
 * Requests a new report from each selected replica, by raising its epoch. The epoch is a number
 * that the agent echoes in its reports, so all earlier reports stop counting as fresh.
 */
export function withNewEpoch(
  state: StateView,
  volume: Volume,
  isSelected: (replica: Replica) => boolean,
): Volume {
  const replicas = volume.status.replicas.map((replica): Replica => {
    if (!isSelected(replica) || replica.phase === 'Deleting' || lacksEpochs(replica)) return replica

    // Use the next generation of the node's desired state as the epoch. No old report can carry
    // that number, not even a report on an earlier replica on the same node.
    const generation = state.generations.get(replica.node)?.generation ?? 0
    return { ...replica, epoch: generation + 1 }
  })

  return { ...volume, status: { ...volume.status, replicas } }
}

/**
 * Whether the replica's agent reports without an epoch, the number that dates a report. Agents
 * before 0.5.0 do so, and their last report always has to count as fresh.
 */
export function lacksEpochs({ reportedAt, reportedEpoch }: Replica): boolean {
  return reportedAt !== undefined && reportedEpoch === undefined
}
