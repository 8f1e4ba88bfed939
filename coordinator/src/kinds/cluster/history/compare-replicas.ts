/** Compares the record of a volume with the last orders of the nodes that are in doubt. */
import {
  contentUidOf,
  isDiskful,
  isRefusedPeer,
  isRestoring,
  type Replica,
  sameData,
  type Volume,
  wasProvisioned,
} from '@keelson/shared/model'
import { dataReplicas, hasOldRestoreMark, poolId, type StateView } from '../../../state/index.ts'
import { findReplica } from '../../storage/replica/status.ts'
import type { FoundReplica, Survey } from './survey.ts'

/** The replicas and clients that the connected nodes have of the volume's content. */
export function foundReplicas(survey: Survey, volume: Volume): readonly FoundReplica[] {
  return survey.replicas.get(contentUidOf(volume)) ?? []
}

/** Whether the volume may have changed in ways that its record lacks. */
export function isInDoubt(survey: Survey, volume: Volume): boolean {
  const members = [...volume.status.replicas, ...foundReplicas(survey, volume)]
  return members.some(({ node }) => survey.doubted.has(node))
}

/** Whether DRBD is primary and completes writes. A replaced writer is frozen instead. */
export function isWriting({ replication }: FoundReplica): boolean {
  if (replication?.role !== 'Primary') return false
  return replication.quorum !== false && !replication.suspended.includes('fencing')
}

/** Whether a peer was told to refuse the node, which another writer has then replaced. */
export function isRefused(found: readonly FoundReplica[], node: string): boolean {
  return found
    .flatMap(({ order }) => order.replication?.peers ?? [])
    .some((peer) => peer.node === node && isRefusedPeer(peer))
}

/**
 * Why the recorded replicas cannot be trusted to have the newest data; undefined if they can. DRBD
 * compares only replicas that have stayed each other's peers: it takes a former peer for current.
 */
export function whyReplicasDiffer(
  state: StateView,
  survey: Survey,
  volume: Volume,
): string | undefined {
  const unfinished = unfinishedWork(volume)
  if (unfinished) return unfinished

  const found = foundReplicas(survey, volume)
  const witnesses = [...volume.status.replicas, ...found]
    .map(({ node }) => node)
    .filter((node) => survey.doubted.has(node) && hasOrders(survey, node))

  const differing = witnesses.find((node) => differsOn(state, survey, volume, node))
  if (differing) return `its replicas have changed, as ${differing} shows`

  const writers = found.filter(isWriting)
  if (writers.length > 1 || writers.some(({ node }) => isRefused(found, node))) {
    return 'more than one node may have written to it'
  }

  // Two nodes that have lost their orders could have shared a replica that nobody else knows of.
  const forgetful = [...survey.reports.keys()].filter(
    (node) => survey.doubted.has(node) && !hasOrders(survey, node),
  )

  const members = dataReplicas(volume).map(({ node }) => node)
  const hasWitness = forgetful.length === 1 && members.some((node) => witnesses.includes(node))
  const unknown = members.length > 1 && !hasWitness && members.find((n) => forgetful.includes(n))
  return unknown ? `${unknown} has lost the orders that named its replicas` : undefined
}

function hasOrders({ reports }: Survey, node: string): boolean {
  return (reports.get(node)?.orders.generation ?? 0) > 0
}

/** Each of these would go on to create, overwrite or delete a replica. */
function unfinishedWork(volume: Volume): string | undefined {
  const { meta, status } = volume
  if (hasOldRestoreMark(volume)) return 'its replicas differed after an earlier restore'
  if (meta.deletionRequestedAt !== undefined) return 'it was being deleted'
  if (status.move || status.retiredNodes) return 'a replica was being moved or removed'
  if (status.migration || status.temporaryFor) return 'its storage was being migrated'
  if (status.rollback || isRestoring(volume)) return 'it was being overwritten'

  const isCreated = (replica: Replica): boolean =>
    wasProvisioned(replica) && (status.initialized === true || replica.drbdNodeId === undefined)

  return dataReplicas(volume).every(isCreated) ? undefined : 'a replica was being created'
}

/** Whether the node's data or writes, or its peers with data, are others than on record. */
export function differsOn(state: StateView, survey: Survey, volume: Volume, node: string): boolean {
  const found = foundReplicas(survey, volume).find((one) => one.node === node)
  const stored = findReplica(volume, node)
  const recorded = stored?.phase === 'Deleting' ? undefined : stored
  if (!found) return recorded !== undefined && isDiskful(recorded)

  // An idle client has neither data nor writes.
  const { order } = found
  const hasData = isDiskful(order) || (recorded !== undefined && isDiskful(recorded))
  if (!hasData && !isWriting(found)) return false

  // A node that has missed the removal of its replica still has it, and no later orders.
  if (!recorded) return !stored || (order.replication?.epoch ?? Infinity) > (stored.epoch ?? 0)

  const poolUid = state.pools.get(poolId(node, recorded.pool))?.meta.uid ?? ''
  const foundPeers = (order.replication?.peers ?? [])
    .filter(isDiskful)
    .map((peer) => `${peer.node} ${peer.nodeId}`)

  const recordedPeers = dataReplicas(volume)
    .filter((peer) => peer !== recorded)
    .map((peer) => `${peer.node} ${peer.drbdNodeId}`)

  // The simulator runs no DRBD, and is told no peers.
  const peersDiffer = order.replication && !sameData(foundPeers.sort(), recordedPeers.sort())
  return (
    peersDiffer === true ||
    order.replication?.parked === true ||
    !sameData(
      [order.role, order.poolUid, order.drbdNodeId, order.drbdMinor],
      [recorded.role, poolUid, recorded.drbdNodeId, recorded.drbdMinor],
    )
  )
}
