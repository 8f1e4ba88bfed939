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
import { dataReplicas, isCurrent } from '../../storage/replica/preconditions.ts'
import {
  hasUnrecordedWriter,
  withUnrecordedWriter,
  wouldHoldDeletion,
} from '../../storage/replica/unrecorded-writers.ts'
import {
  findReplica,
  putVolume,
  touchNodes,
  withoutAttachment,
  withReplicasDeleting,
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

  // A restored attachment would promote its node again, without the checks of an attach.
  for (const { node: attached } of stored.status.attachments ?? []) {
    const last = attached === node ? report : findReplica(stored, attached)
    const isObsolete =
      hasUnrecordedWriter(volume) || (attached === node && hasNewerEpoch(stored, node, report))
    const { quorum, role } = last?.replication ?? {}

    // A primary without quorum writes nothing now, but would resume once it regains quorum.
    const isInUse = role === 'Primary' && !(quorum === false && hasUnrecordedWriter(volume))
    if (!isObsolete || isInUse) continue

    volume = withoutAttachment(volume, attached)
    draft.touchNode(attached)
    draft.event('Warning', 'VolumeDetached', `volume/${name}`, `from ${attached}, after the backup`)
  }

  for (const dropped of findDroppedReplicas(state, stored, node, report)) {
    touchNodes(draft, volume)
    const retired = withReplicasDeleting(volume, (one) => one.node === dropped)
    volume = withoutAttachment(retired, dropped)

    const message = `${node} dropped the replica on ${dropped} after the backup`
    draft.event('Warning', 'ReplicaRetired', `volume/${name}`, message)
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

/**
 * The nodes whose replicas have left the volume since the backup. They must not become peers again:
 * DRBD 9 need not begin a data generation for writes that only a former peer misses, so it can take
 * their data for current, and resync from it.
 */
function findDroppedReplicas(
  state: StateView,
  volume: Volume,
  node: string,
  report: ObservedReplica,
): readonly string[] {
  const { disk, peers = [], quorum } = report.replication ?? {}
  const { initialized, move, rollback } = volume.status
  const copies = dataReplicas(volume).map((one) => one.node)
  if (!initialized || move || rollback || report.volumeUid !== contentUidOf(volume)) return []

  // On DRBD 8.4, the agent begins a generation itself when the peer changes.
  if (isLimitedToTwoNodes(state, volume)) return []

  // A node with an older configuration may simply not know of a replica yet.
  if (!copies.includes(node) || !hasNewerEpoch(volume, node, report)) return []

  // The node must have every write, and must not have been dropped itself.
  const reachesAll = peers.every((peer) => isLinked(peer) && peer.role !== 'Primary')
  if (disk !== 'UpToDate' || quorum === false || !reachesAll) return []

  // Their data stays until an administrator confirms the deletion.
  const members = [node, ...peers.map((peer) => peer.node)]
  return copies.filter((one) => !members.includes(one) && wouldHoldDeletion(state, volume, one))
}

/** Every detach begins an epoch. Without a newer one, the node has merely yet to promote. */
function hasNewerEpoch(volume: Volume, node: string, { epoch = 0 }: ObservedReplica): boolean {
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
