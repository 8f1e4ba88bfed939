/**
 * Records which replicas of a volume with quorum may have missed writes. A lost primary may never
 * report that it wrote alone, and DRBD counts the vote of an empty replica. So a replica that was
 * out of contact while another node could write is distrusted until reports prove it current.
 */
import {
  isLinked,
  type PeerState,
  type QuorumHistory,
  type Replica,
  type Volume,
} from '@keelson/shared/model'
import { needsQuorum, type StateView } from '../../../state/index.ts'
import { currentOffConfirmation, isOnline } from '../../common/lookup.ts'
import { dataReplicas, hasSynced } from './preconditions.ts'

/** Whether the replica is not known to have every acknowledged write. */
export function mayHaveMissedWrites({ quorumHistory }: Replica): boolean {
  return quorumHistory === 'Absent' || quorumHistory === 'Unsynced'
}

/** The disconnected replicas that can have writes which this one missed. */
export function holdersOfMissedWrites(volume: Volume, own: Replica): readonly Replica[] {
  const isDiscarding = own.node === volume.status.discardingNode
  if (!mayHaveMissedWrites(own) && !isDiscarding) return []
  return dataReplicas(volume).filter(
    (other) =>
      other.node !== own.node &&
      other.node !== volume.status.discardingNode &&
      (isDiscarding ? hasSynced(other) : !isUnsynced(other)) &&
      !linkTo(own, other.node),
  )
}

/**
 * The volume with each replica's `quorumHistory` brought up to date; the same object if none
 * changes. `reconnected` names a node whose agent has just begun a session, before which anything
 * may have happened to it.
 */
export function trackMissedWrites(state: StateView, given: Volume, reconnected?: string): Volume {
  const volume = withInheritedQuorumDistrusted(state, given)
  const { initialized, replicas } = volume.status
  const hasHistory = replicas.some(({ quorumHistory }) => quorumHistory)
  if (!initialized || (!hasHistory && possibleWriters(state, volume).length === 0)) return volume
  const marked = withSuspectsMarked(state, withoutEndedOutvotes(state, volume), reconnected)
  const cleared = mapHistory(marked, (one) =>
    mayHaveMissedWrites(one) && isProvenCurrent(state, marked, one) ? undefined : one.quorumHistory,
  )
  const after = withWritersOutvoted(state, cleared).status.replicas
  return mapHistory(volume, (_, index) => after[index]!.quorumHistory)
}

/** The volume with the data on a node accepted as current, because it is attached there. */
export function acceptAsCurrent(volume: Volume, node: string): Volume {
  return mapHistory(volume, (one) => (one.node === node ? undefined : one.quorumHistory))
}

/** Attached nodes, or else those that have not finished detaching. */
function possibleWriters(state: StateView, { status }: Volume): readonly string[] {
  const isUser = (one: Replica): boolean =>
    status.attachments?.some(({ node }) => node === one.node) ??
    (one.replication?.role === 'Primary' &&
      !mayHaveMissedWrites(one) &&
      (one.phase !== 'Deleting' || isOnline(state, one.node)))
  return status.replicas
    .filter((one) => isUser(one) && one.quorumHistory !== 'Outvoted')
    .map(({ node }) => node)
    .filter((node) => node !== status.discardingNode)
    .filter((node) => !currentOffConfirmation(state.nodes.get(node)))
}

/**
 * With quorum off, every node has it, and a tiebreaker lets it keep it once quorum is turned on.
 * So the vote of a replica that is behind at that moment proves as little as that of an empty one.
 */
function withInheritedQuorumDistrusted(state: StateView, volume: Volume): Volume {
  const { discardingNode, initialized } = volume.status
  const before = initialized && state.volumes.get(volume.meta.name)
  if (!before || needsQuorum(state, before) || !needsQuorum(state, volume)) return volume
  const writers = possibleWriters(state, volume)
  const copies = dataReplicas(volume).filter(hasSynced)
  const trusted = copies.filter((one) => !mayHaveMissedWrites(one) && one.node !== discardingNode)
  const isAheadOf = (other: Replica, one: Replica): boolean => {
    if (one.quorumHistory === 'Absent') return true
    const peer = other.replication?.peers.find(({ node }) => node === one.node)
    return !!peer && !isLinked(peer) && (peer.outOfSyncBytes > 0 || writers.includes(other.node))
  }
  const behind = copies.filter(
    (one) => !writers.includes(one.node) && trusted.some((other) => isAheadOf(other, one)),
  )
  return mapHistory(volume, (one) => (behind.includes(one) ? 'Unsynced' : one.quorumHistory))
}

/** While a replacement syncs, quorum cannot prove again that the lost writer has stopped. */
function withoutEndedOutvotes(state: StateView, volume: Volume): Volume {
  const isRebuilding = !dataReplicas(volume).every(hasSynced)
  return mapHistory(volume, ({ node, quorumHistory }) =>
    quorumHistory === 'Outvoted' && !(isRebuilding && isOutOfReach(state, volume, node))
      ? undefined
      : quorumHistory,
  )
}

