/**
 * Who may write. A node is a possible writer from its attachment until it acknowledges the detach.
 * In between, only fencing or a quorum of the other voters shows that it cannot write.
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
  const primaries = members.filter((one) => isPrimary(one) && one.phase !== 'Deleting')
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

  const against = volume.status.replicas.filter(votesAgainst).map(({ node }) => node)

  return dataReplicas(volume)
    .filter((one) => isCurrent(one) && against.includes(one.node))
    .some((one) => holdsMajority(one, writer.memberships, (node) => against.includes(node)))
}

/** The writer with the verdict that it is outvoted, which holds until it is seen again. */
export function asOutvoted({ status }: Volume, writer: PossibleWriter): PossibleWriter {
  const lastReportedAt = status.replicas.find(({ node }) => node === writer.node)?.reportedAt ?? 0
  return { ...writer, wasOutvoted: true, lastReportedAt }
}

/** Whether the replica's node has applied the volume's present membership, and no other. */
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
  const own = dataReplicas(volume).find(({ node }) => node === writer.node)
  const last = own && lastKnownState(own)
  return last?.quorum === true && !last.peers.some(isLinked)
}

function nextWriter(state: StateView, volume: Volume, node: string): PossibleWriter {
  const before = volume.status.writers?.find((one) => one.node === node)
  const replica = volume.status.replicas.find((one) => one.node === node)
  const stage = nextStage(volume, before, replica)

  // What happens to the volume after the last write does not concern that write.
  if (before?.stage === 'Released' && stage === 'Released') return before

  const next: PossibleWriter = {
    node,
    stage,
    memberships: nextMemberships(state, volume, before, replica),
    ...(before?.isUnconfirmed && stage !== 'Released' && { isUnconfirmed: true }),
  }

  // DRBD regains quorum only by connecting to a peer. During an upgrade, the node may have come and
  // gone under a coordinator of 0.4.0, which records its reports but leaves the verdict in place.
  const hasReportedSince = (replica?.reportedAt ?? 0) > (before?.lastReportedAt ?? 0)
  const staysOutvoted = before?.wasOutvoted && !hasReportedSince && isNodeLost(state, volume, node)
  return staysOutvoted ? asOutvoted(volume, next) : next
}

function nextStage(
  volume: Volume,
  before: PossibleWriter | undefined,
  replica: Replica | undefined,
): PossibleWriter['stage'] {
  // The node has confirmed the replica's deletion, or has been deleted itself.
  if (!replica) return 'Released'
  if (volume.status.attachments?.some(({ node }) => node === replica.node)) return 'Attached'

  if (isPrimary(replica)) return 'Detaching'

  // The detach begins its epoch in this transaction, so no report can have acknowledged it.
  if (before?.stage === 'Attached' && !lacksEpochs(replica)) return 'Detaching'
  return before?.stage === 'Released' || hasReleased(replica) ? 'Released' : 'Detaching'
}

/** A report of Secondary from an earlier epoch may have been followed by a promotion. */
function hasReleased(replica: Replica): boolean {
  return replica.phase !== 'Deleting' && hasAcknowledged(replica)
}

function nextMemberships(
  state: StateView,
  volume: Volume,
  before: PossibleWriter | undefined,
  replica: Replica | undefined,
): readonly Membership[] {
  const present = membershipOf(state, volume)

  // A replica that has yet to report on the change still has to be judged by the old membership.
  const isApplied = (one: Replica): boolean => hasAppliedMembership(state, volume, one)
  const current = dataReplicas(volume).filter(isCurrent)
  if (replica && isApplied(replica) && current.every(hasAcknowledged)) return [present]

  const earlier = before?.memberships ?? unannouncedMemberships(present, replica)
  return earlier.some((one) => sameData(one, present)) ? earlier : [...earlier, present]
}

/** An agent configures DRBD before it promotes, but a node that is found primary may lag behind. */
function unannouncedMemberships(
  present: Membership,
  replica: Replica | undefined,
): readonly Membership[] {
  if (!replica || !isPrimary(replica)) return []

  const voters = configuredNodes(replica)
  if (present.voters.every((node) => voters.includes(node))) return []
  return [{ voters, hasQuorum: replica.replication?.quorum !== undefined }]
}

/** Whether the writer has stopped and its peers no longer accept it, so that it cannot resume. */
function isExpelled(state: StateView, volume: Volume, writer: PossibleWriter): boolean {
  const replica = volume.status.replicas.find(({ node }) => node === writer.node)

  // The failover of a VM can come after the replica's replacement, and still needs this verdict.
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
