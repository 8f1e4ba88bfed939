/**
 * Who is current, which means having every acknowledged write. A replica stays current while its
 * reports show that no writer can have written without it, and becomes current again only by proof.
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
 * session, before which anything may have happened to it.
 */
export function judgeReplicas(state: StateView, volume: Volume, reconnected?: string): Volume {
  let judged = withCurrent(
    volume,
    (one) => isCurrent(one) && staysCurrent(state, volume, one, one.node === reconnected),
  )

  // Each proof can lead to another, for the peers of the proven replica.
  for (;;) {
    const proven = dataReplicas(judged).find(
      (one) => !isCurrent(one) && isProvenCurrent(state, judged, one),
    )
    if (!proven) return judged

    judged = withCurrent(judged, (one) => one === proven || isCurrent(one))
  }
}

/** The volume in which exactly the selected data replicas are current. */
export function withCurrent(volume: Volume, isSelected: (replica: Replica) => boolean): Volume {
  const copies = dataReplicas(volume)
  const replicas = volume.status.replicas.map((replica): Replica => {
    if (!copies.includes(replica)) return replica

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

/** Whether a released writer that has every write reports that the replica is equal to its own. */
export function isVouchedFor(volume: Volume, replica: Replica, writer: PossibleWriter): boolean {
  const own = dataReplicas(volume).find(({ node }) => node === writer.node)
  if (writer.stage !== 'Released' || !own || !isCurrent(own)) return false

  return own.node === replica.node || seesUpToDate(own, replica.node)
}

/** The other data replicas whose writes have not been given up. */
export function rivalsOf(volume: Volume, own: Replica): readonly Replica[] {
  const { discardingNode } = volume.status
  return dataReplicas(volume).filter(({ node }) => node !== own.node && node !== discardingNode)
}

/** Whether DRBD's bitmap on another replica shows writes that this one lacks. */
export function reportsWritesFor(state: StateView, other: Replica, own: Replica): boolean {
  if (unsentBytes(other, own.node) === 0) return false

  // One of the two reports is out of date. That is the other's only if its agent is gone.
  if (isConnected(own, other.node)) return isReporting(state, other) || !isReporting(state, own)

  // A primary that loses quorum marks its pending writes, which it has never acknowledged.
  return !isQuorate(state, own)
}

function staysCurrent(state: StateView, volume: Volume, own: Replica, hasGap: boolean): boolean {
  if (!hasUsableData(volume, own)) return false

  // The cluster state may not know of every past writer, for example after a restore.
  const wroteUnrecorded = (other: Replica): boolean =>
    isCurrent(other) &&
    !volume.status.writers?.some(({ node }) => node === other.node) &&
    reportsWritesFor(state, other, own)
  if (rivalsOf(volume, own).some(wroteUnrecorded)) return false

  return writersBesides(state, volume, own).every((writer) =>
    keepsUpWith(state, volume, own, writer, hasGap),
  )
}

function hasUsableData(volume: Volume, own: Replica): boolean {
  if (own.node === volume.status.discardingNode || !hasSynced(own)) return false

  // A primary that has lost its disk goes on writing to its peers.
  const { disk, role } = own.replication ?? {}
  return role === 'Primary' ? disk === 'UpToDate' : disk !== 'Outdated'
}

/** The other nodes whose writes the replica could miss. */
function writersBesides(state: StateView, volume: Volume, own: Replica): readonly PossibleWriter[] {
  const { discardingNode, writers = [] } = volume.status

  return writers.filter(({ node, stage, wasOutvoted }) => {
    if (node === own.node || node === discardingNode) return false
    return stage === 'Released' || !(wasOutvoted || isConfirmedOff(state, volume, node))
  })
}

/** Whether the writer cannot have acknowledged a write without the replica. */
function keepsUpWith(
  state: StateView,
  volume: Volume,
  own: Replica,
  writer: PossibleWriter,
  hasGap: boolean,
): boolean {
  if (isVouchedFor(volume, own, writer)) return true
  if (!writesNeedQuorum(state, volume, writer)) return wasLastSeenBy(volume, own, writer)

  // Without an unbroken series of reports, the replica may have been away and come back.
  if (hasGap || !isReporting(state, own) || own.replication?.disk !== 'UpToDate') return false

  // Either it receives the writes, or the writer has no quorum without it.
  if (isConnected(own, writer.node)) return true
  return holdsMajority(own, writer.memberships) && !keptQuorumAlone(volume, writer)
}

/**
 * Without quorum only the writer knows who has its writes, so its last report decides. A takeover
 * then needs fencing, which gives up whatever the node wrote alone after that report.
 */
function wasLastSeenBy(volume: Volume, own: Replica, writer: PossibleWriter): boolean {
  const replica = volume.status.replicas.find(({ node }) => node === writer.node)
  const last = replica && lastKnownState(replica)
  if (!replica || !last) return true

  // A node that has released the volume has to tell more. Its disk may be missing only briefly.
  const canReport = writer.stage === 'Released'
  return isConnected(canReport ? replica : { ...replica, replication: last }, own.node)
}

function isProvenCurrent(state: StateView, volume: Volume, own: Replica): boolean {
  if (!isFresh(state, own) || own.replication?.disk !== 'UpToDate') return false
  if (!hasUsableData(volume, own)) return false

  // After a restore, the report on record is as old as the backup.
  if (state.table('node').get(own.node)?.awaitsReport) return false

  // The data in use is the volume's data, and so is the only copy.
  const rivals = rivalsOf(volume, own)
  if (rivals.length === 0 || servesVolume(volume, own)) return true

  // Any other proof is worthless if the next write can pass the replica by.
  if (!staysCurrent(state, volume, own, false)) return false

  return (
    volume.status.replicas.some((peer) => isInSyncWithCurrent(state, volume, own, peer)) ||
    rivals.every(({ node }) => hasComparedWith(own, node)) ||
    hasTrustedQuorum(state, volume, own)
  )
}

/** Whether the replica's node is the only attached one, and DRBD lets it write. */
function servesVolume({ status }: Volume, { node, replication }: Replica): boolean {
  const isOnlyUser = status.attachments?.every((one) => one.node === node) ?? false
  return isOnlyUser && replication?.role === 'Primary' && replication.quorum !== false
}

/** DRBD compares data generations when two nodes connect, and resyncs or outdates the older one. */
function isInSyncWithCurrent(
  state: StateView,
  volume: Volume,
  own: Replica,
  peer: Replica,
): boolean {
  if (!isConnected(own, peer.node)) return false

  // A diskless primary remembers the generation that it has written.
  const peerAgrees = isFresh(state, peer) && seesUpToDate(peer, own.node)
  if (servesVolume(volume, peer) && peerAgrees && isQuorate(state, own)) return true

  if (!rivalsOf(volume, own).includes(peer) || !isCurrent(peer)) return false
  if (!seesUpToDate(own, peer.node)) return false

  // The peer's last report may be older than another node's writes.
  return writersBesides(state, volume, peer).length === 0
}

/** Any two quorums of one membership share a voter, which keeps a stale replica from having one. */
function hasTrustedQuorum(state: StateView, volume: Volume, own: Replica): boolean {
  const { isQuorumUntrusted, writers = [] } = volume.status
  const membership = membershipOf(state, volume)
  if (isQuorumUntrusted || !membership.hasQuorum) return false
  if (!writers.every((one) => one.wasOutvoted || writesNeedQuorum(state, volume, one))) return false

  return isQuorate(state, own) && holdsMajority(own, [membership])
}
