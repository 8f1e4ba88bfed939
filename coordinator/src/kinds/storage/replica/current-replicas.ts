/**
 * Decides which replicas are current: known to have every acknowledged write. A replica stays
 * current while its reports show that no writer can have written without it, and becomes current
 * again only by proof.
 */
import {
  type PossibleWriter,
  type Replica,
  type Volume,
  wasProvisioned,
} from '@keelson/shared/model'
import { membershipOf, type StateView } from '../../../state/index.ts'
import {
  hasComparedWith,
  isConnected,
  isQuorate,
  lastKnownState,
  seesUpToDate,
  unsentBytes,
} from './connections.ts'
import { hasAcknowledged, isFresh, isReporting } from './epochs.ts'
import { holdsMajority, keptQuorumAlone, writesNeedQuorum } from './possible-writers.ts'
import { dataReplicas, hasSynced, isCurrent } from './preconditions.ts'
import { isConfirmedOff } from './unreachable-node.ts'

/**
 * Updates which replicas are current. `reconnected` names a node whose agent has just begun a
 * session, so that its reports have a gap.
 */
export function updateCurrentReplicas(
  state: StateView,
  volume: Volume,
  reconnected?: string,
): Volume {
  let judged = withCurrent(
    volume,
    (replica) =>
      isCurrent(replica) && staysCurrent(state, volume, replica, replica.node === reconnected),
  )

  // Each proof can lead to another, for the peers of the proven replica.
  for (;;) {
    const proven = dataReplicas(judged).find(
      (replica) => !isCurrent(replica) && isProvenCurrent(state, judged, replica),
    )
    if (!proven) return judged

    judged = withCurrent(judged, (replica) => replica === proven || isCurrent(replica))
  }
}

/** Marks the selected data replicas as current, and all other data replicas as not current. */
export function withCurrent(volume: Volume, isSelected: (replica: Replica) => boolean): Volume {
  const diskful = dataReplicas(volume)
  const replicas = volume.status.replicas.map((replica): Replica => {
    if (!diskful.includes(replica)) return replica

    const { quorumHistory, ...current } = replica
    if (isSelected(replica)) return quorumHistory ? current : replica
    if (!isCurrent(replica)) return replica
    return { ...current, quorumHistory: wasProvisioned(replica) ? 'Absent' : 'Unsynced' }
  })

  return { ...volume, status: { ...volume.status, replicas } }
}

/** Whether the replica was judged on a report that is newer than a released writer's writes. */
export function isJudgedAfter(volume: Volume, replica: Replica, writer: PossibleWriter): boolean {
  return isVouchedFor(volume, replica, writer) || hasAcknowledged(replica)
}

/** Whether a released writer's current replica is this replica, or reports it as UpToDate. */
export function isVouchedFor(volume: Volume, replica: Replica, writer: PossibleWriter): boolean {
  const writerReplica = dataReplicas(volume).find(({ node }) => node === writer.node)
  if (writer.stage !== 'Released' || !writerReplica || !isCurrent(writerReplica)) return false

  return writerReplica.node === replica.node || seesUpToDate(writerReplica, replica.node)
}

/** The data replicas on other nodes, except for a node whose writes are being discarded. */
export function otherDataReplicas(volume: Volume, replica: Replica): readonly Replica[] {
  const { discardingNode } = volume.status
  return dataReplicas(volume).filter(({ node }) => node !== replica.node && node !== discardingNode)
}

/** Whether the DRBD bitmap of `other` shows writes that `replica` lacks. */
export function reportsWritesFor(state: StateView, other: Replica, replica: Replica): boolean {
  if (unsentBytes(other, replica.node) === 0) return false

  // The two reports contradict each other. Ignore the bitmap only if `other` has stopped reporting
  // while `replica` still reports.
  if (isConnected(replica, other.node)) {
    return isReporting(state, other) || !isReporting(state, replica)
  }

  // A primary that loses quorum marks its pending writes, which it has never acknowledged.
  return !isQuorate(state, replica)
}

function staysCurrent(
  state: StateView,
  volume: Volume,
  replica: Replica,
  hasReportGap: boolean,
): boolean {
  if (!hasUsableData(volume, replica)) return false

  // The cluster state may not know of every past writer, for example after a restore.
  const wroteUnrecorded = (other: Replica): boolean =>
    isCurrent(other) &&
    !volume.status.writers?.some(({ node }) => node === other.node) &&
    reportsWritesFor(state, other, replica)
  if (otherDataReplicas(volume, replica).some(wroteUnrecorded)) return false

  return otherWriters(state, volume, replica).every((writer) =>
    keepsUpWith(state, volume, replica, writer, hasReportGap),
  )
}

function hasUsableData(volume: Volume, replica: Replica): boolean {
  if (replica.node === volume.status.discardingNode || !hasSynced(replica)) return false

  // A primary that has lost its disk goes on writing to its peers.
  const { disk, role } = replica.replication ?? {}
  return role === 'Primary' ? disk === 'UpToDate' : disk !== 'Outdated'
}

