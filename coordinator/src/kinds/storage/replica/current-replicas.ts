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
import { wasRemovedAfterBackup } from './former-peers.ts'
import { holdsMajority, keptQuorumAlone, writesNeedQuorum } from './possible-writers.ts'
import { dataReplicas, hasSynced, isCurrent } from './preconditions.ts'
import { isConfirmedOff } from './unreachable-node.ts'

/**
 * Updates which replicas are marked as current, that is, known to have every acknowledged write.
 * `reconnected` names a node whose agent has just reconnected, so that reports may be missing.
 */
export function updateCurrentReplicas(
  state: StateView,
  volume: Volume,
  reconnected?: string,
): Volume {
  // First, take the mark from each replica that may have missed a write.
  let updated = withCurrent(
    volume,
    (replica) =>
      isCurrent(replica) && staysCurrent(state, volume, replica, replica.node === reconnected),
  )

  // Then mark the replicas that are proven current, one at a time until none is left. A newly
  // marked replica can be the proof for the peers that are in sync with it.
  for (;;) {
    const proven = dataReplicas(updated).find(
      (replica) => !isCurrent(replica) && isProvenCurrent(state, updated, replica),
    )
    if (!proven) return updated

    updated = withCurrent(updated, (replica) => replica === proven || isCurrent(replica))
  }
}

/**
 * Marks the selected data replicas as current (known to have every acknowledged write), and all
 * other data replicas as not current. A replica is marked current by removing its `quorumHistory`.
 */
export function withCurrent(volume: Volume, isSelected: (replica: Replica) => boolean): Volume {
  const diskful = dataReplicas(volume)
  const replicas = volume.status.replicas.map((replica): Replica => {
    if (!diskful.includes(replica)) return replica

    const { quorumHistory: whyNotCurrent, ...markedCurrent } = replica
    if (isSelected(replica)) return whyNotCurrent ? markedCurrent : replica
    if (!isCurrent(replica)) return replica

    // Absent means that it may have missed writes, and Unsynced that it never had the data.
    return { ...markedCurrent, quorumHistory: wasProvisioned(replica) ? 'Absent' : 'Unsynced' }
  })

  return { ...volume, status: { ...volume.status, replicas } }
}

/**
 * Whether the replica's state is known from after the last write of a detached writer. Either the
 * writer reported the replica as in sync, or the replica has sent the report that was last
 * requested from it.
 */
export function isJudgedAfter(volume: Volume, replica: Replica, writer: PossibleWriter): boolean {
  return isVouchedFor(volume, replica, writer) || hasAcknowledged(replica)
}

/**
 * Whether a former writer guarantees that `replica` has all of its writes. The writer must have
 * acknowledged its detach (stage Released), and its own replica must have every acknowledged write.
 * The guarantee covers that replica, and each peer that it reports as UpToDate.
 */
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

/**
 * Whether `other` has acknowledged writes that `replica` lacks, judging by the out-of-sync bitmap
 * that DRBD keeps on `other` while the two are disconnected. The bitmap is ignored if its report is
 * outdated, or if its writes cannot have been acknowledged.
 */
export function reportsWritesFor(state: StateView, other: Replica, replica: Replica): boolean {
  if (unsentBytes(other, replica.node) === 0) return false

  // `other` reports the two as disconnected, but `replica` reports them as connected, so one report
  // is out of date. Believe `other`, unless only `replica` still sends reports.
  if (isConnected(replica, other.node)) {
    return isReporting(state, other) || !isReporting(state, replica)
  }

  // If `replica` has quorum, `other` is on the side without it. Its bitmap then shows only writes
  // that were pending when it lost quorum, and those were never acknowledged.
  return !isQuorate(state, replica)
}

/**
 * Whether a replica that had every acknowledged write still has them all: its data is usable, and
 * no other node can have written without it. `hasReportGap` means that the replica's agent has just
 * reconnected, so a DRBD disconnect may have gone unreported.
 */
