/** Accounts for a replica whose disk is gone for good, with its node or its pool. */
import {
  isDiskful,
  isRetired,
  type Replica,
  type Volume,
  wasProvisioned,
} from '@keelson/shared/model'
import {
  asRetired,
  dataReplicas,
  isLimitedToTwoNodes,
  recordedCopies,
  type StateView,
} from '../../../state/index.ts'
import { replicasWithAllWrites } from './current-replicas.ts'
import { hasSynced } from './preconditions.ts'
import { lostDisks, reinstate, retiredReplicas, withRetiredNode } from './retirement.ts'
import { findSoleCopy, withoutSoleCopy, withUnknownWriter } from './sole-copies.ts'
import { findReplica, unlessEmpty, withStatus } from './status.ts'

/** The condition of a node that is deleted as lost although it has the only copy of some data. */
export const DATA_LOSS_ACCEPTED = 'DataLossAccepted'

/** Whether the data replica may have acknowledged writes that no remaining disk has. */
export function mayHaveOnlyCopy(state: StateView, volume: Volume, replica: Replica): boolean {
  const { discardingNode, soleCopies = [] } = volume.status
  const { node } = replica

  // A node that was deleted as lost keeps its records for a moment.
  const isLost = (other: Replica): boolean =>
    state.nodes.get(other.node)?.meta.deletionRequestedAt !== undefined

  const peers = [...dataReplicas(volume), ...retiredReplicas(volume)].filter(
    (other) => other.node !== node,
  )

  const others = peers.filter((peer) => !isLost(peer))

  // A replica that has never reported its size cannot have been the first with data. It may have
  // synced from the others all the same, so the rest applies to it.
  if (!others.some(hasSynced)) return replica.sizeBytes > 0
  if (node === discardingNode || replica.drbdNodeId === undefined) return false

  const own = findSoleCopy(volume, node)
  if (own && !own.remote) return true

  // A proof that rests on a comparison with this disk could never be repeated.
  const afterLoss = isRetired(volume, replica) ? volume : asRetired(volume, replica)
  if (replicasWithAllWrites(state, afterLoss).length > 0) return false

  // A remote writer's writes can be on any one disk.
  if (soleCopies.length > 0) {
    return soleCopies.some((copy) => copy.remote && (copy !== own || copy.stage !== 'Guarded'))
  }

  const goneCount = lostDisks(volume).length + peers.filter(isLost).length
  const failed = others.filter(({ phase }) => phase === 'Failed')
  return 1 + goneCount + failed.length >= recordedCopies(volume)
}

/**
 * Removes the record of a lost replica or client. The caller must have an administrator's consent
 * if `mayHaveOnlyCopy` holds; the newest of the remaining replicas then becomes current.
 */
export function withoutLostReplica(
  state: StateView,
  original: Volume,
  node: string,
  now: number,
): Volume {
  const lost = findReplica(original, node)
  const replicas = original.status.replicas.filter((replica) => replica !== lost)
  let volume = withStatus(original, { replicas })

  const wasMember = lost && (lost.phase !== 'Deleting' || isRetired(original, lost))
  if (!wasMember || !isDiskful(lost) || lost.drbdNodeId === undefined) return volume
  if (!original.status.initialized) return volume

  volume = withLastDataReinstated(state, volume)

  if (!mayHaveOnlyCopy(state, original, lost) || isDeletedWithoutConsent(state, node)) {
    return isRetired(original, lost) ? volume : withRetiredNode(volume, node)
  }

  if (isLimitedToTwoNodes(state, volume)) volume = asComparablePair(volume)

  const retiredNodes = unlessEmpty(retiredReplicas(volume).map((replica) => replica.node))
  return withUnknownWriter(withStatus(withoutSoleCopy(volume, node), { retiredNodes }), now)
}

/** DRBD 8.4 compares only the two members of a pair, so a retired replica rejoins or ends. */
function asComparablePair(volume: Volume): Volume {
  const [member, second] = dataReplicas(volume)
  const [retired] = retiredReplicas(volume)
  if (!member || !retired || !dataReplicas(volume).some(hasSynced)) return volume

  // A move's target that has synced is newer than the source.
  if (second || member.node === volume.status.move?.toNode) {
    return withStatus(volume, { retiredNodes: undefined })
  }

  // The retired target of a cancelled move may be the newer one. It rejoins at once, because a
  // member that is left alone begins a data generation, which would make that a split brain.
  return reinstate(volume, retired)
}

/** A lost node's replicas go in later transactions, and a doubt can arise before their turn. */
function isDeletedWithoutConsent(state: StateView, name: string): boolean {
  const node = state.nodes.get(name)
  if (node?.meta.deletionRequestedAt === undefined) return false
  return node.status.conditions.every(({ type }) => type !== DATA_LOSS_ACCEPTED)
}

/** A retired replica is the volume's data if no other has any. */
function withLastDataReinstated(state: StateView, volume: Volume): Volume {
  // One that left while its node was booting has not reported its disk, and may have every write.
  const mayHaveData = (replica: Replica): boolean =>
    wasProvisioned(replica) && replica.replication?.disk !== 'Inconsistent'

  const candidates = retiredReplicas(volume)
  const retired = candidates.find(hasSynced) ?? candidates.find(mayHaveData)
  if (!retired || dataReplicas(volume).some(hasSynced)) return volume
  if (dataReplicas(volume).length >= 2 && isLimitedToTwoNodes(state, volume)) return volume
  return reinstate(volume, retired)
}
