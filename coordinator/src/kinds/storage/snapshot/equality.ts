/**
 * Determines whether the replicas of a snapshot are identical, so that a restore needs no initial
 * sync.
 */
import type { SnapshotMoment, Volume } from '@keelson/shared/model'
import { dataReplicas, type StateView } from '../../../state/index.ts'
import { isConnected, outOfSyncBytes } from '../replica/connections.ts'

/**
 * Whether a snapshot that has just been taken of the volume is the same on every node. Each
 * primary must have confirmed that I/O was suspended, and no difference may be known.
 */
export function provesReplicasIdentical(
  state: StateView,
  volume: Volume,
  moment: SnapshotMoment,
): boolean {
  const { attachments = [] } = volume.status
  if (!attachments.every(({ node }) => moment.confirmedNodes?.includes(node))) return false

  // With protocols A and B a write completes before it is on the peers' disks.
  const { protocol = 'C' } = state.classes.get(volume.spec.storageClass)?.spec.replication ?? {}
  if (protocol !== 'C') return false

  const replicas = dataReplicas(volume)
  return replicas.every((replica) =>
    replicas.every(
      ({ node }) =>
        node === replica.node ||
        (isConnected(replica, node) && outOfSyncBytes(replica, node) === 0),
    ),
  )
}
