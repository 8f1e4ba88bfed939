/**
 * Compares a restored volume with a node's first report on it. Since the backup, the volume may
 * have been detached, and written on nodes that its record does not list.
 */
import {
  isLinked,
  type ObservedReplica,
  type ReplicationState,
  type Volume,
} from '@keelson/shared/model'
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { dataReplicas } from '../../storage/replica/preconditions.ts'
import { findReplica, putVolume, withoutAttachment } from '../../storage/replica/volume-record.ts'
import { withUnrecordedWriter } from '../../storage/volume/unrecorded-writers.ts'

/** Runs before the node gets the restored desired state, which makes DRBD forget unknown peers. */
export function decideRecoverReplica(
  state: StateView,
  { node, report, stamp }: CommandOf<'RecoverReplica'>,
): Decision {
  const draft = createDraft(state, stamp)
  const name = state.nodeIndex.volumeByUid(report.volumeUid) ?? ''
  const stored = state.volumes.get(name)
  if (!stored || !report.replication) return draft.decision({ name })

  let volume = stored
  for (const writer of unrecordedWriters(stored, node, report.replication)) {
    volume = withUnrecordedWriter(volume, writer, stamp.now)
  }

  // The restored attachment would promote the node again, without the checks of an attach.
  if (wasDetached(stored, node, report)) {
    volume = withoutAttachment(volume, node)
    draft.touchNode(node)
    draft.event('Warning', 'VolumeDetached', `volume/${name}`, `from ${node}, after the backup`)
  }

  if (volume !== stored) putVolume(draft, volume)
  return draft.decision({ name })
}

/** Every detach begins an epoch. Without a newer one, the node has merely yet to promote. */
function wasDetached(
  volume: Volume,
  node: string,
  { epoch = 0, replication }: ObservedReplica,
): boolean {
  const isAttached = volume.status.attachments?.some((one) => one.node === node) ?? false
  const hasNewerEpoch = epoch > (findReplica(volume, node)?.epoch ?? 0)

  return isAttached && hasNewerEpoch && replication?.role === 'Secondary'
}

function unrecordedWriters(
  volume: Volume,
  node: string,
  { disk, peers, quorum, role }: ReplicationState,
): readonly string[] {
  const copies = dataReplicas(volume).map((one) => one.node)

  if (!copies.includes(node)) {
    const hasUnsent = peers.some(
      (one) => copies.includes(one.node) && !isLinked(one) && one.outOfSyncBytes > 0,
    )
    const isUnknownPrimary = role === 'Primary' && !findReplica(volume, node)
    return isUnknownPrimary || (disk === 'UpToDate' && hasUnsent) ? [node] : []
  }

  // A peer that is out of reach may be writing, unless this node is, or has the quorum.
  const excludesOthers = quorum ?? role === 'Primary'
  return peers
    .filter((peer) => !findReplica(volume, peer.node))
    .filter((peer) => (isLinked(peer) ? peer.role === 'Primary' : !excludesOthers))
    .map((peer) => peer.node)
}
