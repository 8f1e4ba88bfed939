/**
 * Keeps a restored cluster state from reconnecting a replica that was removed after its backup.
 * DRBD 9 begins no data generation for writes that only a former peer misses. It would take that
 * peer's data for current, and could resync from it.
 */
import type { Replica, Volume } from '@keelson/shared/model'
import type { Draft } from '../../../state/index.ts'
import { hasCondition, withCondition, withoutConditions } from './conditions.ts'

/** Prefix of a condition type, followed by "NODE/PEER". */
const FORMER_PEER = 'FormerPeer.'

/**
 * Adds the condition that keeps `node` from connecting to the replica on `peer`. It is for a
 * replica that a restored cluster state still lists, although it was removed after the backup.
 */
export function withFormerPeer(volume: Volume, node: string, peer: string, now: number): Volume {
  const removeCommand = `keelson volume replica remove ${volume.meta.name} --node ${peer}`
  const message = `the replica on ${peer} was removed after the restored backup, so ${node} does not connect to it; remove it again: ${removeCommand}`
  const mark = { type: conditionType(node, peer), reason: 'Restored', message }
  return withCondition(volume, mark, now)
}

/**
 * Whether `node` must not connect to the replica on `peer`, because that replica was removed after
 * the backup from which the cluster state was restored.
 */
export function isFormerPeer(volume: Volume, node: string, peer: string): boolean {
  return hasCondition(volume, conditionType(node, peer))
}

/**
 * Whether the replica on `peer` is on record only because of a cluster restore: another node had
 * already dropped it from its DRBD configuration.
 */
export function wasRemovedAfterBackup(volume: Volume, peer: string): boolean {
  return volume.status.replicas.some(({ node }) => isFormerPeer(volume, node, peer))
}

/**
 * Lets the other nodes connect to a former peer again, once it reports an Inconsistent disk. A
 * former peer is a removed replica that a cluster restore brought back. It is kept disconnected so
 * that DRBD cannot resync from its stale data, but an Inconsistent disk is never a sync source.
 */
export function readmitEmptyReplica(draft: Draft, volume: Volume, reported: Replica): Volume {
  if (reported.replication?.disk !== 'Inconsistent') return volume

  for (const { node } of volume.status.replicas) {
    if (isFormerPeer(volume, node, reported.node)) draft.touchNode(node)
  }

  return filterFormerPeers(volume, (_, peer) => peer !== reported.node)
}

/** Removes each FormerPeer condition whose node or peer no longer has a replica. */
export function pruneFormerPeers(volume: Volume): Volume {
  const isMember = (name: string): boolean =>
    volume.status.replicas.some(({ node, phase }) => node === name && phase !== 'Deleting')

  return filterFormerPeers(volume, (node, peer) => isMember(node) && isMember(peer))
}

function conditionType(node: string, peer: string): string {
  return `${FORMER_PEER}${node}/${peer}`
}

/**
 * Removes each "FormerPeer.NODE/PEER" condition that `isKept` rejects. Returns the same volume
 * object if none is removed.
 */
function filterFormerPeers(
  volume: Volume,
  isKept: (node: string, peer: string) => boolean,
): Volume {
  return withoutConditions(volume, (type) => {
    if (!type.startsWith(FORMER_PEER)) return false

    const [node = '', peer = ''] = type.slice(FORMER_PEER.length).split('/')
    return !isKept(node, peer)
  })
}