function withWritersOutvoted(state: StateView, volume: Volume): Volume {
  const lost = possibleWriters(state, volume).filter((node) => isOutOfReach(state, volume, node))
  const isTrusted = (one: Replica): boolean => !one.quorumHistory && hasQuorum(state, one)
  if (lost.length === 0 || !needsQuorum(state, volume) || !dataReplicas(volume).some(isTrusted))
    return volume
  return mapHistory(
    volume,
    ({ node, quorumHistory }) => quorumHistory ?? (lost.includes(node) ? 'Outvoted' : undefined),
  )
}

function withSuspectsMarked(state: StateView, volume: Volume, reconnected?: string): Volume {
  const copies = dataReplicas(volume)
  const reportsQuorum = copies.some(({ replication }) => replication?.quorum !== undefined)
  if (!reportsQuorum || !needsQuorum(state, volume)) return volume
  const writers = possibleWriters(state, volume)
  // A writer that has not heard of a new replica still keeps quorum with the tiebreaker.
  const tiebreakers = copies.every(hasSynced) ? [] : tiebreakersOf(volume)
  return mapHistory(volume, (one) => {
    const { node, quorumHistory } = one
    if (!copies.includes(one)) return quorumHistory
    const hasWriter = writers.some((writer) => writer !== node)
    if (!hasSynced(one)) {
      // A returning replica that resyncs from another survivor took no writes from the primary.
      const isReturning = quorumHistory === 'Absent' || (node === reconnected && !quorumHistory)
      if (!hasWriter && !copies.some(mayHaveMissedWrites)) return quorumHistory
      return isReturning && !writers.some((writer) => linkTo(one, writer)) ? 'Absent' : 'Unsynced'
    }
    const keptQuorum =
      node !== reconnected &&
      hasQuorum(state, one) &&
      tiebreakers.every((tiebreaker) => linkTo(one, tiebreaker.node))
    return quorumHistory ?? (hasWriter && !keptQuorum ? 'Absent' : undefined)
  })
}

/** DRBD compares data generations when it connects, so a connection to a current peer is proof. */
function isProvenCurrent(state: StateView, volume: Volume, own: Replica): boolean {
  if (!isReporting(state, own) || own.replication?.disk !== 'UpToDate') return false
  const holders = holdersOfMissedWrites(volume, own)
  if (holders.length === 0) return true
  // A primary without data of its own may have written to a holder alone.
  const wasLeftBehind =
    own.replication.quorum === false || holders.some((holder) => !linkTo(holder, own.node))
  const vouches = (peer: PeerState | undefined): boolean =>
    peer?.role === 'Primary' && (peer.disk === 'UpToDate' || !wasLeftBehind)
  if (possibleWriters(state, volume).some((node) => vouches(linkTo(own, node)))) return true
  const copies = dataReplicas(volume)
  const peers = copies.filter(({ node }) => linkTo(own, node))
  const confirms = (peer: Replica): boolean =>
    !peer.quorumHistory && isReporting(state, peer) && linkTo(peer, own.node)?.disk === 'UpToDate'
  if (peers.some(confirms)) return true
  // Any two quorums share this many replicas, and one of them must have had the data all along.
  const overlap = copies.length % 2 === 0 && tiebreakersOf(volume).length === 0 ? 2 : 1
  const spareVotes = Math.max(0, peers.length - Math.floor(copies.length / 2))
  const emptyVotes = [own, ...peers].filter(isUnsynced).length
  return needsQuorum(state, volume) && hasQuorum(state, own) && emptyVotes < overlap + spareVotes
}

function isUnsynced({ quorumHistory }: Replica): boolean {
  return quorumHistory === 'Unsynced'
}

function tiebreakersOf({ status }: Volume): readonly Replica[] {
  return status.replicas.filter((one) => one.role === 'TieBreaker' && one.phase !== 'Deleting')
}

/** A replica is Unknown from when its node goes offline until its next report. */
function isReporting(state: StateView, { node, phase }: Replica): boolean {
  return phase !== 'Unknown' && phase !== 'Deleting' && isOnline(state, node)
}

function hasQuorum(state: StateView, replica: Replica): boolean {
  const { disk, quorum } = replica.replication ?? {}
  return isReporting(state, replica) && quorum === true && disk === 'UpToDate'
}

function isOutOfReach(state: StateView, { status }: Volume, node: string): boolean {
  const reaches = (one: Replica): boolean => isReporting(state, one) && !!linkTo(one, node)
  return !isOnline(state, node) && !status.replicas.some(reaches)
}

function linkTo({ replication }: Replica, node: string): PeerState | undefined {
  return replication?.peers.find((peer) => peer.node === node && isLinked(peer))
}

function mapHistory(
  volume: Volume,
  historyOf: (replica: Replica, index: number) => QuorumHistory | undefined,
): Volume {
  const before = volume.status.replicas
  const replicas = before.map((replica, index): Replica => {
    const quorumHistory = historyOf(replica, index)
    if (quorumHistory === replica.quorumHistory) return replica
    const { quorumHistory: _, ...rest } = replica
    return quorumHistory ? { ...rest, quorumHistory } : rest
  })
  if (replicas.every((one, index) => one === before[index])) return volume
  return { ...volume, status: { ...volume.status, replicas } }
}
