/**
 * Tracks which nodes may write. A node is a possible writer from its attachment until it
 * acknowledges the detach. In between, only fencing or a quorum of the other voters rules it out.
 */
import {
  isDiskful,
  isLinked,
  type Membership,
  type PossibleWriter,
  type Replica,
  sameData,
  type Volume,
} from '@keelson/shared/model'
import {
  connectedReplicas,
  isMajorityOf,
  membershipOf,
  type StateView,
} from '../../../state/index.ts'
import { isConnected, lastKnownState } from './connections.ts'
import { hasAcknowledged, isFresh, lacksEpochs } from './epochs.ts'
import { dataReplicas, isCurrent } from './preconditions.ts'
import { isConfirmedOff, isNodeLost } from './unreachable-node.ts'

/**
 * Recomputes `status.writers`: the nodes that may be writing to the volume, or whose last writes
 * are not accounted for yet. Attached and primary nodes are added, and nodes that can never write
 * again are dropped.
 */
export function nextWriters(state: StateView, volume: Volume): readonly PossibleWriter[] {
  const { attachments = [], writers = [] } = volume.status
  const members = connectedReplicas(state, volume)

  // A node can be primary without an attachment, such as after booting with an old desired state.
  const primaries = members.filter((replica) => isPrimary(replica) && replica.phase !== 'Deleting')
  const nodes = new Set([...writers, ...attachments, ...primaries].map(({ node }) => node))

  return [...nodes]
    .map((node) => nextWriter(state, volume, node))
    .filter((writer) => !isExpelled(state, volume, writer))
}

/** Whether every write that the node acknowledges has reached a quorum. */
export function writesNeedQuorum(
  state: StateView,
  volume: Volume,
  writer: PossibleWriter,
): boolean {
  // Protocol A acknowledges a write before it has left the node.
  const policy = state.classes.get(volume.spec.storageClass)?.spec.replication
  return policy?.protocol !== 'A' && writer.memberships.every(({ hasQuorum }) => hasQuorum)
}

/**
 * Whether the replica is UpToDate, has DRBD quorum, and reaches a majority of each given set of
 * voters. DRBD's quorum flag alone is not enough: while the voters change, two disconnected nodes
 * with different configurations can both have it.
 *
 * `isCounted` limits whose votes count. By default, all do.
 */
export function holdsMajority(
  replica: Replica,
  memberships: readonly Membership[],
  isCounted: (node: string) => boolean = () => true,
): boolean {
  const { disk, quorum } = replica.replication ?? {}
  if (disk !== 'UpToDate' || quorum === false) return false

  const isPresent = (node: string): boolean =>
    isCounted(node) && (node === replica.node || isConnected(replica, node))

  return memberships.every((membership) => isMajorityOf(membership, isPresent))
}

/**
 * Whether an unreachable writer is "outvoted": it cannot have quorum, and so cannot write. The
 * proof is a replica that has every acknowledged write, and reaches a majority of voters that are
 * all disconnected from the writer.
 */
export function isOutvoted(state: StateView, volume: Volume, writer: PossibleWriter): boolean {
  if (!isNodeLost(state, volume, writer.node)) return false
  if (writer.wasOutvoted) return true

  // A majority elsewhere does not stop a writer that needs no quorum, or that kept it in isolation.
  if (!writesNeedQuorum(state, volume, writer) || keptQuorumAlone(volume, writer)) return false

  // A voter counts only with a fresh report, because an older one may be from before the writer
  // connected. Unlike `isConnected`, the test for Connected includes a connection that is still in
  // its handshake, which may give the writer the vote at any time.
  const votesAgainst = (voter: Replica): boolean =>
    isFresh(state, voter) &&
    !voter.replication?.peers.some(
      ({ connection, node }) => node === writer.node && connection === 'Connected',
    )

  const opposingNodes = volume.status.replicas.filter(votesAgainst).map(({ node }) => node)

  return dataReplicas(volume)
    .filter((replica) => isCurrent(replica) && opposingNodes.includes(replica.node))
    .some((replica) =>
      holdsMajority(replica, writer.memberships, (node) => opposingNodes.includes(node)),
    )
}

