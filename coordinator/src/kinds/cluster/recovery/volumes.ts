/**
 * Compares a restored volume with a node's first report on it. Since the backup, the volume may
 * have been detached, and written on nodes that its record does not list.
 */
import {
  contentUidOf,
  isLinked,
  type ObservedReplica,
  type Replica,
  type ReplicationState,
  type Volume,
} from '@keelson/shared/model'
import {
  createDraft,
  type Draft,
  isLimitedToTwoNodes,
  type StateView,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { withCurrent } from '../../storage/replica/current-replicas.ts'
import { withNewEpoch } from '../../storage/replica/epochs.ts'
import { wasRemovedAfterBackup, withFormerPeer } from '../../storage/replica/former-peers.ts'
import { dataReplicas, isCurrent } from '../../storage/replica/preconditions.ts'
import {
  hasUnrecordedWriter,
  withUnrecordedWriter,
} from '../../storage/replica/unrecorded-writers.ts'
import {
  findReplica,
  putVolume,
  withoutAttachment,
  withStatus,
} from '../../storage/replica/volume-record.ts'

/**
 * Reconciles a restored volume with a node's report on its replica. Must run before the node gets
 * the restored desired state, which makes DRBD forget the peers that the backup does not list.
 */
export function decideRecoverReplica(
  state: StateView,
  { node, report, stamp }: CommandOf<'RecoverReplica'>,
): Decision {
  const draft = createDraft(state, stamp)
  const name = state.nodeIndex.volumeByUid(report.volumeUid) ?? ''
  const stored = state.volumes.get(name)
  if (!stored) return draft.decision({ name })

  let volume = withoutBypassedReplicas(withReportedRole(stored, node, report), node, report)

  // Flag the nodes that may have writes that the restored record does not know of.
  const writers =
    report.replication && !isKnownRetired(stored, node, report)
      ? unrecordedWriters(stored, node, report.replication)
      : []

  for (const writer of writers) {
    volume = withUnrecordedWriter(volume, writer, stamp.now)
  }

  // A peer that this node has dropped since the backup may have missed writes, so it is outdated.
  for (const peer of findFormerPeers(state, stored, node, report)) {
    volume = withFormerPeer(volume, node, peer, stamp.now)
    volume = withCurrent(volume, (replica) => isCurrent(replica) && replica.node !== peer)

    // The peer's next report shows whether it still has the old data. A new epoch requests that
    // report, which is unnecessary if the peer's first report is still to come.
    if (state.table('node').get(peer)?.awaitsReport) continue

    volume = withNewEpoch(state, volume, (replica) => replica.node === peer)
  }

  volume = detachObsoleteAttachments(draft, stored, volume, { node, report })
  if (volume !== stored) putVolume(draft, volume)
  return draft.decision({ name })
}

/**
 * Returns the volume without the restored attachments that may have ended since the backup. Such an
 * attachment would promote its node to DRBD Primary again, without the safety checks of an attach.
 * `stored` is the record before the node's report, and `reconciled` has the report's findings.
 */
function detachObsoleteAttachments(
  draft: Draft,
  stored: Volume,
  reconciled: Volume,
  { node, report }: Pick<CommandOf<'RecoverReplica'>, 'node' | 'report'>,
): Volume {
  let volume = reconciled
  for (const { node: attachedNode } of stored.status.attachments ?? []) {
    // An attachment is obsolete if its node may have stale data, or if the node reports a newer
    // epoch than the backup has: every detach increments the epoch.
    const mayBeStale = hasUnrecordedWriter(volume) || wasRemovedAfterBackup(volume, attachedNode)
    const isObsolete = mayBeStale || (attachedNode === node && hasNewerEpoch(stored, node, report))

    // A Primary is using the volume, and stays attached. The exception is a possibly stale Primary
    // without quorum: it writes nothing now, but would resume on stale data if it regained quorum.
    const lastKnown = attachedNode === node ? report : findReplica(stored, attachedNode)
    const { quorum, role } = lastKnown?.replication ?? {}
    const isInUse = role === 'Primary' && !(quorum === false && mayBeStale)
    if (!isObsolete || isInUse) continue

    volume = withoutAttachment(volume, attachedNode)
    draft.touchNode(attachedNode)
    draft.event(
      'Warning',
      'VolumeDetached',
      `volume/${stored.meta.name}`,
      `from ${attachedNode}, after the backup`,
    )
  }

  return volume
}

/**
 * Returns the restored volume with the DRBD state that `node` reports, if the node's role has
 * changed in a way that cannot wait for a regular report. Otherwise returns the volume unchanged.
 */
function withReportedRole(volume: Volume, node: string, { replication }: ObservedReplica): Volume {
  const local = findReplica(volume, node)
  const isPrimary = replication?.role === 'Primary'
  if (!local || isPrimary === (local.replication?.role === 'Primary')) return volume

  // A promotion must be recorded before the node's recovery ends. A demotion matters only for a
  // replica that is being deleted: while that deletion awaits confirmation, the replica is not
  // reported again, and would count as Primary forever.
  if (!isPrimary && local.phase !== 'Deleting') return volume

  const { replication: _, ...rest } = local
  const reported = replication ? { ...rest, replication } : rest
  return withStatus(volume, {
    replicas: volume.status.replicas.map((replica) => (replica === local ? reported : replica)),
  })
}

/**
 * Returns the restored volume with those replicas marked as outdated that `node`, which is
 * UpToDate, no longer has as DRBD peers. Writes since the backup may have bypassed them. DRBD keeps
 * no bitmap for a removed peer, so no report would show them as out of sync.
 */
function withoutBypassedReplicas(
  volume: Volume,
  node: string,
  { replication }: ObservedReplica,
): Volume {
  const hasData = dataReplicas(volume).some((replica) => replica.node === node)
  if (!hasData || !volume.status.initialized || replication?.disk !== 'UpToDate') return volume

  const configured = [node, ...replication.peers.map((peer) => peer.node)]
  const isBypassed = (replica: Replica): boolean =>
    isCurrent(replica) && !configured.includes(replica.node)
  if (!dataReplicas(volume).some(isBypassed)) return volume

  return withCurrent(volume, (replica) => isCurrent(replica) && !isBypassed(replica))
}

/**
 * The nodes that have a data replica in the restored record, but that `node` has removed from its
 * DRBD configuration since the backup. `knownPeers` is that configuration, as `node` reports it.
 */
function findFormerPeers(
  state: StateView,
  volume: Volume,
  node: string,
  { knownPeers, volumeUid }: ObservedReplica,
): readonly string[] {
  if (!knownPeers || volumeUid !== contentUidOf(volume)) return []

  // A node that the backup does not list gets no desired state for the volume.
  if (!findReplica(volume, node)) return []

  // DRBD 8.4 needs no such tracking: when the peer changes, the agent starts a new DRBD data
  // generation by itself.
  if (isLimitedToTwoNodes(state, volume)) return []

  // A missing peer proves a removal only if the node's configuration is newer than the backup. With
  // an older configuration, the node may simply not have learned of that replica yet.
  if (!hasNewerEpoch(volume, node, knownPeers)) return []

  const members = [node, ...knownPeers.nodes]
  return dataReplicas(volume)
    .map((replica) => replica.node)
    .filter((peer) => !members.includes(peer))
}

/**
 * Whether the node reports a higher epoch for its replica than the restored record has. The epoch
 * is a counter that the coordinator raises on changes such as a detach, so a higher value means
 * that the node has seen a change made after the backup.
 */
function hasNewerEpoch(
  volume: Volume,
  node: string,
  { epoch = 0 }: Pick<ObservedReplica, 'epoch'>,
): boolean {
  return epoch > (findReplica(volume, node)?.epoch ?? 0)
}

/**
 * Whether the report is about a replica that was already being deleted at the time of the backup,
 * and that cannot write.
 */
function isKnownRetired(volume: Volume, node: string, report: ObservedReplica): boolean {
  const { epoch, replication } = report
  const mayWrite = replication?.role === 'Primary' && replication.quorum !== false
  if (mayWrite || epoch === undefined) return false

  // A newer epoch (the replica's change counter) could mean that the old replica is gone, and that
  // the node was given a new replica after the backup.
  return findReplica(volume, node)?.phase === 'Deleting' && !hasNewerEpoch(volume, node, report)
}

/**
 * The nodes that may have writes unknown to the restored volume record, judging by the DRBD state
 * that `node` reports. The result can include `node` itself.
 */
function unrecordedWriters(
  volume: Volume,
  node: string,
  replication: ReplicationState,
): readonly string[] {
  const { disk, peers, quorum, role } = replication
  const recordedDataNodes = dataReplicas(volume).map((replica) => replica.node)

  // If the record has no data replica on the reporting node, that node is itself suspect: it may be
  // an unknown Primary, or have writes that a disconnected, recorded replica lacks.
  if (!recordedDataNodes.includes(node)) {
    const hasUnsentWrites = peers.some(
      (peer) => recordedDataNodes.includes(peer.node) && !isLinked(peer) && peer.outOfSyncBytes > 0,
    )

    const isUnknownPrimary = role === 'Primary' && !findReplica(volume, node)
    const mayBeAhead = isUnknownPrimary || (disk === 'UpToDate' && hasUnsentWrites)
    return [...(mayBeAhead ? [node] : []), ...unrecordedCopiesInUse(volume, node, replication)]
  }

  // Otherwise, check the node's peers that the record does not list. A connected peer is a writer
  // if it is Primary. A disconnected peer may be writing, unless this node rules that out by having
  // quorum or, where DRBD reports no quorum state, by being Primary itself.
  const excludesOtherWriters = quorum ?? role === 'Primary'
  return peers
    .filter((peer) => !findReplica(volume, peer.node))
    .filter((peer) => (isLinked(peer) ? peer.role === 'Primary' : !excludesOtherWriters))
    .map((peer) => peer.node)
}

/**
 * Finds the UpToDate replicas that the restored record does not list, among `node` and its
 * connected peers, and returns their nodes. The record has no data replica on `node`.
 *
 * These replicas matter only while the Primary is also on a node without a recorded data replica.
 * They are in sync now, but that Primary keeps writing, and its writes may later reach only them.
 */
function unrecordedCopiesInUse(
  volume: Volume,
  node: string,
  { disk, peers, role }: ReplicationState,
): readonly string[] {
  const recordedDataNodes = dataReplicas(volume).map((replica) => replica.node)
  const unlistedPeers = peers.filter(
    (peer) => isLinked(peer) && !recordedDataNodes.includes(peer.node),
  )
  if (role !== 'Primary' && unlistedPeers.every((peer) => peer.role !== 'Primary')) return []

  // Skip a peer whose recorded replica was being deleted. Only that peer's own report can show
  // whether it still has the old replica or has been given a new one.
  const unrecorded = unlistedPeers.filter(
    (peer) => findReplica(volume, peer.node)?.phase !== 'Deleting',
  )

  return [{ node, disk }, ...unrecorded]
    .filter((replica) => replica.disk === 'UpToDate')
    .map((replica) => replica.node)
}
