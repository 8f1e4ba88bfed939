/**
 * Recovers a volume whose data replicas are all Outdated. DRBD 9 outdates a replica that sees a
 * primary only through a third node, even if that primary is stale. The later resync leaves all of
 * them Outdated, and DRBD promotes none.
 */
import { isDiskful, isLinked, type Replica, type Volume } from '@keelson/shared/model'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { hasCondition, withCondition, withoutConditions } from './conditions.ts'
import { isFresh } from './epochs.ts'
import { dataReplicas } from './preconditions.ts'
import { withWriterFound, withWritesInDoubt } from './unrecorded-writers.ts'

/** Prefix of a condition type, followed by the node that marks the data UpToDate. */
const ALL_OUTDATED = 'AllOutdated.'

/** Prefix of a condition type, followed by a node that has not been UpToDate since a restore. */
const UNCONFIRMED_REPLICA = 'UnconfirmedReplica.'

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

/**
 * After a cluster restore, puts the writes in doubt, because the backup knows no later grant.
 *
 * Also marks the node's data replica as unconfirmed, and drops any restored
 * instruction to mark Outdated data UpToDate. The newest data may be on a replica that was added
 * after the backup, and then the Outdated state of the recorded ones is all that keeps them from
 * use.
 */
export function decideMarkReplicaUnconfirmed(
  state: StateView,
  { node, stamp, volume: name }: CommandOf<'MarkReplicaUnconfirmed'>,
): Decision {
  const draft = createDraft(state, stamp)
  const restored = state.volumes.get(name)
  if (!restored) return draft.decision({ name })

  let volume = withWritesInDoubt(
    state,
    withoutConditions(restored, isRecoveryOrder),
    node,
    stamp.now,
  )

  const replica = dataReplicas(volume).find((candidate) => candidate.node === node)

  // Without DRBD, a replica never reports the UpToDate state that removes the mark.
  const usesDrbd = replica?.drbdNodeId !== undefined
  if (usesDrbd) {
    const remedy = `if all replicas stay Outdated, restore a later backup, or accept their data: keelson volume attach ${name} --node ${node} --force`
    const message = `the replica on ${node} has not been UpToDate since the cluster restore; ${remedy}`
    const mark = { type: UNCONFIRMED_REPLICA + node, reason: 'Restored', message }
    volume = withCondition(volume, mark, stamp.now)
  }

  if (volume !== restored) draft.put('volume', name, volume)
  return draft.decision({ name })
}

/** Ends the doubts of a restore that a report settles, and those about replicas that have left. */
export function confirmReportedReplica(volume: Volume, reported: Replica): Volume {
  const isUpToDate = reported.replication?.disk === 'UpToDate'
  const stillUnconfirmed = dataReplicas(volume)
    .filter(({ node }) => node !== reported.node || !isUpToDate)
    .map(({ node }) => UNCONFIRMED_REPLICA + node)

  return withoutConditions(
    withWriterFound(volume, reported),
    (type) => type.startsWith(UNCONFIRMED_REPLICA) && !stillUnconfirmed.includes(type),
  )
}

/** Removes the marks of all replicas, because an administrator has accepted their data. */
export function confirmAllReplicas(volume: Volume): Volume {
  return withoutConditions(volume, (type) => type.startsWith(UNCONFIRMED_REPLICA))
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

function isRecoveryOrder(conditionType: string): boolean {
  return conditionType.startsWith(ALL_OUTDATED)
}
