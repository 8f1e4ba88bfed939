/** The DRBD capabilities of nodes, and which replicas of a volume connect to each other. */

import {
  isUnreachableByPeers,
  type Node,
  type NodeReplication,
  REPLICATION_CAPABILITY,
  type Replica,
  type Volume,
} from '@keelson/shared/model'
import type { StateView } from './cluster-state.ts'
import { dataReplicas } from './replicas.ts'

/** What decides which replicated volumes a node can have. */
export type ReplicationProfile = Omit<NodeReplication, 'address' | 'limits'>

/** Maximum diskful nodes per volume under any DRBD module. */
const UNLIMITED: ReplicationProfile = {
  moduleVersion: '',
  toolsVersion: '',
  maximumReplicas: 8,
  quorum: true,
}

/**
 * What the node can do; undefined for one that cannot replicate. An agent that says it can and no
 * more than that is taken to have no limits.
 */
export function replicationProfileOf(node: Node | undefined): ReplicationProfile | undefined {
  if (!node) return undefined

  const { capabilities, replication } = node.status
  return replication ?? (capabilities.includes(REPLICATION_CAPABILITY) ? UNLIMITED : undefined)
}

/** What a volume asks of the replication on each of its nodes. */
export interface ReplicationNeeds {
  /** Nodes that are connected to each other. */
  readonly hosts: number
  /** Whether they have to know a majority, or replicas without data. */
  readonly quorum: boolean
}

/** Why the node cannot take part, with what it has; undefined if it can. */
export function replicationProblem(
  node: Node | undefined,
  { hosts, quorum }: ReplicationNeeds,
): string | undefined {
  const profile = replicationProfileOf(node)
  if (!profile) return 'node cannot replicate (no DRBD)'

  const { maximumReplicas, moduleVersion } = profile
  if (hosts > maximumReplicas) {
    return `the node's DRBD ${moduleVersion} connects at most ${maximumReplicas} nodes`
  }

  if (quorum && !profile.quorum) return `the node's DRBD ${moduleVersion} does not support quorum`
  return replicationAddressProblem(node)
}

/** Why peers cannot connect to the node; undefined if they can. */
export function replicationAddressProblem(node: Node | undefined): string | undefined {
  if (!isUnreachableByPeers(node)) return undefined

  const address = node?.status.replication?.address
  return `peers cannot reach the node at ${address}; start its agent with --replication-address`
}

/** Whether one of the volume's nodes connects two nodes at most: a third has to wait its turn. */
export function isLimitedToTwoNodes(state: StateView, { status }: Volume): boolean {
  return status.replicas.some(
    ({ node }) => (replicationProfileOf(state.nodes.get(node))?.maximumReplicas ?? 8) <= 2,
  )
}

/** The replicas and diskless clients that take part in replication. */
export function connectedReplicas({ status }: Volume): readonly Replica[] {
  return status.replicas.filter(({ phase }) => phase !== 'Deleting')
}

/** The diskful replica that begins a new volume for all: the first one that stays. */
export function firstReplica(volume: Volume): Replica | undefined {
  return dataReplicas(volume).reduce<Replica | undefined>(
    (first, one) => ((one.drbdNodeId ?? 0) < (first?.drbdNodeId ?? Infinity) ? one : first),
    undefined,
  )
}

/** Nodes that have a replica of a volume of this node. */
export function replicationPeerNodes(state: StateView, node: string): readonly string[] {
  const peers = new Set<string>()
  for (const name of state.nodeIndex.volumesOn(node)) {
    for (const replica of state.volumes.get(name)?.status.replicas ?? []) peers.add(replica.node)
  }

  peers.delete(node)
  return [...peers].sort()
}