function staysCurrent(
  state: StateView,
  volume: Volume,
  replica: Replica,
  hasReportGap: boolean,
): boolean {
  if (!hasUsableData(volume, replica)) return false

  // `status.writers` can lack a past writer, for example after a cluster restore. So also check the
  // DRBD bitmaps of the peers that are not listed there.
  const wroteUnrecorded = (other: Replica): boolean =>
    isCurrent(other) &&
    !volume.status.writers?.some(({ node }) => node === other.node) &&
    (reportsWritesFor(state, other, replica) ||
      mayHaveWrittenInMinority(state, volume, other, replica))
  if (otherDataReplicas(volume, replica).some(wroteUnrecorded)) return false

  return otherWriters(state, volume, replica).every((writer) =>
    keepsUpWith(state, volume, replica, writer, hasReportGap),
  )
}

/**
 * Whether the bitmap that `other` keeps for the disconnected `replica` may show acknowledged
 * writes, even if `replica` has quorum. That is possible while quorum is untrusted, for example
 * after a change of voters or a cluster restore, when a stale replica can have quorum.
 */
function mayHaveWrittenInMinority(
  state: StateView,
  volume: Volume,
  other: Replica,
  replica: Replica,
): boolean {
  if (!volume.status.isQuorumUntrusted || unsentBytes(other, replica.node) === 0) return false

  // A true result costs the replica its mark as current, so put that off until its own fresh
  // report. After a cluster restore, that report can show that `other` is the outdated one, and was
  // replaced.
  return isFresh(state, replica) && !isConnected(replica, other.node)
}

/** Whether the replica has a full copy of the data that is neither outdated nor being discarded. */
function hasUsableData(volume: Volume, replica: Replica): boolean {
  if (replica.node === volume.status.discardingNode || !hasSynced(replica)) return false

  // A primary that has lost its disk goes on writing to its peers, so its own copy falls behind.
  const { disk, role } = replica.replication ?? {}
  return role === 'Primary' ? disk === 'UpToDate' : disk !== 'Outdated'
}

/** The other nodes that may write, or may have written, data that this replica lacks. */
function otherWriters(
  state: StateView,
  volume: Volume,
  replica: Replica,
): readonly PossibleWriter[] {
  const { discardingNode, writers = [] } = volume.status

  return writers.filter(({ node, stage, wasOutvoted }) => {
    const areWritesDiscarded = node === discardingNode
    if (node === replica.node || areWritesDiscarded) return false

    // A node that has detached still counts, because the replica may have missed its last writes.
    if (stage === 'Released') return true

    // A node cannot write if it has provably lost quorum ("outvoted"), or is fenced.
    return !wasOutvoted && !isConfirmedOff(state, volume, node)
  })
}

/**
 * Whether the reports show that the replica has received every write that `writer` acknowledged.
 * `hasReportGap` means that the replica's agent has just reconnected, so reports may be missing.
 */
function keepsUpWith(
  state: StateView,
  volume: Volume,
  replica: Replica,
  writer: PossibleWriter,
  hasReportGap: boolean,
): boolean {
  // The writer has detached, and reported the replica as in sync after its last write.
  if (isVouchedFor(volume, replica, writer)) return true

  // A writer that needs no quorum can write alone, so only its own report shows who has the data.
  if (!writesNeedQuorum(state, volume, writer)) return wasLastSeenBy(volume, replica, writer)

  // From here on, the replica's own reports are the evidence. If any are missing, the replica may
  // have disconnected, missed writes and reconnected unnoticed.
  if (hasReportGap || !isReporting(state, replica) || replica.replication?.disk !== 'UpToDate') {
    return false
  }

  // A connected replica receives every write.
  if (isConnected(replica, writer.node)) return true

  // A disconnected replica misses nothing if it is in the majority, so that the writer is blocked.
  return holdsMajority(replica, writer.memberships) && !keptQuorumAlone(volume, writer)
}

/**
 * Whether the writer was connected to the replica, as far as the writer has reported. Only a
 * reported DRBD state can show a lost connection, so the result is true if there is none.
 *
 * This is the only evidence if writes need no quorum. The writer may have written alone after its
 * report, but a takeover requires fencing it, which accepts the loss of such writes.
 */
