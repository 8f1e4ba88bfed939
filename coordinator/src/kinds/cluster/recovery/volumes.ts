/**
 * Compares a restored volume with a node's first report on it. Since the backup, the volume may
 * have been detached, and written on nodes that its record does not list.
 */

import {
  contentUidOf,
  isLinked,
  isRetired,
  type ObservedReplica,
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
import { withNewEpoch } from '../../storage/replica/epochs.ts'
import { wasRemovedAfterBackup, withFormerPeer } from '../../storage/replica/former-peers.ts'
import { dataReplicas } from '../../storage/replica/preconditions.ts'
import { isDataStateKnown } from '../../storage/replica/report.ts'
import { soleCopyOn, withSoleCopy } from '../../storage/replica/sole-copies.ts'
import { findReplica, withStatus } from '../../storage/replica/status.ts'
import {
  hasUnrecordedWriter,
  isWriting,
  withUnrecordedWriter,
} from '../../storage/replica/unrecorded-writers.ts'
import { putVolume, withoutAttachment } from '../../storage/replica/volume-record.ts'
import { isReplaced, withWriter } from '../../storage/replica/writers.ts'

/**
 * Reconciles a restored volume with a node's report on its replica. Must run before the node gets
 * the restored desired state, which makes DRBD forget the peers that the backup does not list.
 */
export function decideRecoverReplica(
  state: StateView,
  command: CommandOf<'RecoverReplica'>,
): Decision {
  const { node, report, stamp } = command
  const draft = createDraft(state, stamp)
  const name = state.nodeIndex.volumeByUid(report.volumeUid) ?? ''
  const stored = state.volumes.get(name)
  if (!stored) return draft.decision({ name })

  let volume = withReportedWrites(withReportedRole(stored, node, report), command)

  // Flag the nodes that may have writes that the restored record does not know of.
  for (const writer of unrecordedWriters(stored, node, report)) {
    volume = withUnrecordedWriter(volume, writer, stamp.now)
  }

  // A peer that this node has dropped since the backup may have missed writes, so it is outdated.
  for (const peer of findFormerPeers(state, stored, node, report)) {
    volume = withFormerPeer(volume, node, peer, stamp.now)

    // The peer has to report whether it still has the old data.
    volume = withNewEpoch(state, volume, peer)
  }

  volume = detachObsoleteAttachments(draft, stored, volume, { node, report })

  // Epochs since the restore have skipped this node, so that the above could use the backup's.
  if (findReplica(volume, node)?.drbdNodeId !== undefined) {
    volume = withNewEpoch(state, volume, node)
  }

  if (volume !== stored) putVolume(draft, volume)
  return draft.decision({ name })
}

/** Lists the reporting node as a sole copy if it is writing, or has rejoined since the backup. */
function withReportedWrites(
  volume: Volume,
  { node, report, stamp }: CommandOf<'RecoverReplica'>,
): Volume {
  const replica = findReplica(volume, node)
  if (!replica || !volume.status.initialized || report.volumeUid !== contentUidOf(volume)) {
    return volume
  }

  // The retired source of a move is compared with no other, so the unknown writer leaves it out.
  const { knownPeers } = report
  const hasRejoined = knownPeers?.nodes.length && hasNewerEpoch(volume, node, knownPeers)
  if (hasRejoined && isRetired(volume, replica) && volume.status.move?.fromNode === node) {
    return withSoleCopy(volume, soleCopyOn(replica, 'Guarded', stamp.now))
  }

  // Its deletion is held, so nothing demotes it, and no other node may be attached.
  const unattached = { node, stage: 'Detaching', isUnconfirmed: true } as const
  if (replica.phase === 'Deleting') {
    return isWriting(report.replication) ? withWriter(volume, node, unattached) : volume
  }

  if (isWriting(report.replication)) {
    // It keeps its grant. Its peers must not refuse it for a failover before the backup.
    const copy = soleCopyOn(replica, report.copies ? 'Guarded' : 'Alone', stamp.now)
    const listed = withSoleCopy(volume, copy)
    return isReplaced(volume, node) ? withWriter(listed, node, unattached) : listed
  }

  return volume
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
    const isReportingNode = attachedNode === node

    // The attached node's data may be outdated if a node that the backup lacks may have written, or
    // if the attached node's replica was removed after the backup.
    const mayBeStale = hasUnrecordedWriter(volume) || wasRemovedAfterBackup(volume, attachedNode)

    // Every detach begins an epoch on the replica, so a newer epoch than the backup's may mean one.
    const mayHaveDetached = isReportingNode && hasNewerEpoch(stored, node, report)
    if (!mayBeStale && !mayHaveDetached) continue

    const lastKnown = isReportingNode ? report : findReplica(stored, attachedNode)
    if (mustStayAttached(lastKnown?.replication, mayBeStale)) continue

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
 * A DRBD Primary is using its volume, and so stays attached. The exception is a possibly stale
 * Primary without quorum: it writes nothing now, but would resume on stale data if it regained
 * quorum.
 */
function mustStayAttached(replication: ReplicationState | undefined, mayBeStale: boolean): boolean {
  const couldResumeOnStaleData = replication?.quorum === false && mayBeStale
  return replication?.role === 'Primary' && !couldResumeOnStaleData
}

/**
 * After a cluster restore, copies the DRBD state that `node` reports into the volume's record if
 * the node has been promoted, or if a replica that is being deleted can no longer write. All other
 * changes are left to the node's regular reports.
 */
function withReportedRole(volume: Volume, node: string, report: ObservedReplica): Volume {
  const local = findReplica(volume, node)

  // The peers have dropped a data replica that is being deleted, so it cannot regain
  // quorum. Its DRBD state is discarded, even if it is still Primary. A diskless client differs:
  // its peers keep it while it is Primary.
  const isRemovedData = local?.role !== 'Diskless' && wasAlreadyBeingDeleted(volume, node, report)
  const replication = isRemovedData ? undefined : report.replication

  const isPrimary = replication?.role === 'Primary'
  const wasPrimary = local?.replication?.role === 'Primary'
  if (!local || isPrimary === wasPrimary) return volume

  // While a replica's deletion awaits confirmation, the node does not report on it again. If its
  // demotion were not recorded now, it would count as Primary forever.
  const mustRecordNow = isPrimary || local.phase === 'Deleting'
  if (!mustRecordNow) return volume

  const { replication: _, ...rest } = local
  const reported = replication ? { ...rest, replication } : rest
  return withStatus(volume, {
    replicas: volume.status.replicas.map((replica) => (replica === local ? reported : replica)),
  })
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
function wasAlreadyBeingDeleted(volume: Volume, node: string, report: ObservedReplica): boolean {
  const { epoch, knownPeers, replication } = report
  const mayWrite = replication?.role === 'Primary' && replication.quorum !== false
  if (mayWrite || epoch === undefined) return false

  // A newer epoch (the replica's change counter) could mean that the old replica is gone, and that
  // the node was given a new replica after the backup.
  const isNewer = hasNewerEpoch(volume, node, knownPeers ?? report)
  return findReplica(volume, node)?.phase === 'Deleting' && !isNewer
}

/**
 * The nodes that may have writes unknown to the restored volume record, judging by the report of
 * `node`. The result can include `node` itself.
 */
function unrecordedWriters(
  volume: Volume,
  node: string,
  report: ObservedReplica,
): readonly string[] {
  if (wasAlreadyBeingDeleted(volume, node, report)) return []

  const shownByDrbd = report.replication ? writersByDrbdState(volume, node, report.replication) : []
  if (isDataStateKnown(report)) return shownByDrbd

  // After a boot or a disk failure, DRBD cannot rule out any writes. A later report cannot either,
  // because the restored desired state will have replaced the node's DRBD configuration by then.
  return [...shownByDrbd, ...writersByConfiguration(volume, node, report)]
}

/**
 * The nodes that the desired state of `node` has gained since the backup: the node itself if it got
 * a data replica, and otherwise its unrecorded peers on which DRBD does not report.
 */
function writersByConfiguration(
  volume: Volume,
  node: string,
  { knownPeers, replication, volumeUid }: ObservedReplica,
): readonly string[] {
  if (!knownPeers?.hasDisk || volumeUid !== contentUidOf(volume)) return []

  // An older configuration only lists replicas that were removed before the backup.
  if (!hasNewerEpoch(volume, node, knownPeers)) return []

  const hasRecordedData = dataReplicas(volume).some((replica) => replica.node === node)
  if (!hasRecordedData) return [node]

  const reportedPeers = replication?.peers.map((peer) => peer.node) ?? []
  return knownPeers.nodes.filter(
    (peer) => !findReplica(volume, peer) && !reportedPeers.includes(peer),
  )
}

/** The nodes that may have unrecorded writes, judging by the DRBD state that `node` reports. */
function writersByDrbdState(
  volume: Volume,
  node: string,
  replication: ReplicationState,
): readonly string[] {
  const hasRecordedData = dataReplicas(volume).some((replica) => replica.node === node)
  if (hasRecordedData) return unrecordedPeersThatMayWrite(volume, replication)

  // The record has no data replica on the reporting node, so that node is itself a suspect.
  const reportingNode = mayBeAheadOfRecord(volume, node, replication) ? [node] : []
  return [...reportingNode, ...unrecordedCopiesInUse(volume, node, replication)]
}

/**
 * Whether `node`, which has no data replica in the restored record, may have newer data than the
 * recorded replicas. It may if it is a Primary that the record does not list, or if it has writes
 * that a disconnected, recorded replica lacks.
 */
function mayBeAheadOfRecord(
  volume: Volume,
  node: string,
  { disk, peers, role }: ReplicationState,
): boolean {
  const recordedDataNodes = dataReplicas(volume).map((replica) => replica.node)
  const hasUnsentWrites = peers.some(
    (peer) => recordedDataNodes.includes(peer.node) && !isLinked(peer) && peer.outOfSyncBytes > 0,
  )

  const isUnknownPrimary = role === 'Primary' && !findReplica(volume, node)
  // An Outdated disk lacks some writes, but may still have others that the recorded replicas lack.
  const hasUsableData = disk === 'UpToDate' || disk === 'Outdated'
  return isUnknownPrimary || (hasUsableData && hasUnsentWrites)
}

/** The reporting node's DRBD peers that the restored record lacks, and that may be writing. */
function unrecordedPeersThatMayWrite(
  volume: Volume,
  { peers, quorum: hasQuorum, role }: ReplicationState,
): readonly string[] {
  // A disconnected peer's role is unknown. It is ruled out as a writer if this node has quorum or,
  // where DRBD reports no quorum state, if this node is the Primary.
  const isPrimary = role === 'Primary'
  const mayDisconnectedPeerWrite = !(hasQuorum ?? isPrimary)

  return peers
    .filter((peer) => !findReplica(volume, peer.node))
    .filter((peer) => (isLinked(peer) ? peer.role === 'Primary' : mayDisconnectedPeerWrite))
    .map((peer) => peer.node)
}

/**
 * After a cluster restore, finds replicas that the backup does not list but that may receive
 * writes. The candidates are the reporting `node`, which has no data replica in the backup, and its
 * connected peers.
 *
 * For example, the backup lists n1 and n2, but n3 was added later and is now Primary. Its writes
 * may later reach only unlisted replicas, so the unlisted nodes that are UpToDate are returned. If
 * no unlisted node is Primary, the result is empty.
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

  const hasUnlistedPrimary =
    role === 'Primary' || unlistedPeers.some((peer) => peer.role === 'Primary')
  if (!hasUnlistedPrimary) return []

  // `dataReplicas` omits replicas that are being deleted, so their nodes count as unlisted. Skip
  // them: only such a node's own report shows whether it still has the old replica or a new one.
  const peersNotBeingDeleted = unlistedPeers.filter(
    (peer) => findReplica(volume, peer.node)?.phase !== 'Deleting',
  )

  return [{ node, disk }, ...peersNotBeingDeleted]
    .filter((replica) => replica.disk === 'UpToDate')
    .map((replica) => replica.node)
}
