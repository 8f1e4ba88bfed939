/**
 * A restored cluster state does not know who has written since its backup. An attach therefore
 * waits for the nodes that could have, or for an administrator's decision.
 */
import {
  contentUidOf,
  isRetired,
  type PossibleWriter,
  type Replica,
  type ReplicationState,
  type Volume,
} from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { refuseVolumeInUse } from '../../common/refuse.ts'
import { hasCondition, withCondition, withoutConditions } from './conditions.ts'
import { isConnected } from './connections.ts'
import { findSoleCopy, withoutSoleCopy, withUnknownWriter } from './sole-copies.ts'
import { withStatus } from './status.ts'
import { isConfirmedOff } from './unreachable-node.ts'
import { activeWriters, withWriter } from './writers.ts'

/** Prefix of a condition type, followed by the node's name. */
const UNRECORDED_WRITER = 'UnrecordedWriter.'

/** Matches no epoch, so that a report with it is not fresh. */
const STALE_EPOCH = -1

/** Marks a volume that a node without a recorded replica may have written, or may still write. */
export function withUnrecordedWriter(volume: Volume, node: string, now: number): Volume {
  const message = `${node} got a replica after the restored backup, and may have newer writes`
  const mark = { type: UNRECORDED_WRITER + node, reason: 'Restored', message }
  return withCondition(volume, mark, now)
}

/** Whether any node is marked as a possible writer that the restored state has no replica for. */
export function hasUnrecordedWriter({ status }: Volume): boolean {
  return status.conditions.some(({ type }) => type.startsWith(UNRECORDED_WRITER))
}

/** Whether `node` is marked as a possible writer that the restored state has no replica for. */
export function isUnrecordedWriter(volume: Volume, node: string): boolean {
  return hasCondition(volume, UNRECORDED_WRITER + node)
}

/** Removes the UnrecordedWriter condition of `node`, or of all nodes if none is given. */
export function withoutUnrecordedWriter(volume: Volume, node?: string): Volume {
  return withoutConditions(volume, (type) =>
    node ? type === UNRECORDED_WRITER + node : type.startsWith(UNRECORDED_WRITER),
  )
}

/**
 * Called for each node at its first report after a restore. Any node may have been granted the sole
 * copy since the backup, so no replica is current until all are compared, or a writer is found.
 */
export function withWritesInDoubt(
  state: StateView,
  volume: Volume,
  node: string,
  now: number,
): Volume {
  const { initialized, replicas, writers = [] } = volume.status
  if (!initialized || replicas.every(({ drbdNodeId }) => drbdNodeId === undefined)) return volume

  // The report on record is the backup's. A new epoch would hide whether the node's is a later one.
  const unreported = replicas.map((replica) =>
    replica.node === node ? { ...replica, reportedEpoch: STALE_EPOCH } : replica,
  )

  // A restored grant would let a frozen primary resume, although it may have been replaced since.
  const ungranted = withoutSoleCopy(withStatus(volume, { replicas: unreported }), node)

  // Its own report made such a writer unconfirmed, so it has been proven current since then.
  const isProven = (writer: PossibleWriter): boolean =>
    writer.stage === 'Attached' &&
    !writer.isUnconfirmed &&
    !state.table('node').get(writer.node)?.awaitsReport
  if (writers.some(isProven)) return ungranted

  const doubted = activeWriters(volume)
    .filter(({ stage }) => stage !== 'Replaced')
    .reduce((next, one) => withWriter(next, one.node, { ...one, isUnconfirmed: true }), ungranted)

  return withUnknownWriter(doubted, now)
}

/** Whether DRBD is primary and completes writes. A replaced writer is frozen instead. */
export function isWriting(replication: ReplicationState | undefined): boolean {
  if (replication?.role !== 'Primary') return false
  return replication.quorum !== false && !replication.suspended.includes('fencing')
}

/**
 * Ends the doubt about who wrote last, if the reporting node was found writing and still is. Only
 * its own report lists a node after a restore, so its entry is not the backup's.
 */
export function withWriterFound(volume: Volume, reported: Replica): Volume {
  const isFound = findSoleCopy(volume, reported.node) && isWriting(reported.replication)
  if (!isFound || !findSoleCopy(volume, '')) return volume

  // The other primary of a live migration keeps its entry.
  const soleCopies = volume.status.soleCopies?.filter(
    ({ node }) => node === reported.node || isConnected(reported, node),
  )

  return withStatus(volume, { soleCopies })
}

/**
 * Refuses an attach on `node` with FAILED_PRECONDITION if, after a cluster restore, some node may
 * be writing to the volume without the restored state showing it.
 */
export function requireKnownWriters(state: StateView, volume: Volume, node: string): void {
  const condition = volume.status.conditions.find(({ type }) => type.startsWith(UNRECORDED_WRITER))
  if (condition) {
    refuseVolumeInUse(
      volume,
      `may be in use: ${condition.message}`,
      `restore a later backup, or stop its use there and run: keelson volume attach ${volume.meta.name} --node ${node} --force`,
    )
  }

  // Each node that may have data must have reported since the restore, or be fenced. Quorum is no
  // substitute, because any of them may have been granted the sole copy since the backup.
  for (const { node: other } of possibleDisks(volume)) {
    if (!state.table('node').get(other)?.awaitsReport || isConfirmedOff(state, volume, other)) {
      continue
    }

    refuseVolumeInUse(
      volume,
      `may be in use on ${other}, which has not reported since the restore`,
      `if ${other} is powered off: keelson node confirm-off ${other}`,
    )
  }
}

/** The replicas that may hold data by now: a client may have a disk, and a move may be undone. */
function possibleDisks(volume: Volume): readonly Replica[] {
  const { move, replicas } = volume.status
  return replicas.filter(
    (one) => one.phase !== 'Deleting' || (one.node === move?.fromNode && isRetired(volume, one)),
  )
}

/**
 * Whether an order to delete the node's replica would wait for an administrator's confirmation.
 * After a cluster restore, this protects data that may be newer than the backup.
 */
export function wouldHoldDeletion(state: StateView, volume: Volume, node: string): boolean {
  const { awaitsReport, protectedData = [] } = state.table('node').get(node) ?? {}
  return awaitsReport === true || protectedData.includes(contentUidOf(volume))
}

/**
 * Why the replicas cannot change after a cluster restore: one of them has neither reported since
 * then nor been fenced, and may have writes that are newer than the backup.
 */
export function whyUnreported(
  state: StateView,
  volume: Volume,
): { readonly problem: string; readonly remedy: string } | undefined {
  const isAwaited = ({ node }: Replica): boolean =>
    state.table('node').get(node)?.awaitsReport === true && !isConfirmedOff(state, volume, node)

  const node = possibleDisks(volume).find(isAwaited)?.node
  if (node === undefined) return undefined

  return {
    problem: `${node} has not reported since the restore`,
    remedy: `bring ${node} back or, if it is powered off: keelson node confirm-off ${node}`,
  }
}
