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
import { createDraft, isLimitedToTwoNodes, type StateView } from '../../../state/index.ts'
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
  const writers =
    report.replication && !isKnownRetired(stored, node, report)
      ? unrecordedWriters(stored, node, report.replication)
      : []

  for (const writer of writers) {
    volume = withUnrecordedWriter(volume, writer, stamp.now)
  }

  for (const peer of findFormerPeers(state, stored, node, report)) {
    volume = withFormerPeer(volume, node, peer, stamp.now)
    volume = withCurrent(volume, (replica) => isCurrent(replica) && replica.node !== peer)

    // The peer's next report shows whether it still has the old data.
    if (state.table('node').get(peer)?.awaitsReport) continue

    volume = withNewEpoch(state, volume, (replica) => replica.node === peer)
  }

  // A restored attachment would promote its node again, without the checks of an attach.
  for (const { node: attachedNode } of stored.status.attachments ?? []) {
    const lastKnown = attachedNode === node ? report : findReplica(stored, attachedNode)
    const mayBeStale = hasUnrecordedWriter(volume) || wasRemovedAfterBackup(volume, attachedNode)
    const isObsolete = mayBeStale || (attachedNode === node && hasNewerEpoch(stored, node, report))
    const { quorum, role } = lastKnown?.replication ?? {}

    // A primary without quorum writes nothing now, but would resume once it regains quorum.
    const isInUse = role === 'Primary' && !(quorum === false && mayBeStale)
    if (!isObsolete || isInUse) continue

    volume = withoutAttachment(volume, attachedNode)
    draft.touchNode(attachedNode)
    draft.event(
      'Warning',
      'VolumeDetached',
      `volume/${name}`,
      `from ${attachedNode}, after the backup`,
    )
  }

  if (volume !== stored) putVolume(draft, volume)
  return draft.decision({ name })
}

/**
 * Records a replica's reported DRBD role in two cases. A primary must be recorded before its node's
 * recovery ends. A demoted replica whose deletion is held never reports again, and would otherwise
 * count as a primary forever.
 */
function withReportedRole(volume: Volume, node: string, { replication }: ObservedReplica): Volume {
  const local = findReplica(volume, node)
  const isPrimary = replication?.role === 'Primary'
  if (!local || isPrimary === (local.replication?.role === 'Primary')) return volume
  if (!isPrimary && local.phase !== 'Deleting') return volume

  const { replication: _, ...rest } = local
  const reported = replication ? { ...rest, replication } : rest
  return withStatus(volume, {
    replicas: volume.status.replicas.map((replica) => (replica === local ? reported : replica)),
  })
}

/**
 * Marks replicas as outdated if the reporting node is up to date and no longer has them as peers.
 * They may have missed writes since the backup. DRBD keeps no bitmap for a removed peer, so no
 * report would show that.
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

/** The nodes whose data replicas this node has stopped replicating to since the backup. */
function findFormerPeers(
  state: StateView,
  volume: Volume,
  node: string,
  { knownPeers, volumeUid }: ObservedReplica,
): readonly string[] {
  if (!knownPeers || volumeUid !== contentUidOf(volume)) return []

  // A node that the backup does not list gets no desired state for the volume.
  if (!findReplica(volume, node)) return []

  // On DRBD 8.4, the agent begins a data generation itself when the peer changes.
  if (isLimitedToTwoNodes(state, volume)) return []

  // A node with an older configuration may simply not know of a replica yet.
  if (!hasNewerEpoch(volume, node, knownPeers)) return []

  const members = [node, ...knownPeers.nodes]
  return dataReplicas(volume)
    .map((replica) => replica.node)
    .filter((peer) => !members.includes(peer))
}

/**
 * Whether the node reports a newer epoch than the restored record has. Every detach begins an
 * epoch, so without a newer epoch an attached node has merely not been promoted yet.
 */
function hasNewerEpoch(
  volume: Volume,
  node: string,
  { epoch = 0 }: Pick<ObservedReplica, 'epoch'>,
): boolean {
  return epoch > (findReplica(volume, node)?.epoch ?? 0)
}

/**
 * Whether the report is about a replica that was already being deleted in the backup, and cannot
 * write. A replica that was added to the same node later would have a newer epoch.
 */
function isKnownRetired(volume: Volume, node: string, report: ObservedReplica): boolean {
  const { epoch, replication } = report
  const mayWrite = replication?.role === 'Primary' && replication.quorum !== false
  if (mayWrite || epoch === undefined) return false

  return findReplica(volume, node)?.phase === 'Deleting' && !hasNewerEpoch(volume, node, report)
}

/** The nodes that, by this node's report, may have writes unknown to the restored record. */
function unrecordedWriters(
  volume: Volume,
  node: string,
  replication: ReplicationState,
): readonly string[] {
  const { disk, peers, quorum, role } = replication
  const dataNodes = dataReplicas(volume).map((replica) => replica.node)

  if (!dataNodes.includes(node)) {
    const hasUnsentWrites = peers.some(
      (peer) => dataNodes.includes(peer.node) && !isLinked(peer) && peer.outOfSyncBytes > 0,
    )

    const isUnknownPrimary = role === 'Primary' && !findReplica(volume, node)
    const mayBeAhead = isUnknownPrimary || (disk === 'UpToDate' && hasUnsentWrites)
    return [...(mayBeAhead ? [node] : []), ...unrecordedCopiesInUse(volume, node, replication)]
  }

  // An unreachable peer may be writing, unless this node has quorum or, where DRBD reports no
  // quorum state, is the primary.
  const excludesOtherWriters = quorum ?? role === 'Primary'
  return peers
    .filter((peer) => !findReplica(volume, peer.node))
    .filter((peer) => (isLinked(peer) ? peer.role === 'Primary' : !excludesOtherWriters))
    .map((peer) => peer.node)
}

/**
 * The nodes with unrecorded replicas that take writes from a primary that has no recorded data
 * replica. They are in sync now, but the primary keeps writing, and may later reach only them.
 */
function unrecordedCopiesInUse(
  volume: Volume,
  node: string,
  { disk, peers, role }: ReplicationState,
): readonly string[] {
  const dataNodes = dataReplicas(volume).map((replica) => replica.node)
  const unlistedPeers = peers.filter((peer) => isLinked(peer) && !dataNodes.includes(peer.node))
  if (role !== 'Primary' && unlistedPeers.every((peer) => peer.role !== 'Primary')) return []

  // If a peer's replica was being deleted, only that peer's report shows whether it has a new one.
  const unrecorded = unlistedPeers.filter(
    (peer) => findReplica(volume, peer.node)?.phase !== 'Deleting',
  )

  return [{ node, disk }, ...unrecorded]
    .filter((replica) => replica.disk === 'UpToDate')
    .map((replica) => replica.node)
}
