/** Reads the state of DRBD connections from the nodes' last reports. */
import { isDiskful, isLinked, type Replica, type Volume } from '@keelson/shared/model'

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
  for (const one of copies)
    for (const other of copies)
      if (one !== other && !isConnected(one, other.node)) return [one.node, other.node]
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
