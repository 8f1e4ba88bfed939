/**
 * Counts the ends of a replica's DRBD connections. A report has only the latest state, so without
 * the count a coordinator would never learn of a peer that came and went while it was out of reach.
 */
import { isLinked, type ObservedReplica, type PeerState } from '@keelson/shared/model'

/** The current status, with the counts of the previous one and the connections that have ended. */
export function withDisconnects(
  previous: ObservedReplica,
  current: ObservedReplica,
): ObservedReplica {
  const { replication } = current
  if (!replication) return current

  const peers = replication.peers.map((peer): PeerState => {
    const before = previous.replication?.peers.find(({ node }) => node === peer.node)
    const hasEnded = before !== undefined && isLinked(before) && !isLinked(peer)
    const disconnects = (before?.disconnects ?? 0) + Number(hasEnded)
    return disconnects > 0 ? { ...peer, disconnects } : peer
  })

  return { ...current, replication: { ...replication, peers } }
}
