/**
 * Keeps pods on nodes that can attach their replicated volumes, if a DRBD version has no diskless
 * clients. A PersistentVolume's node affinity is immutable, so it names node labels, which follow
 * replica moves and DRBD upgrades.
 */
import { createHash } from 'node:crypto'
import { type Node, ReplicaPhase, ReplicaRole, type Volume } from '@keelson/shared/api'
import { supportsDisklessClients } from '@keelson/shared/model'
import { isReplicated } from './volume.ts'

/** The prefix of these labels. Their value is "true". */
export const REACH_PREFIX = 'attach.csi.keelson.io/'
/** No volume has a dot in its name. */
const ANY_VOLUME = `${REACH_PREFIX}any.volume`
const LONGEST_NAME = 63

function labelOf({ meta }: Volume): string {
  const { name } = meta!
  const fits = name.length <= LONGEST_NAME && !name.includes('/')
  return REACH_PREFIX + (fits ? name : createHash('sha256').update(name).digest('hex').slice(0, 40))
}

/** Whether the node's DRBD attaches only volumes that have a replica there. */
export function needsLocalReplica(node: Node | undefined): boolean {
  return !supportsDisklessClients(node?.status?.replication?.moduleVersion ?? '')
}

/** Whether the node runs DRBD 8.4, whose replicas serve no diskless client of any version. */
export function refusesClients(node: Node | undefined): boolean {
  return node?.status?.replication?.quorum === false
}

/** Whether a node has a replica of the volume that holds data and stays. */
export function hasReplicaOn({ status }: Volume, name: string): boolean {
  return status!.replicas.some(
    ({ node, phase, role }) =>
      node === name &&
      role === ReplicaRole.REPLICA_ROLE_DISKFUL &&
      phase !== ReplicaPhase.REPLICA_PHASE_DELETING,
  )
}

/** Whether new PersistentVolumes need a node affinity. */
export function isReachLimited(nodes: ReadonlyMap<string, Node>): boolean {
  return [...nodes.values()].some(needsLocalReplica)
}

/** A node needs one of these labels to attach the volume. */
export function reachLabelsOfVolume(volume: Volume): readonly string[] {
  return [ANY_VOLUME, labelOf(volume)]
}

/** The labels of a node. `hasOldPeers`: some node `refusesClients`. */
export function reachLabelsOfNode(
  node: Node | undefined,
  volumes: Iterable<Volume>,
  hasOldPeers: boolean,
): readonly string[] {
  if (!node?.status?.replication) return []
  if (!needsLocalReplica(node) && !hasOldPeers) return [ANY_VOLUME]
  return [...volumes]
    .filter((one) => isReplicated(one) && hasReplicaOn(one, node.meta!.name))
    .map(labelOf)
}
