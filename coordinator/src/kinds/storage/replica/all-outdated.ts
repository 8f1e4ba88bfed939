/**
 * Recovers a volume whose data replicas are all Outdated. DRBD 9 outdates a replica that sees a
 * primary only through a third node, even if that primary is stale. The later resync leaves all of
 * them Outdated, and DRBD promotes none.
 */
import { isDiskful, isLinked, type Replica, type Volume } from '@keelson/shared/model'
import { type Draft, dataReplicas, type StateView } from '../../../state/index.ts'
import { hasCondition, withCondition, withoutConditions } from './conditions.ts'
import { isFresh } from './epochs.ts'

/** Prefix of a condition type, followed by the node that marks the data UpToDate. */
const ALL_OUTDATED = 'AllOutdated.'

/**
 * Whether the replica has a part in the order to clear Outdated data. One data replica marks the
 * data UpToDate. That takes a promotion, so diskless nodes give up the Primary role for it.
 */
export function shouldClearOutdated(volume: Volume, replica: Replica): boolean {
  return isDiskful(replica)
    ? hasCondition(volume, ALL_OUTDATED + replica.node)
    : volume.status.conditions.some(({ type }) => isRecoveryOrder(type))
}

/**
 * Updates the volume's recovery order: a condition that instructs one node to mark its Outdated
 * data UpToDate. Adds, reassigns or removes it as the reports require, and notifies the nodes.
 */
export function updateRecoveryOrder(draft: Draft, volume: Volume): Volume {
  const node = isNewestDataOutdated(draft.state, volume) ? chooseNode(volume) : undefined
  if (node !== undefined && hasCondition(volume, ALL_OUTDATED + node)) return volume

  let updated = withoutConditions(volume, isRecoveryOrder)

  if (node !== undefined) {
    const message = `all replicas are Outdated but in sync, so ${node} marks their data UpToDate`
    const order = { type: ALL_OUTDATED + node, reason: 'InSync', message }
    updated = withCondition(updated, order, draft.stamp.now)
  }

  for (const replica of volume.status.replicas) {
    const hasChanged =
      shouldClearOutdated(volume, replica) !== shouldClearOutdated(updated, replica)
    if (hasChanged) draft.touchNode(replica.node)
  }

  return updated
}

/** Whether all data replicas are Outdated, although no node can have newer data than theirs. */
function isNewestDataOutdated(state: StateView, volume: Volume): boolean {
  const replicas = dataReplicas(volume)

  // A single replica was compared with nothing, so only an administrator can accept its data.
  if (replicas.length < 2) return false

  // Every acknowledged write is on some data replica, and a resync copies the newest data. Replicas
  // that are all in sync therefore have every write.
  return replicas.every(
    (replica) => isOutdatedAndInSync(replica, replicas) && isFresh(state, replica),
  )
}

/** Whether the replica is an Outdated secondary with no resync due to or from any of `replicas`. */
function isOutdatedAndInSync(
  { node, replication }: Replica,
  replicas: readonly Replica[],
): boolean {
  if (replication?.disk !== 'Outdated' || replication.role !== 'Secondary') return false

  const inSyncNodes = replication.peers
    .filter((peer) => isLinked(peer) && peer.replication === 'Established')
    .filter((peer) => peer.outOfSyncBytes === 0)
    .map((peer) => peer.node)

  return replicas.every((other) => other.node === node || inSyncNodes.includes(other.node))
}

/**
 * Only one node gets the order, because two would each begin a data generation. An attached node is
 * preferred: the device must be closed, and a replaced primary may still have it open.
 */
function chooseNode(volume: Volume): string | undefined {
  const nodes = dataReplicas(volume).map(({ node }) => node)
  const attached = volume.status.attachments?.find(({ node }) => nodes.includes(node))
  return attached?.node ?? nodes[0]
}

function isRecoveryOrder(conditionType: string): boolean {
  return conditionType.startsWith(ALL_OUTDATED)
}