/** The other nodes whose writes the replica could miss. */
function otherWriters(
  state: StateView,
  volume: Volume,
  replica: Replica,
): readonly PossibleWriter[] {
  const { discardingNode, writers = [] } = volume.status

  return writers.filter(({ node, stage, wasOutvoted }) => {
    if (node === replica.node || node === discardingNode) return false
    return stage === 'Released' || !(wasOutvoted || isConfirmedOff(state, volume, node))
  })
}

/** Whether the writer cannot have acknowledged a write without the replica. */
function keepsUpWith(
  state: StateView,
  volume: Volume,
  replica: Replica,
  writer: PossibleWriter,
  hasReportGap: boolean,
): boolean {
  if (isVouchedFor(volume, replica, writer)) return true
  if (!writesNeedQuorum(state, volume, writer)) return wasLastSeenBy(volume, replica, writer)

  // Without an unbroken series of reports, the replica may have been away and come back.
  if (hasReportGap || !isReporting(state, replica) || replica.replication?.disk !== 'UpToDate') {
    return false
  }

  // Either the replica receives the writes, or its majority leaves the writer without quorum.
  if (isConnected(replica, writer.node)) return true
  return holdsMajority(replica, writer.memberships) && !keptQuorumAlone(volume, writer)
}

/**
 * Without quorum only the writer knows who has its writes, so its last report decides. A takeover
 * then needs fencing, which gives up whatever the node wrote alone after that report.
 */
function wasLastSeenBy(volume: Volume, replica: Replica, writer: PossibleWriter): boolean {
  const writerReplica = volume.status.replicas.find(({ node }) => node === writer.node)
  const lastState = writerReplica && lastKnownState(writerReplica)
  if (!writerReplica || !lastState) return true

  // A writer that has released the volume is judged by its latest report, not by the state saved
  // before it lost its disk. The disk may be missing only briefly, and the node will report again.
  const isReleased = writer.stage === 'Released'
  return isConnected(
    isReleased ? writerReplica : { ...writerReplica, replication: lastState },
    replica.node,
  )
}

function isProvenCurrent(state: StateView, volume: Volume, replica: Replica): boolean {
  if (!isFresh(state, replica) || replica.replication?.disk !== 'UpToDate') return false
  if (!hasUsableData(volume, replica)) return false

  // After a restore, the report on record is as old as the backup.
  if (state.table('node').get(replica.node)?.awaitsReport) return false

  // The only replica is current by definition, and so is the attached primary.
  const others = otherDataReplicas(volume, replica)
  if (others.length === 0 || isSoleActivePrimary(volume, replica)) return true

  // The remaining proofs hold only if the replica cannot miss the next write.
  if (!staysCurrent(state, volume, replica, false)) return false

  return (
    volume.status.replicas.some((peer) => isInSyncWithCurrent(state, volume, replica, peer)) ||
    others.every(({ node }) => hasComparedWith(replica, node)) ||
    hasTrustedQuorum(state, volume, replica)
  )
}

/** Whether the replica's node is the only attached one, and DRBD lets it write. */
function isSoleActivePrimary({ status }: Volume, { node, replication }: Replica): boolean {
  const isOnlyAttachedNode =
    status.attachments?.every((attachment) => attachment.node === node) ?? false

  return isOnlyAttachedNode && replication?.role === 'Primary' && replication.quorum !== false
}

/** DRBD compares data generations when two nodes connect, and resyncs or outdates the older one. */
function isInSyncWithCurrent(
  state: StateView,
  volume: Volume,
  replica: Replica,
  peer: Replica,
): boolean {
  if (!isConnected(replica, peer.node)) return false

  // This also holds for a diskless primary, which remembers the data generation that it wrote.
  const peerAgrees = isFresh(state, peer) && seesUpToDate(peer, replica.node)
  if (isSoleActivePrimary(volume, peer) && peerAgrees && isQuorate(state, replica)) return true

  if (!otherDataReplicas(volume, replica).includes(peer) || !isCurrent(peer)) return false
  if (!seesUpToDate(replica, peer.node)) return false

  // The peer's last report may be older than another node's writes.
  return otherWriters(state, volume, peer).length === 0
}

/** Any two quorums of the same voters overlap, so a stale replica cannot have a trusted quorum. */
function hasTrustedQuorum(state: StateView, volume: Volume, replica: Replica): boolean {
  const { isQuorumUntrusted, writers = [] } = volume.status
  const membership = membershipOf(state, volume)
  if (isQuorumUntrusted || !membership.hasQuorum) return false

  const allWritesNeedQuorum = writers.every(
    (writer) => writer.wasOutvoted || writesNeedQuorum(state, volume, writer),
  )
  if (!allWritesNeedQuorum) return false

  return isQuorate(state, replica) && holdsMajority(replica, [membership])
}
