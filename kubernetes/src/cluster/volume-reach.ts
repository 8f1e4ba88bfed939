/**
 * Keeps pods on nodes that can attach their replicated volumes. A PersistentVolume's node affinity
 * can be set only once, so it names node labels, which follow replica moves and changes of DRBD
 * or of a class's access.
 */
import { createHash } from 'node:crypto'
import {
  type Node,
  ReplicaPhase,
  ReplicaRole,
  type StorageClass,
  type Volume,
  VolumeAccess,
} from '@keelson/shared/api'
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
function canBeClient(node: Node | undefined): boolean {
  return !needsLocalReplica(node) && !isUnreachableByPeers(node)
}

/** Whether the node runs DRBD 8.4, whose replicas serve no diskless client of any version. */
function refusesClients(node: Node | undefined): boolean {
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

/** What decides where a volume can be attached, by name. */
export interface ReachFacts {
  readonly nodes: ReadonlyMap<string, Node>
  readonly classes: ReadonlyMap<string, StorageClass>
}

/** Why the node cannot attach a replicated volume; undefined if it can. */
export function whyCannotAttach(
  node: Node,
  volume: Volume,
  { classes, nodes }: ReachFacts,
): string | undefined {
  const { name } = volume.meta!
  if (!hasDrbd(node)) return `the node has no DRBD, which volume ${name} needs`
  if (hasReplicaOn(volume, node.meta!.name)) return undefined

  const { access } = classes.get(volume.spec?.storageClass ?? '')?.spec ?? {}
  if (access !== VolumeAccess.VOLUME_ACCESS_REMOTE) {
    return `the node has no replica of volume ${name}, which allows only local access`
  }

  const isOnOldDrbd = volume.status!.replicas.some((one) => refusesClients(nodes.get(one.node)))
  if (canBeClient(node) && !isOnOldDrbd) return undefined
  return `the node has no replica of volume ${name}, and cannot be its diskless client`
}

/** All of a volume that its labels depend on; undefined if it has none. */
export function reachFactsOf(volume: Volume | undefined): unknown {
  if (!volume || !isReplicated(volume)) return undefined

  const replicas = volume.status!.replicas.map(({ node }) => [node, hasReplicaOn(volume, node)])
  return [volume.spec?.storageClass, replicas]
}

/** A node needs one of these labels to attach the volume. */
export function reachLabelsOfVolume(volume: Volume): readonly string[] {
  return [ANY_VOLUME, labelOf(volume)]
}

/** The labels of a node. */
export function reachLabelsOfNode(
  node: Node | undefined,
  volumes: Iterable<Volume>,
  facts: ReachFacts,
): readonly string[] {
  if (!node || !hasDrbd(node)) return []

  // One label does for a node that has or reaches everything, as each of three servers does.
  const replicated = [...volumes].filter(isReplicated)
  const reachable = replicated.filter((volume) => !whyCannotAttach(node, volume, facts))
  return reachable.length === replicated.length ? [ANY_VOLUME] : reachable.map(labelOf)
}
