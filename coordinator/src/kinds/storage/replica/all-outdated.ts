/**
 * Recovers a volume whose data replicas are all Outdated. DRBD 9 gets there when a replaced primary
 * reaches the tiebreaker first: the replica with the newest data sees a primary that it cannot
 * reach, and outdates itself. The later resync leaves both Outdated, and DRBD promotes neither.
 */
import { isLinked, type Replica, setCondition, type Volume } from '@keelson/shared/model'
import type { Draft, StateView } from '../../../state/index.ts'
import { isFresh } from './epochs.ts'
import { dataReplicas } from './preconditions.ts'
import { hasUnrecordedWriter, mayHaveDisk } from './unrecorded-writers.ts'

/** Prefix of a condition type, followed by the node that marks the data UpToDate. */
const ALL_OUTDATED = 'AllOutdated.'

/** Whether `node` has the order to mark its Outdated data as UpToDate. */
export function shouldClearOutdated({ status }: Volume, node: string): boolean {
  return status.conditions.some(({ type }) => type === ALL_OUTDATED + node)
}

/** Gives, moves or withdraws that order as the reports require, and notifies the nodes concerned. */
export function updateClearOutdatedOrder(draft: Draft, volume: Volume): Volume {
  const node = isNewestDataOutdated(draft.state, volume) ? chooseNode(volume) : undefined
  if (node !== undefined && shouldClearOutdated(volume, node)) return volume

  const withdrawn = withdrawClearOutdatedOrder(draft, volume)
  if (node === undefined) return withdrawn

  const message = `all replicas are Outdated but in sync, so ${node} marks their data UpToDate`
  const conditions = setCondition(
    withdrawn.status.conditions,
    { type: ALL_OUTDATED + node, status: 'True', reason: 'InSync', message },
    draft.stamp.now,
  )

  draft.touchNode(node)
  return { ...withdrawn, status: { ...withdrawn.status, conditions } }
}

/** Removes the order and notifies its node. Returns the same object if there is no order. */
export function withdrawClearOutdatedOrder(draft: Draft, volume: Volume): Volume {
  const { conditions, replicas } = volume.status
  const remaining = conditions.filter(({ type }) => !type.startsWith(ALL_OUTDATED))
  if (remaining.length === conditions.length) return volume

  for (const { node } of replicas) {
    if (shouldClearOutdated(volume, node)) draft.touchNode(node)
  }

  return { ...volume, status: { ...volume.status, conditions: remaining } }
}

/** Whether all data replicas are Outdated, although no node can have newer data than theirs. */
function isNewestDataOutdated(state: StateView, volume: Volume): boolean {
  const replicas = dataReplicas(volume)

  // A single replica was compared with nothing, so only an administrator can accept its data.
  if (replicas.length < 2) return false

  // Every acknowledged write is on some data replica, and a resync copies the newest data. Replicas
  // that are all in sync therefore have every write.
  if (!replicas.every((replica) => isOutdatedAndInSync(replica, replicas))) return false

  // After a cluster restore, the newest data can be on a node that the record lacks, or lists as a
  // tiebreaker. The first reports reveal such a node.
  const hasReported = (replica: Replica): boolean =>
    isFresh(state, replica) && !state.table('node').get(replica.node)?.awaitsReport

  return (
    volume.status.replicas.filter(mayHaveDisk).every(hasReported) && !hasUnrecordedWriter(volume)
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
