/** Determines which replicas have DRBD quorum, from the reports of their nodes. */
import { isDiskful, isJoining, isLinked, type Replica, type Volume } from '@keelson/shared/model'
import { isMajority, needsQuorum, type StateView, votersOf } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { mayHaveMissedWrites } from './missed-writes.ts'

/** Whether an online node reports quorum and up-to-date data. */
export function isQuorate(state: StateView, { node, replication }: Replica): boolean {
  return isOnline(state, node) && replication?.quorum === true && replication.disk === 'UpToDate'
}

/**
 * Whether the replica may write without a majority. DRBD lets the last node keep quorum when the
 * others left one by one, and an administrator can override quorum.
 */
export function mayWriteAlone(state: StateView, volume: Volume, replica: Replica): boolean {
  const { replication } = { ...replica, ...replica.lastWords }
  const attachment = volume.status.attachments?.find(({ node }) => node === replica.node)
  if (attachment?.overridesQuorum && replication?.role !== 'Primary') return true
  if (!isDiskful(replica) || replication?.quorum !== true) return false
  const voters = votersOf(state, volume).map(({ node }) => node)
  const linked = replication.peers.filter((peer) => isLinked(peer) && voters.includes(peer.node))
  return !isMajority(linked.length + 1, voters.length)
}

/**
 * Whether quorum proves that `own` has every write that `other` acknowledged: `own` is up to date
 * in a partition with quorum, and `other` is outside it and needed a majority to write.
 */
export function supersedesByQuorum(
  state: StateView,
  current: Volume,
  own: Replica,
  other: Replica,
): boolean {
  const volume = withoutUnknownTarget(current, other)
  const policy = state.classes.get(volume.spec.storageClass)?.spec.replication
  if (policy?.protocol === 'A' || !needsQuorum(state, volume) || !isQuorate(state, own))
    return false
  // An empty new replica votes too, so it can give quorum to a stale one.
  if (mayHaveMissedWrites(own)) return false
  const hasDataPeer = current.status.replicas.some((one) => isDiskful(one) && reaches(own, one))
  if (hasDataPeer && wasOnlyCurrentReplica(other)) return false
  const { replication } = { ...other, ...other.lastWords }
  if (replication?.quorum === undefined || mayWriteAlone(state, volume, other)) return false
  const voters = votersOf(state, volume)
  const known = [other.node, ...replication.peers.map(({ node }) => node)]
  if (!voters.every(({ node }) => known.includes(node))) return false
  const partition = voters.filter((one) => one === own || reaches(own, one))
  const confirms = (one: Replica): boolean =>
    one !== other && !reaches(one, other) && (!isDiskful(one) || isQuorate(state, one))
  return isMajority(partition.length, voters.length) && partition.every(confirms)
}

/** Whether the replica last reported quorum without an up-to-date peer, as with a tiebreaker. */
function wasOnlyCurrentReplica(replica: Replica): boolean {
  const { replication } = { ...replica, ...replica.lastWords }
  if (replication?.quorum !== true || replication.disk !== 'UpToDate') return false
  return !replication.peers.some((peer) => isLinked(peer) && peer.disk === 'UpToDate')
}

/**
 * The volume without a move's target that the replica has not heard of, such as its replacement.
 * Counting votes without it is safe, because majorities overlap when one voter is added.
 */
function withoutUnknownTarget(volume: Volume, replica: Replica): Volume {
  const { replication } = { ...replica, ...replica.lastWords }
  const isKnown = ({ node }: Replica): boolean =>
    node === replica.node || (replication?.peers.some((peer) => peer.node === node) ?? false)
  const replicas = volume.status.replicas.filter((one) => !isJoining(volume, one) || isKnown(one))
  return { ...volume, status: { ...volume.status, replicas } }
}

function reaches({ replication }: Replica, { node }: Replica): boolean {
  return replication?.peers.some((peer) => peer.node === node && isLinked(peer)) ?? false
}
