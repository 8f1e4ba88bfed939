/**
 * Recovers a volume whose data replicas are all Outdated. DRBD 9 gets there when a replaced primary
 * reaches the tiebreaker first: the replica with the newest data sees a primary that it cannot
 * reach, and outdates itself. The later resync leaves both Outdated, and DRBD promotes neither.
 */
import {
  type Condition,
  isLinked,
  type Replica,
  setCondition,
  type Volume,
} from '@keelson/shared/model'
import type { Draft, StateView } from '../../../state/index.ts'
import { isFresh } from './epochs.ts'
import { dataReplicas } from './preconditions.ts'

/** Prefix of a condition type, followed by the node that marks the data UpToDate. */
const ALL_OUTDATED = 'AllOutdated.'

/** Prefix of a condition type, followed by a node that has not been UpToDate since a restore. */
const UNCONFIRMED_REPLICA = 'UnconfirmedReplica.'

/** Whether `node` has the order to mark its Outdated data as UpToDate. */
export function shouldClearOutdated(volume: Volume, node: string): boolean {
  return hasCondition(volume, ALL_OUTDATED + node)
}

/** Gives, moves or withdraws that order as the reports require, and notifies the nodes. */
export function updateClearOutdatedOrder(draft: Draft, volume: Volume): Volume {
  const chosenNode = isNewestDataOutdated(draft.state, volume) ? chooseNode(volume) : undefined

  for (const { node } of volume.status.replicas) {
    const hasChanged = shouldClearOutdated(volume, node) !== (node === chosenNode)
    if (hasChanged) draft.touchNode(node)
  }

  const isReplaced = (type: string): boolean =>
    type.startsWith(ALL_OUTDATED) && type !== ALL_OUTDATED + chosenNode

  const updated = withoutConditions(volume, isReplaced)
  if (chosenNode === undefined) return updated

  const message = `all replicas are Outdated but in sync, so ${chosenNode} marks their data UpToDate`
  return withCondition(draft, updated, ALL_OUTDATED + chosenNode, { reason: 'InSync', message })
}

/**
 * After a cluster restore, marks the data replicas of a node as unconfirmed, and drops the node's
 * restored orders. The newest data may be on a replica that was added after the backup, and then
 * the Outdated state of the recorded ones is all that keeps them from use.
 */
export function markReplicasUnconfirmed(draft: Draft, node: string): void {
  const message = `the replica on ${node} has not been UpToDate since the cluster restore`

  for (const name of draft.state.nodeIndex.volumesOn(node)) {
    const volume = draft.get('volume', name)!
    const replica = dataReplicas(volume).find((candidate) => candidate.node === node)
    if (replica?.drbdNodeId === undefined) continue

    const withoutOrder = withoutConditions(volume, (type) => type === ALL_OUTDATED + node)
    const details = { reason: 'Restored', message }
    draft.put(
      'volume',
      name,
      withCondition(draft, withoutOrder, UNCONFIRMED_REPLICA + node, details),
    )
  }
}

/** Removes the mark of a replica that has just reported UpToDate data, or is no longer a member. */
export function confirmReportedReplica(volume: Volume, reported: Replica): Volume {
  const isUpToDate = reported.replication?.disk === 'UpToDate'
  const stillUnconfirmed = dataReplicas(volume)
    .filter(({ node }) => node !== reported.node || !isUpToDate)
    .map(({ node }) => UNCONFIRMED_REPLICA + node)

  return withoutConditions(
    volume,
    (type) => type.startsWith(UNCONFIRMED_REPLICA) && !stillUnconfirmed.includes(type),
  )
}

/** Whether all data replicas are Outdated, although no node can have newer data than theirs. */
function isNewestDataOutdated(state: StateView, volume: Volume): boolean {
  const replicas = dataReplicas(volume)

  // A single replica was compared with nothing, so only an administrator can accept its data.
  if (replicas.length < 2) return false

  // Every acknowledged write is on some data replica, and a resync copies the newest data. Replicas
  // that are all in sync therefore have every write, unless a restore has hidden another replica.
  const isConfirmed = ({ node }: Replica): boolean =>
    !state.table('node').get(node)?.awaitsReport &&
    !hasCondition(volume, UNCONFIRMED_REPLICA + node)

  return replicas.every(
    (replica) =>
      isOutdatedAndInSync(replica, replicas) && isFresh(state, replica) && isConfirmed(replica),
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

function hasCondition({ status }: Volume, type: string): boolean {
  return status.conditions.some((condition) => condition.type === type)
}

function withCondition(
  { stamp }: Draft,
  volume: Volume,
  type: string,
  details: Pick<Condition, 'reason' | 'message'>,
): Volume {
  const condition = { type, status: 'True', ...details } as const
  const conditions = setCondition(volume.status.conditions, condition, stamp.now)
  return { ...volume, status: { ...volume.status, conditions } }
}

/** Returns the same volume object if no condition is selected. */
function withoutConditions(volume: Volume, isSelected: (type: string) => boolean): Volume {
  const conditions = volume.status.conditions.filter(({ type }) => !isSelected(type))
  if (conditions.length === volume.status.conditions.length) return volume

  return { ...volume, status: { ...volume.status, conditions } }
}
