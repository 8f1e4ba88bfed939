/** Reads the state of DRBD connections from the nodes' last reports. */
import {
  isDiskful,
  isLinked,
  type PeerState,
  type Replica,
  type ReplicationState,
  type Volume,
} from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { dataReplicas } from './preconditions.ts'

/** Whether the node of the replica exchanges data with another, as it says. */
export function isConnected({ replication }: Replica, node: string): boolean {
  return replication?.peers.some((peer) => peer.node === node && isLinked(peer)) ?? false
}

/** Bytes that differ from another replica, as the node of this one knows. */
export function outOfSyncBytes({ replication }: Replica, node: string): number {
  return replication?.peers.find((peer) => peer.node === node)?.outOfSyncBytes ?? 0
}

/**
 * Whether the replica is whole, but lacks what another one has, which it does not reach. One that
 * reaches it is equal again in a moment.
 */
export function isOutdatedAndDisconnected({ replication }: Replica): boolean {
  if (replication?.disk !== 'Outdated') return false
  return !replication.peers.some((peer) => isLinked(peer) && peer.disk === 'UpToDate')
}

/**
 * Two copies that are not connected as far as either node says, so that they may differ; undefined
 * if there are none. Nodes that say nothing of replication are taken at their word.
 */
export function disconnectedReplicaPair({ status }: Volume): readonly [string, string] | undefined {
  const copies = status.replicas.filter(
    (one) => isDiskful(one) && one.phase !== 'Deleting' && one.replication !== undefined,
  )

  for (const one of copies) {
    for (const other of copies) {
      if (one !== other && !isConnected(one, other.node)) return [one.node, other.node]
    }
  }

  return undefined
}

/** A writing node and `node`, if either reports that they are disconnected. */
export function disconnectedFromWriter(
  { status }: Volume,
  node: string,
): readonly [string, string] | undefined {
  const hasLost = (from: string, to: string): boolean =>
    status.replicas.some((one) => one.node === from && one.replication && !isConnected(one, to))

  const writer = status.attachments?.find(
    (one) => one.node !== node && (hasLost(one.node, node) || hasLost(node, one.node)),
  )

  return writer && [writer.node, node]
}

/** Whether an online node reports quorum and up-to-date data. */
export function isQuorate(state: StateView, { node, replication }: Replica): boolean {
  return isOnline(state, node) && replication?.quorum === true && replication.disk === 'UpToDate'
}

/** The replica's DRBD state, or the one before a boot or disk failure that hides its data. */
export function lastKnownState({ lastWords, replication }: Replica): ReplicationState | undefined {
  return replication?.role === 'Primary' ? replication : (lastWords?.replication ?? replication)
}

/** Whether the replica reports a peer as up to date, with no resync due in either direction. */
export function seesUpToDate(replica: Replica, node: string): boolean {
  const peer = linkTo(replica, node)
  return peer?.disk === 'UpToDate' && /^(Established|Verify[ST])$/.test(peer.replication)
}

/** Whether DRBD has compared the replica with a peer's disk, and found nothing newer there. */
export function hasComparedWith(replica: Replica, node: string): boolean {
  const isSource = /^(SyncSource|PausedSyncS)$/.test(linkTo(replica, node)?.replication ?? '')
  return isSource || seesUpToDate(replica, node)
}

/** The bytes that an up-to-date replica has marked for a disconnected peer. */
export function unsentBytes(replica: Replica, node: string): number {
  const last = { ...replica, ...replica.lastWords }
  if (last.replication?.disk !== 'UpToDate' || isConnected(last, node)) return 0

  return outOfSyncBytes(last, node)
}

/** Whether a data replica has lost its disk. DRBD counts its vote, but can compare nothing. */
export function hasVoterWithoutDisk(volume: Volume): boolean {
  const copies = dataReplicas(volume)

  return copies.some(
    ({ node, phase, replication }) =>
      (phase === 'Failed' && replication?.disk !== 'UpToDate') ||
      copies.some((peer) => linkTo(peer, node)?.disk === 'Diskless'),
  )
}

function linkTo({ replication }: Replica, node: string): PeerState | undefined {
  return replication?.peers.find((peer) => peer.node === node && isLinked(peer))
}
