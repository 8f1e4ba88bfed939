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

/** The possible writers after the latest change of the volume's attachments, voters or reports. */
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
 * Whether the replica has DRBD quorum, and reaches a majority of each membership. DRBD's flag alone
 * is not enough, because nodes with different memberships can both have it.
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

/** Whether a lost writer cannot write, because a current replica holds a majority without it. */
export function isOutvoted(state: StateView, volume: Volume, writer: PossibleWriter): boolean {
  if (!isNodeLost(state, volume, writer.node)) return false
  if (writer.wasOutvoted) return true
  if (!writesNeedQuorum(state, volume, writer) || keptQuorumAlone(volume, writer)) return false

  // An older report may be from before the writer connected, and a handshake may be about to end.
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

/** Marks the writer as outvoted. The mark holds until its node reports, or a peer sees it. */
export function asOutvoted({ status }: Volume, writer: PossibleWriter): PossibleWriter {
  const lastReportedAt = status.replicas.find(({ node }) => node === writer.node)?.reportedAt ?? 0
  return { ...writer, wasOutvoted: true, lastReportedAt }
}

/** Whether a fresh report shows a DRBD configuration with every voter and no former member. */
export function hasAppliedMembership(state: StateView, volume: Volume, replica: Replica): boolean {
  if (!isFresh(state, replica)) return false

  const configured = configuredNodes(replica)
  const members = connectedReplicas(state, volume).map(({ node }) => node)
  return (
    membershipOf(state, volume).voters.every((node) => configured.includes(node)) &&
    configured.every((node) => members.includes(node))
  )
}

/** A lone node keeps quorum if the others left one by one, or before quorum was turned on. */
export function keptQuorumAlone(volume: Volume, writer: PossibleWriter): boolean {
  const replica = dataReplicas(volume).find(({ node }) => node === writer.node)
  const lastState = replica && lastKnownState(replica)
  return lastState?.quorum === true && !lastState.peers.some(isLinked)
}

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
    ...(previous?.isUnconfirmed && stage !== 'Released' && { isUnconfirmed: true }),
  }

  // DRBD regains quorum only by connecting to a peer. During an upgrade, the node may have come and
  // gone under a coordinator of 0.4.0, which records its reports but leaves the verdict in place.
  const hasReportedSince = (replica?.reportedAt ?? 0) > (previous?.lastReportedAt ?? 0)
  const staysOutvoted =
    previous?.wasOutvoted && !hasReportedSince && isNodeLost(state, volume, node)

  return staysOutvoted ? asOutvoted(volume, next) : next
}

function nextStage(
  volume: Volume,
  previous: PossibleWriter | undefined,
  replica: Replica | undefined,
): PossibleWriter['stage'] {
  // The node has confirmed the replica's deletion, or has been deleted itself.
  if (!replica) return 'Released'
  if (volume.status.attachments?.some(({ node }) => node === replica.node)) return 'Attached'

  if (isPrimary(replica)) return 'Detaching'

  // The detach begins its epoch in this transaction, so no report can have acknowledged it.
  if (previous?.stage === 'Attached' && !lacksEpochs(replica)) return 'Detaching'
  return previous?.stage === 'Released' || hasReleased(replica) ? 'Released' : 'Detaching'
}

/** A report of Secondary from an earlier epoch may have been followed by a promotion. */
function hasReleased(replica: Replica): boolean {
  return replica.phase !== 'Deleting' && hasAcknowledged(replica)
}

function nextMemberships(
  state: StateView,
  volume: Volume,
  previous: PossibleWriter | undefined,
  replica: Replica | undefined,
): readonly Membership[] {
  const latest = membershipOf(state, volume)

  // A replica that has yet to report on the change still has to be judged by the old membership.
  const isApplied = (member: Replica): boolean => hasAppliedMembership(state, volume, member)
  const current = dataReplicas(volume).filter(isCurrent)
  if (replica && isApplied(replica) && current.every(hasAcknowledged)) return [latest]

  const earlier = previous?.memberships ?? unannouncedMemberships(latest, replica)
  const isListed = earlier.some((membership) => sameData(membership, latest))
  return isListed ? earlier : [...earlier, latest]
}

/**
 * The outdated membership of a node that is found primary and lacks a voter in its configuration.
 * A new attachment has none, because an agent configures DRBD before it promotes.
 */
function unannouncedMemberships(
  latest: Membership,
  replica: Replica | undefined,
): readonly Membership[] {
  if (!replica || !isPrimary(replica)) return []

  const voters = configuredNodes(replica)
  if (latest.voters.every((node) => voters.includes(node))) return []
  return [{ voters, hasQuorum: replica.replication?.quorum !== undefined }]
}

/** Whether the writer has stopped and its peers no longer accept it, so that it cannot resume. */
function isExpelled(state: StateView, volume: Volume, writer: PossibleWriter): boolean {
  const replica = volume.status.replicas.find(({ node }) => node === writer.node)

  // A VM may fail over after the replica was replaced, and then still needs the outvoted mark.
  if (writer.wasOutvoted) return !replica

  // The other replicas have yet to be judged against its last writes.
  if (writer.stage === 'Released') return false
  if (!replica || connectedReplicas(state, volume).includes(replica)) return false

  // The removal guard lets a data replica go only when it cannot write.
  if (isDiskful(replica) || replica.staleContentUid) return true
  return isConfirmedOff(state, volume, writer.node) || isOutvoted(state, volume, writer)
}

function configuredNodes(replica: Replica): readonly string[] {
  return [replica, ...(lastKnownState(replica)?.peers ?? [])].map(({ node }) => node).sort()
}

function isPrimary({ replication }: Replica): boolean {
  return replication?.role === 'Primary'
}