/**
 * Marks the writer as outvoted: unable to write, because its peers hold quorum without it. Also
 * saves the time of its last report, because a later report cancels the mark.
 */
export function asOutvoted({ status }: Volume, writer: PossibleWriter): PossibleWriter {
  const lastReportedAt = status.replicas.find(({ node }) => node === writer.node)?.reportedAt ?? 0
  return { ...writer, wasOutvoted: true, lastReportedAt }
}

/**
 * Whether the replica's node has caught up with the latest change to the volume's set of replicas.
 * A fresh report must show a DRBD configuration that lists every quorum voter, and no node that has
 * been removed.
 */
export function hasAppliedMembership(state: StateView, volume: Volume, replica: Replica): boolean {
  if (!isFresh(state, replica)) return false

  const configured = configuredNodes(replica)
  const expectedNodes = connectedReplicas(state, volume).map(({ node }) => node)
  return (
    membershipOf(state, volume).voters.every((node) => configured.includes(node)) &&
    configured.every((node) => expectedNodes.includes(node))
  )
}

/**
 * Whether the writer last reported DRBD quorum without being connected to any peer, so that it can
 * write alone. DRBD allows that if the peers left one by one, or before quorum was turned on.
 */
export function keptQuorumAlone(volume: Volume, writer: PossibleWriter): boolean {
  const replica = dataReplicas(volume).find(({ node }) => node === writer.node)
  const lastState = replica && lastKnownState(replica)
  return lastState?.quorum === true && !lastState.peers.some(isLinked)
}

/**
 * Computes a node's updated entry in `status.writers`, the list of nodes that may be writing: how
 * far its detach has got (`stage`), and which sets of quorum voters it may use (`memberships`).
 */
function nextWriter(state: StateView, volume: Volume, node: string): PossibleWriter {
  const previous = volume.status.writers?.find((writer) => writer.node === node)
  const replica = volume.status.replicas.find((member) => member.node === node)
  const stage = nextStage(volume, previous, replica)

  // A released writer has made its last write, so later changes of the voters do not affect it.
  if (previous?.stage === 'Released' && stage === 'Released') return previous

  const next: PossibleWriter = {
    node,
    stage,
    memberships: nextMemberships(state, volume, previous, replica),
    // A diskless writer stays unconfirmed until it is known to reach up-to-date data.
    ...(previous?.isUnconfirmed && stage !== 'Released' && { isUnconfirmed: true }),
  }

  // A writer that has provably lost quorum ("outvoted") cannot regain it while it is unreachable.
  // Also check that it has not reported in between: during an upgrade, a 0.4.0 coordinator may have
  // seen it return without clearing the mark.
  const hasReportedSince = (replica?.reportedAt ?? 0) > (previous?.lastReportedAt ?? 0)
  const staysOutvoted =
    previous?.wasOutvoted && !hasReportedSince && isNodeLost(state, volume, node)

  return staysOutvoted ? asOutvoted(volume, next) : next
}

/**
 * The stage of a node that may write to the volume: Attached while it has an attachment, then
 * Detaching, and Released once a report made after the detach shows that it is not primary.
 * `previous` is the node's entry before this change, and `replica` is its replica.
 */
function nextStage(
  volume: Volume,
  previous: PossibleWriter | undefined,
  replica: Replica | undefined,
): PossibleWriter['stage'] {
  // The node has confirmed the replica's deletion, or has been deleted itself.
  if (!replica) return 'Released'
  if (volume.status.attachments?.some(({ node }) => node === replica.node)) return 'Attached'

  if (isPrimary(replica)) return 'Detaching'

  // Right after the detach, wait for a report that is provably newer. Old agents cannot prove that,
  // because they do not number their reports (epochs), so their last report has to do.
  const isJustDetached = previous?.stage === 'Attached'
  if (isJustDetached && !lacksEpochs(replica)) return 'Detaching'

  const isDemotionConfirmed = previous?.stage === 'Released' || hasReleased(replica)
  return isDemotionConfirmed ? 'Released' : 'Detaching'
}

