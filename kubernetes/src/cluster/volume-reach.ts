/**
 * Keeps pods on nodes that can attach their replicated volumes. A PersistentVolume's node affinity
 * can be set only once, so it names node labels, which follow replica moves and changes of DRBD.
 */
import { createHash } from 'node:crypto'
import { type Node, ReplicaPhase, ReplicaRole, type Volume } from '@keelson/shared/api'
import {
  isUnreachableByPeers,
  needsLocalReplica,
  REPLICATION_CAPABILITY,
} from '@keelson/shared/model'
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

function hasDrbd({ status }: Node): boolean {
  return Boolean(status?.replication || status?.capabilities.includes(REPLICATION_CAPABILITY))
}

/** Whether the node's DRBD version and address allow volumes without a replica there. */
export function canBeClient(node: Node | undefined): boolean {
  return !needsLocalReplica(node) && !isUnreachableByPeers(node)
}

/** Whether the node runs DRBD 8.4, whose replicas serve no diskless client of any version. */
export function refusesClients(node: Node | undefined): boolean {
  return node?.status?.replication?.quorum === false
}

/** Whether a node has a replica of the volume that holds data and stays. */
function hasReplicaOn({ status }: Volume, name: string): boolean {
  return status!.replicas.some(
    ({ node, phase, role }) =>
      node === name &&
      role === ReplicaRole.REPLICA_ROLE_DISKFUL &&
      phase !== ReplicaPhase.REPLICA_PHASE_DELETING,
  )
}

/** Why the node cannot attach a replicated volume; undefined if it can. */
export function whyCannotAttach(
  node: Node,
  volume: Volume,
  nodes: ReadonlyMap<string, Node>,
): string | undefined {
  const { name } = volume.meta!
  if (!hasDrbd(node)) return `the node has no DRBD, which volume ${name} needs`
  if (hasReplicaOn(volume, node.meta!.name)) return undefined

  const isOnOldDrbd = volume.status!.replicas.some((one) => refusesClients(nodes.get(one.node)))
  if (canBeClient(node) && !isOnOldDrbd) return undefined
  return `the node has no replica of volume ${name}, and cannot be its diskless client`
}

/** A node needs one of these labels to attach the volume. */
export function reachLabelsOfVolume(volume: Volume): readonly string[] {
  return [ANY_VOLUME, labelOf(volume)]
}

/** The labels of a node. `hasOldPeers`: some node `refusesClients`. */
export function reachLabelsOfNode(
  node: Node | undefined,
  volumes: Iterable<Volume>,
  nodes: ReadonlyMap<string, Node>,
  hasOldPeers: boolean,
): readonly string[] {
  if (!node || !hasDrbd(node)) return []
  if (canBeClient(node) && !hasOldPeers) return [ANY_VOLUME]

  // A label for every volume in the cluster could exceed the size limit of a Node object.
  const isMember = ({ status }: Volume): boolean =>
    status!.replicas.some((replica) => replica.node === node.meta!.name)

  return [...volumes]
    .filter((one) => isReplicated(one) && isMember(one) && !whyCannotAttach(node, one, nodes))
    .map(labelOf)
}
