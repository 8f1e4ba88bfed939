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

/** Runs before the node gets the restored desired state, which makes DRBD forget unknown peers. */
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
    volume = withCurrent(volume, (one) => isCurrent(one) && one.node !== peer)

    // Its next report tells whether it still has the old data.
    if (state.table('node').get(peer)?.awaitsReport) continue

    volume = withNewEpoch(state, volume, (one) => one.node === peer)
  }

  // A restored attachment would promote its node again, without the checks of an attach.
  for (const { node: attached } of stored.status.attachments ?? []) {
    const last = attached === node ? report : findReplica(stored, attached)
    const mayBeStale = hasUnrecordedWriter(volume) || wasRemovedAfterBackup(volume, attached)
    const isObsolete = mayBeStale || (attached === node && hasNewerEpoch(stored, node, report))
    const { quorum, role } = last?.replication ?? {}

    // A primary without quorum writes nothing now, but would resume once it regains quorum.
    const isInUse = role === 'Primary' && !(quorum === false && mayBeStale)
    if (!isObsolete || isInUse) continue

    volume = withoutAttachment(volume, attached)
    draft.touchNode(attached)
    draft.event('Warning', 'VolumeDetached', `volume/${name}`, `from ${attached}, after the backup`)
  }

  if (volume !== stored) putVolume(draft, volume)
  return draft.decision({ name })
}

/**
 * A primary must be on record before its node stops being awaited. A replica whose deletion is held
 * never reports again, and would pass for a primary for ever.
 */
function withReportedRole(volume: Volume, node: string, { replication }: ObservedReplica): Volume {
  const own = findReplica(volume, node)
  const isPrimary = replication?.role === 'Primary'
  if (!own || isPrimary === (own.replication?.role === 'Primary')) return volume
  if (!isPrimary && own.phase !== 'Deleting') return volume

  const { replication: _, ...rest } = own
  const reported = replication ? { ...rest, replication } : rest
  return withStatus(volume, {
    replicas: volume.status.replicas.map((one) => (one === own ? reported : one)),
  })
}

/**
 * A replica that a node with data no longer has as its peer may have missed writes since the
 * backup. DRBD keeps no bitmap for it, so no report would show that.
 */
function withoutBypassedReplicas(
  volume: Volume,
  node: string,
  { replication }: ObservedReplica,
): Volume {
  const hasData = dataReplicas(volume).some((one) => one.node === node)
  if (!hasData || !volume.status.initialized || replication?.disk !== 'UpToDate') return volume

  const configured = [node, ...replication.peers.map((peer) => peer.node)]
  const isBypassed = (one: Replica): boolean => isCurrent(one) && !configured.includes(one.node)
  if (!dataReplicas(volume).some(isBypassed)) return volume

  return withCurrent(volume, (one) => isCurrent(one) && !isBypassed(one))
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
    .map((one) => one.node)
    .filter((one) => !members.includes(one))
}

/** Every detach begins an epoch. Without a newer one, the node has merely yet to promote. */
function hasNewerEpoch(
  volume: Volume,
  node: string,
  { epoch = 0 }: Pick<ObservedReplica, 'epoch'>,
): boolean {
  return epoch > (findReplica(volume, node)?.epoch ?? 0)
}

/** The backup has judged this replica. A later one on its node would have a newer epoch. */
function isKnownRetired(volume: Volume, node: string, report: ObservedReplica): boolean {
  const { epoch, replication } = report
  const mayWrite = replication?.role === 'Primary' && replication.quorum !== false
  if (mayWrite || epoch === undefined) return false

  return findReplica(volume, node)?.phase === 'Deleting' && !hasNewerEpoch(volume, node, report)
}

function unrecordedWriters(
  volume: Volume,
  node: string,
  replication: ReplicationState,
): readonly string[] {
  const { disk, peers, quorum, role } = replication
  const copies = dataReplicas(volume).map((one) => one.node)

  if (!copies.includes(node)) {
    const hasUnsent = peers.some(
      (one) => copies.includes(one.node) && !isLinked(one) && one.outOfSyncBytes > 0,
    )

    const isUnknownPrimary = role === 'Primary' && !findReplica(volume, node)
    const mayBeAhead = isUnknownPrimary || (disk === 'UpToDate' && hasUnsent)
    return [...(mayBeAhead ? [node] : []), ...unrecordedCopiesInUse(volume, node, replication)]
  }

  // A peer that is out of reach may be writing, unless this node is, or has the quorum.
  const excludesOthers = quorum ?? role === 'Primary'
  return peers
    .filter((peer) => !findReplica(volume, peer.node))
    .filter((peer) => (isLinked(peer) ? peer.role === 'Primary' : !excludesOthers))
    .map((peer) => peer.node)
}

/**
 * The unrecorded copies that take writes from a primary without a recorded copy. They are in sync
 * now, but the primary writes on after this report, and may reach only them.
 */
function unrecordedCopiesInUse(
  volume: Volume,
  node: string,
  { disk, peers, role }: ReplicationState,
): readonly string[] {
  const copies = dataReplicas(volume).map((one) => one.node)
  const others = peers.filter((peer) => isLinked(peer) && !copies.includes(peer.node))
  if (role !== 'Primary' && others.every((peer) => peer.role !== 'Primary')) return []

  // Only its own report tells whether a retired replica's node has got a new one since.
  const unrecorded = others.filter((peer) => findReplica(volume, peer.node)?.phase !== 'Deleting')
  return [{ node, disk }, ...unrecorded]
    .filter((one) => one.disk === 'UpToDate')
    .map((one) => one.node)
}