/**
 * Whether a replica that reports the Secondary role has really stopped writing. The report must
 * have been made after the detach, because a promotion may have followed an older one. The state of
 * a replica that is being deleted is no longer updated, and so proves nothing.
 */
function hasReleased(replica: Replica): boolean {
  return replica.phase !== 'Deleting' && hasAcknowledged(replica)
}

/**
 * Every set of quorum voters ("membership") that a writer may have in its DRBD configuration. A
 * node applies a change of voters with a delay, so the old sets stay listed beside the latest.
 * `previous` is the writer's entry before this change, and `replica` is its replica.
 */
function nextMemberships(
  state: StateView,
  volume: Volume,
  previous: PossibleWriter | undefined,
  replica: Replica | undefined,
): readonly Membership[] {
  const latest = membershipOf(state, volume)

  // Forget the old sets once the writer has applied the latest, and every up-to-date replica has
  // reported since the change. Earlier reports still have to be checked against the old sets.
  const isApplied = (member: Replica): boolean => hasAppliedMembership(state, volume, member)
  const current = dataReplicas(volume).filter(isCurrent)
  if (replica && isApplied(replica) && current.every(hasAcknowledged)) return [latest]

  // A node that is new in the list may already be primary, with an older set of voters.
  const earlier = previous?.memberships ?? outdatedMembershipsOfPrimary(latest, replica)
  const isListed = earlier.some((membership) => sameData(membership, latest))
  return isListed ? earlier : [...earlier, latest]
}

/**
 * For a node that is newly recorded as a writer, checks whether it is already primary with an
 * outdated set of quorum voters. Returns a list with that set, or else an empty list.
 */
function outdatedMembershipsOfPrimary(
  latest: Membership,
  replica: Replica | undefined,
): readonly Membership[] {
  // An agent updates the DRBD configuration before it promotes, so only a primary can be behind.
  if (!replica || !isPrimary(replica)) return []

  const voters = configuredNodes(replica)
  const knowsLatestVoters = latest.voters.every((node) => voters.includes(node))
  if (knowsLatestVoters) return []

  const isQuorumEnabled = replica.replication?.quorum !== undefined
  return [{ voters, hasQuorum: isQuorumEnabled }]
}

/**
 * Whether a node can be dropped from `status.writers`, because it has stopped writing and is no
 * longer in its peers' DRBD configuration, so that it cannot resume.
 */
function isExpelled(state: StateView, volume: Volume, writer: PossibleWriter): boolean {
  const replica = volume.status.replicas.find(({ node }) => node === writer.node)

  // `wasOutvoted` records that the node has lost quorum. A later VM failover needs that proof, so
  // keep the entry until the node's replica is gone.
  if (writer.wasOutvoted) return !replica

  // Keep a detached writer. `forgetReleasedWriters` drops it once its last writes are accounted
  // for.
  if (writer.stage === 'Released') return false

  // Keep a writer that its peers still accept.
  if (!replica || connectedReplicas(state, volume).includes(replica)) return false

  // The peers have dropped this replica: it is being deleted, or is the disconnected source of a
  // DRBD 8.4 move. A data replica gets there only after a check that it cannot write. So does a
  // replica that a rollback has continued without, which `staleContentUid` marks.
  const missedRollback = Boolean(replica.staleContentUid)
  if (isDiskful(replica) || missedRollback) return true

  // A diskless node must be fenced, or have provably lost quorum.
  return isConfirmedOff(state, volume, writer.node) || isOutvoted(state, volume, writer)
}

/** The sorted nodes in the replica's last known DRBD configuration, including its own node. */
function configuredNodes(replica: Replica): readonly string[] {
  return [replica, ...(lastKnownState(replica)?.peers ?? [])].map(({ node }) => node).sort()
}

function isPrimary({ replication }: Replica): boolean {
  return replication?.role === 'Primary'
}