function wasLastSeenBy(volume: Volume, replica: Replica, writer: PossibleWriter): boolean {
  const writerReplica = volume.status.replicas.find(({ node }) => node === writer.node)
  const lastState = writerReplica && lastKnownState(writerReplica)
  if (!writerReplica || !lastState) return true

  // A detached writer is judged by its latest report, even one made without its disk. The disk may
  // be missing only briefly, and the node will report again.
  if (writer.stage === 'Released') return isConnected(writerReplica, replica.node)

  // A report made after a boot or a disk failure does not show who received the writes. `lastState`
  // is then the state from before that event, and otherwise the latest report.
  return isConnected({ ...writerReplica, replication: lastState }, replica.node)
}

/**
 * Whether the latest reports prove that a replica is current, that is, has every acknowledged
 * write. DRBD's UpToDate is not enough, because a disconnected replica can keep that state while
 * another node writes.
 */
function isProvenCurrent(state: StateView, volume: Volume, replica: Replica): boolean {
  if (!isFresh(state, replica) || replica.replication?.disk !== 'UpToDate') return false
  if (!hasUsableData(volume, replica)) return false

  // The only replica is current by definition, and so is the attached primary.
  const others = otherDataReplicas(volume, replica)
  if (others.length === 0 || isSoleActivePrimary(volume, replica)) return true

  // The remaining proofs hold only if the replica cannot miss the next write. They rest on its
  // fresh report alone, so it does not matter whether earlier reports are missing.
  const hasReportGap = false
  if (!staysCurrent(state, volume, replica, hasReportGap)) return false

  // Any one proof is enough: the replica is in sync with a current peer, DRBD has found nothing
  // newer on any other replica, or the replica has a quorum that stale data could not have.
  const uncompared = others.filter(({ node }) => !hasComparedWith(replica, node))
  return (
    volume.status.replicas.some((peer) => isInSyncWithCurrent(state, volume, replica, peer)) ||
    uncompared.length === 0 ||
    (mayQuorumRuleOut(volume, uncompared) && holdsQuorum(state, volume, replica))
  )
}

/** Whether the replica's node is the only attached one, and DRBD lets it write. */
function isSoleActivePrimary({ status }: Volume, { node, replication }: Replica): boolean {
  const isOnlyAttachedNode =
    status.attachments?.every((attachment) => attachment.node === node) ?? false

  return isOnlyAttachedNode && replication?.role === 'Primary' && replication.quorum !== false
}

/**
 * Whether the replica is in sync with `peer`, and that peer has every acknowledged write. This
 * proves that the replica has them too: when two nodes connect, DRBD compares their data
 * generations, and resyncs or outdates the older side.
 */
function isInSyncWithCurrent(
  state: StateView,
  volume: Volume,
  replica: Replica,
  peer: Replica,
): boolean {
  if (!isConnected(replica, peer.node)) return false

  // Case 1: the peer is the only primary, and reports the replica as UpToDate. Even a diskless
  // primary can tell, because it remembers the data generation that it wrote.
  const peerAgrees = isFresh(state, peer) && seesUpToDate(peer, replica.node)
  if (isSoleActivePrimary(volume, peer) && peerAgrees && isQuorate(state, replica)) return true

  // Case 2: the peer is a data replica marked as current, and the replica reports it as in sync.
  if (!otherDataReplicas(volume, replica).includes(peer) || !isCurrent(peer)) return false
  if (!seesUpToDate(replica, peer.node)) return false

  // Trust that mark only if no other node may write. Otherwise, the peer may have missed writes
  // since its last report.
  return otherWriters(state, volume, peer).length === 0
}

/**
 * Whether a replica's quorum proves that none of the `peers` has writes that it lacks.
 *
 * If every write reached a majority of the voters, then any later majority includes a node that saw
 * the write, so a stale replica cannot be UpToDate in it. That argument fails while
 * `isQuorumUntrusted` is set, for example after a change of voters or a write without quorum.
 */
function mayQuorumRuleOut(volume: Volume, peers: readonly Replica[]): boolean {
  if (!volume.status.isQuorumUntrusted) return true

  // A replica that only a cluster restore brought back had handed over its writes at its removal.
  return peers.every(({ node }) => wasRemovedAfterBackup(volume, node))
}

function holdsQuorum(state: StateView, volume: Volume, replica: Replica): boolean {
  const membership = membershipOf(state, volume)
  return membership.hasQuorum && isQuorate(state, replica) && holdsMajority(replica, [membership])
}
