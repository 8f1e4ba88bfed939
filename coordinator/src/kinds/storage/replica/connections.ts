/** Reads the state of DRBD connections from the nodes' last reports. */
import { isLinked, type PeerState, type Replica, type Volume } from '@keelson/shared/model'
import { dataReplicas, type StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'

/** Whether the replica last reported a working replication link to `node`. */
export function isConnected({ replication }: Replica, node: string): boolean {
  return replication?.peers.some((peer) => peer.node === node && isLinked(peer)) ?? false
}

/** The bytes that the replica last reported as out of sync with its peer on `node`. */
export function outOfSyncBytes({ replication }: Replica, node: string): number {
  return replication?.peers.find((peer) => peer.node === node)?.outOfSyncBytes ?? 0
}

/**
 * The nodes of two data replicas that may differ, because at least one of them reports no
 * connection to the other. Replicas that report no DRBD state are ignored.
 */
export function disconnectedReplicaPair(volume: Volume): readonly [string, string] | undefined {
  const replicas = dataReplicas(volume).filter((replica) => replica.replication !== undefined)

  for (const replica of replicas) {
    for (const other of replicas) {
      if (replica !== other && !isConnected(replica, other.node)) return [replica.node, other.node]
    }
  }

  return undefined
}

/**
 * Finds another node that has the volume attached and is disconnected from `node`, according to the
 * report of either side. Returns `[attached node, node]`, or undefined if there is none.
 */
export function disconnectedFromWriter(
  { status }: Volume,
  node: string,
): readonly [string, string] | undefined {
  const reportsDisconnected = (from: string, to: string): boolean =>
    status.replicas.some(
      (replica) => replica.node === from && replica.replication && !isConnected(replica, to),
    )

  const writer = status.attachments?.find(
    (attachment) =>
      attachment.node !== node &&
      (reportsDisconnected(attachment.node, node) || reportsDisconnected(node, attachment.node)),
  )

  return writer && [writer.node, node]
}

/** Whether an online node reports quorum and up-to-date data. */
export function isQuorate(state: StateView, { node, replication }: Replica): boolean {
  return isOnline(state, node) && replication?.quorum === true && replication.disk === 'UpToDate'
}

/** Whether the replica reports a peer as up to date, with no resync due in either direction. */
export function seesUpToDate(replica: Replica, node: string): boolean {
  const peer = linkTo(replica, node)
  return peer?.disk === 'UpToDate' && /^(Established|Verify[ST])$/.test(peer.replication)
}

/**
 * Whether DRBD has compared the replica with the disk on `node`, and found nothing newer there: the
 * replica is the source of a resync to that peer, or is in sync with it.
 */
export function hasComparedWith(replica: Replica, node: string): boolean {
  // The direction is decided before the bitmaps are exchanged. A frozen write blocks that exchange,
  // so a writer that needs this proof to continue would never get further.
  const replication = linkTo(replica, node)?.replication ?? ''
  return /^(WFBitMapS|SyncSource|PausedSyncS)$/.test(replication) || seesUpToDate(replica, node)
}

/** The replica's view of its peer on `node`; undefined without a working replication link. */
function linkTo({ replication }: Replica, node: string): PeerState | undefined {
  return replication?.peers.find((peer) => peer.node === node && isLinked(peer))
}
