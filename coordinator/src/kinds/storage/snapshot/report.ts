/** Records the snapshot status that a node reports. */

import {
  type ObservedSnapshot,
  type Snapshot,
  type SnapshotReplica,
  sameData,
  wasTaken,
} from '@keelson/shared/model'
import {
  endOperation,
  recordProgress,
  runningOperation,
  takeStep,
} from '../../../operations/index.ts'
import type { Draft } from '../../../state/index.ts'
import { isUnwantedCopy } from '../replica/snapshot-copies.ts'
import { snapshotCreate, touchSuspendingNodes } from './consistency-group.ts'
import { putSnapshot } from './records.ts'
import { failIfTooLarge } from './space.ts'

/** Records a node's report on its copy of a snapshot. */
export function recordSnapshot(draft: Draft, node: string, report: ObservedSnapshot): void {
  const name = draft.state.nodeIndex.snapshotByUid(report.uid)
  const snapshot = name === undefined ? undefined : draft.get('snapshot', name)
  const replica = snapshot?.status.replicas.find((candidate) => candidate.node === node)
  if (name === undefined || !snapshot || !replica) return

  const volume = draft.get('volume', snapshot.spec.volume)

  // For a copy that is to be deleted, only the confirmation that it is gone matters.
  if (isUnwantedCopy(volume, replica)) {
    if (report.phase === 'Absent') removeDeletedCopy(draft, name, snapshot, replica)
    return
  }

  const next = snapshotWithReport(replica, report)
  if (sameData(next, replica)) return

  const replicas = snapshot.status.replicas.map((other) => (other === replica ? next : other))

  // A copy that was transferred from another node can be larger than the recorded size, because LVM
  // and ZFS round devices up and the transfer includes those extra bytes. In the other copies of a
  // replicated volume's snapshot, those bytes are DRBD's metadata, so its size must stay.
  const canGrow = replica.transferOperation && !volume?.status.move?.transfer?.replicated
  const receivedBytes = canGrow ? report.sizeBytes : 0
  const sizeBytes = Math.max(snapshot.status.sizeBytes, receivedBytes)
  putSnapshot(draft, { ...snapshot, status: { ...snapshot.status, replicas, sizeBytes } })

  // The node's desired state says whether its copy has been taken, so resend it now.
  const isJustTaken = wasTaken(next) && !wasTaken(replica)
  if (isJustTaken) draft.touchNode(node)
  if (isJustTaken && failIfTooLarge(draft, draft.get('snapshot', name)!, next)) return

  advanceSnapshotOperation(draft, draft.get('snapshot', name)!)

  // The event is about taking the snapshot, so it leaves out a copy that a transfer delivers.
  const hasJustFailed = next.phase === 'Failed' && replica.phase !== 'Failed'
  if (hasJustFailed && !replica.transferOperation) {
    draft.event('Warning', 'SnapshotFailed', `snapshot/${name}`, `on ${node}: ${report.message}`)
  }
}

/** Removes a copy that its node has deleted, and the snapshot's record with its last copy. */
function removeDeletedCopy(
  draft: Draft,
  name: string,
  snapshot: Snapshot,
  deleted: SnapshotReplica,
): void {
  draft.touchNode(deleted.node)

  const others = snapshot.status.replicas.filter((other) => other !== deleted)
  if (others.length > 0) {
    return putSnapshot(draft, { ...snapshot, status: { ...snapshot.status, replicas: others } })
  }

  // A snapshot can be deleted while it is still being taken, so end that operation. For example, a
  // cluster restore can bring back a clone that has since finished, and that deletes its snapshot
  // as soon as its replicas report.
  const operation = runningOperation(draft, 'SnapshotCreate', `snapshot/${name}`)
  if (operation) endOperation(draft, operation, 'Failed', 'the snapshot was deleted')

  draft.remove('snapshot', name)

  // The nodes that suspended writes for this snapshot need a desired state without it.
  touchSuspendingNodes(draft, snapshot)
  draft.event('Normal', 'SnapshotDeleted', `snapshot/${name}`, 'removed from all nodes')
}

/** Updates the record of one node's copy of a snapshot from that node's report. */
function snapshotWithReport(replica: SnapshotReplica, report: ObservedSnapshot): SnapshotReplica {
  const unreadyPhase = report.phase === 'Failed' ? 'Failed' : 'Pending'

  return {
    ...replica,
    phase: report.phase === 'Ready' ? 'Ready' : unreadyPhase,
    message: report.message,
    allocatedBytes: report.allocatedBytes,
    copiedBytes: report.copiedBytes,
    ...(report.phase === 'Ready' && report.method !== undefined && { method: report.method }),
  }
}

/**
 * Finishes a snapshot's operation if all copies are Ready, or else records the progress of the
 * slowest node.
 */
function advanceSnapshotOperation(draft: Draft, snapshot: Snapshot): void {
  const { moment, replicas, sizeBytes } = snapshot.status
  const operation = runningOperation(draft, 'SnapshotCreate', `snapshot/${snapshot.meta.name}`)
  if (!operation) return

  if (replicas.every(({ phase }) => phase === 'Ready')) {
    // A snapshot in a consistency group (`moment`) is finished separately, because that also
    // depends on the other snapshots, and on writes having stayed suspended.
    if (!moment) takeStep(draft, snapshotCreate, operation, snapshot)
    return
  }

  const copied = Math.min(
    ...replicas.map((replica) => (replica.phase === 'Ready' ? sizeBytes : replica.copiedBytes)),
  )

  const progressPercent = sizeBytes === 0 ? 0 : Math.floor((copied * 100) / sizeBytes)
  const failed = replicas.find((replica) => replica.phase === 'Failed')
  const message = failed ? `${failed.node}: ${failed.message}` : operation.message
  recordProgress(draft, operation.meta.name, { progressPercent, message })
}
