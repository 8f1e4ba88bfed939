/** Determines which replicas may have newer data than others, from each node's last report. */
import { formatSize, isDiskful, isLinked, type Replica, type Volume } from '@keelson/shared/model'
import { connectedReplicas, type StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { isConnected, isOutdatedAndDisconnected, outOfSyncBytes } from './connections.ts'
import { holdersOfMissedWrites } from './missed-writes.ts'
import { describeUnsentWrites } from './out-of-sync.ts'
import { supersedesByQuorum } from './reported-quorum.ts'

/** A replica that may have been written while disconnected from another. */
export interface NewerReplica {
  readonly node: string
  /** What is known of the difference, as a part of a sentence. */
  readonly words: string
  /** No report shows a difference, but none rules it out. */
  readonly isUnreported?: boolean
}

/** Replicas that were or could have been written while disconnected from this one. */
export function replicasNewerThan(
  state: StateView,
  volume: Volume,
  own: Replica,
): readonly NewerReplica[] {
  const reported = reportedNewerThan(state, volume, own)
  const unreported = holdersOfMissedWrites(volume, own)
    .filter(
      ({ lastWords, node, phase }) => lastWords || phase === 'Unknown' || !isOnline(state, node),
    )
    .filter(({ node }) => reported.every((one) => one.node !== node))
    .map(({ node }) => ({
      node,
      words: `${node} may have been written while ${own.node} was out of contact`,
      isUnreported: true,
    }))
  return [...reported, ...unreported]
}

/** For an offline node, or one that is back but cannot report yet, its last report counts. */
function reportedNewerThan(
  state: StateView,
  volume: Volume,
  own: Replica,
): readonly NewerReplica[] {
  return connectedReplicas(state, volume).flatMap((now) => {
    const other = { ...now, ...now.lastWords }
    if (now === own || !isDiskful(other)) return []
    const unsent = describeUnsentWrites(state, volume, other, own)
    if (unsent !== undefined) return { node: other.node, words: unsent }
    if (supersedesByQuorum(state, volume, own, now)) return []
    if (!isOutdatedAndDisconnected(own) && wereConnected(own, other)) return []
    const { node, replication, reportedAt = 0 } = other
    if (replication?.disk !== 'UpToDate') return []
    if (isConnected(other, own.node) && !wasOnlySyncSource(other, own)) return []
    // A node that does not list this peer had a different one, and tracks no out-of-sync data for
    // it.
    const isCounted = replication.peers.some((peer) => peer.node === own.node)
    const differs = outOfSyncBytes(other, own.node)
    const isSame = isCounted && replication.role !== 'Primary' && differs === 0
    if (isSame && !isOutdatedAndDisconnected(own)) return []
    const since = new Date(reportedAt).toISOString()
    const much = differs > 0 ? `${formatSize(differs)} differ` : 'the amount out of sync is unknown'
    return { node, words: `${node} continued without it and was last seen at ${since}: ${much}` }
  })
}

/**
 * Whether `source` last reported syncing `target` with writes that no other replica had. The target
 * may then have finished its sync from a stale replica.
 */
function wasOnlySyncSource({ replication }: Replica, target: Replica): boolean {
  const peers = replication?.peers ?? []
  return (
    !peers.some((peer) => isLinked(peer) && peer.disk === 'UpToDate') &&
    peers.some((peer) => peer.node !== target.node && peer.outOfSyncBytes > 0)
  )
}

/** Whether another node has everything that this one has, as far as anybody knows. */
export function hasNewestData(state: StateView, volume: Volume, leaving: Replica): boolean {
  return volume.status.replicas.some((other) => {
    if (other === leaving || !isDiskful(other) || other.phase === 'Deleting') return false
    const isWhole = other.replication
      ? other.replication.disk === 'UpToDate'
      : other.phase === 'Ready' || other.phase === 'Unknown'
    return (
      isWhole && !replicasNewerThan(state, volume, other).some(({ node }) => node === leaving.node)
    )
  })
}

/**
 * Whether two nodes were connected according to the later of their reports: a node that crashed
 * never reported the disconnect.
 */
function wereConnected(one: Replica, other: Replica): boolean {
  const isLater = (one.reportedAt ?? 0) >= (other.reportedAt ?? 0)
  return isLater ? isConnected(one, other.node) : isConnected(other, one.node)
}
