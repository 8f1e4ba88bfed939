/**
 * A diskless primary rejects older data, but forgets its data generation when it reboots. Without
 * quorum, it would then write to whichever replica it reaches first.
 */
import { isDiskful, type Replica, type Volume } from '@keelson/shared/model'
import { type Draft, needsQuorum } from '../../../state/index.ts'
import { dataReplicas, hasSynced, isCurrent } from '../replica/preconditions.ts'
import { volumeSubject, withoutAttachment } from '../replica/volume-record.ts'

/** Ends such a node's attachment if a replica may be stale, so that it has to attach again. */
export function detachRestartedClient(
  draft: Draft,
  volume: Volume,
  before: Replica,
  after: Replica,
): Volume {
  const { node } = after
  const wasDemoted = before.replication?.role === 'Primary' && after.replication?.role !== 'Primary'
  const isAttached = volume.status.attachments?.some((one) => one.node === node)
  if (!wasDemoted || !isAttached || isDiskful(after) || needsQuorum(draft.state, volume)) {
    return volume
  }

  // The new report shows no connections yet, so only the earlier verdict tells replicas apart.
  const stored = draft.state.volumes.get(volume.meta.name) ?? volume
  const stale = dataReplicas(stored).find((one) => hasSynced(one) && !isCurrent(one))
  if (!stale) return volume

  const message = `from ${node}, which restarted while the replica on ${stale.node} may be outdated`
  draft.event('Warning', 'VolumeDetached', volumeSubject(volume), message)
  draft.touchNode(node)
  return withoutAttachment(volume, node)
}
