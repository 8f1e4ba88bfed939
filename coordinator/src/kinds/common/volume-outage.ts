/**
 * Decides from its replicas' reports whether a volume accepts writes. Findings, failure tolerance
 * and the Ready condition of VMs use this one answer.
 */
import { isDiskful, isRestoring, type Replica, type Volume } from '@keelson/shared/model'

/** The reason of a volume's Writable condition if no replica is known to have every write. */
export const NO_CURRENT_REPLICA = 'NoCurrentReplica'

/** Why a volume is out of service; undefined if it works, or is still being created or restored. */
export function whyVolumeUnavailable(volume: Volume): string | undefined {
  const { attachments = [], initialized, phase, replicas, rollback } = volume.status
  const isBeingFilled = !initialized || rollback !== undefined || isRestoring(volume)
  if (phase === 'Deleting' || (phase === 'Pending' && isBeingFilled)) return undefined

  const copies = replicas.filter(isDiskful)
  if (phase === 'Failed' || phase === 'Pending') {
    const details = copies.map(({ message, node, phase }) =>
      phase === 'Unknown' ? `${node} is offline` : `${node}: ${message || phase}`,
    )

    return ['no replica is usable', ...details].join('; ')
  }

  // Where it is attached, it does not help that another node could write.
  const users = replicas.filter(
    (replica) =>
      replica.phase !== 'Unknown' && attachments.some(({ node }) => node === replica.node),
  )

  const writers = users.length > 0 ? users : copies.filter((replica) => replica.phase === 'Ready')
  const obstacles = writers.map(whyCannotWrite)
  if (obstacles.every(Boolean)) return obstacles[0]

  // DRBD would write, but the safety rule promotes no replica.
  return volume.status.conditions.find(({ reason }) => reason === NO_CURRENT_REPLICA)?.message
}

/** Why no write completes on the replica's node, according to its last report. */
export function whyCannotWrite({ message, node, phase, replication }: Replica): string | undefined {
  if (!replication) return phase === 'Failed' ? `${node}: ${message}` : undefined
  if (replication.quorum === false) return `it has no quorum on ${node}`

  const { disk, peers, suspended } = replication

  // The agent ends the suspension for a snapshot by itself, even without a coordinator.
  const lasting = suspended.find((reason) => reason !== 'user')
  if (lasting) return `its I/O is suspended on ${node} (${lasting})`

  const reachesData = disk === 'UpToDate' || peers.some((peer) => peer.disk === 'UpToDate')
  return reachesData ? undefined : `${node} reaches no up-to-date replica`
}
