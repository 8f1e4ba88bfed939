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

/** Records a node's report on its copy of a snapshot. */
export function recordSnapshot(draft: Draft, node: string, report: ObservedSnapshot): void {
  const name = draft.state.nodeIndex.snapshotByUid(report.uid)
  const snapshot = name === undefined ? undefined : draft.get('snapshot', name)
  const replica = snapshot?.status.replicas.find((candidate) => candidate.node === node)
  if (name === undefined || !snapshot || !replica) return

  const others = snapshot.status.replicas.filter((other) => other !== replica)
  const volume = draft.get('volume', snapshot.spec.volume)
  if (isUnwantedCopy(volume, replica)) {
    if (report.phase !== 'Absent') return

    draft.touchNode(node)

    if (others.length > 0) {
      return putSnapshot(draft, { ...snapshot, status: { ...snapshot.status, replicas: others } })
    }

    // After a restore, a clone can be found complete while its snapshot is still being taken.
    const operation = runningOperation(draft, 'SnapshotCreate', `snapshot/${name}`)
    if (operation) endOperation(draft, operation, 'Failed', 'the snapshot was deleted')

    draft.remove('snapshot', name)
    touchSuspendingNodes(draft, snapshot)
    draft.event('Normal', 'SnapshotDeleted', `snapshot/${name}`, 'removed from all nodes')
    return
  }

  const next = snapshotWithReport(replica, report)
  if (sameData(next, replica)) return

  const replicas = snapshot.status.replicas.map((other) => (other === replica ? next : other))

  // LVM and ZFS round devices up, and a transfer to another kind of pool keeps that tail.
  const receivedBytes = replica.transferOperation === undefined ? 0 : report.sizeBytes
  const sizeBytes = Math.max(snapshot.status.sizeBytes, receivedBytes)
  putSnapshot(draft, { ...snapshot, status: { ...snapshot.status, replicas, sizeBytes } })
  if (wasTaken(next) && !wasTaken(replica)) draft.touchNode(node)

  advanceSnapshotOperation(draft, draft.get('snapshot', name)!)

  if (next.phase === 'Failed' && replica.phase !== 'Failed' && !replica.transferOperation) {
    draft.event('Warning', 'SnapshotFailed', `snapshot/${name}`, `on ${node}: ${report.message}`)
  }
}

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

/** Advances the snapshot's operation at the pace of the slowest node. */
function advanceSnapshotOperation(draft: Draft, snapshot: Snapshot): void {
  const { moment, replicas, sizeBytes } = snapshot.status
  const operation = runningOperation(draft, 'SnapshotCreate', `snapshot/${snapshot.meta.name}`)
  if (!operation) return

  if (replicas.every(({ phase }) => phase === 'Ready')) {
    // A single report cannot establish point-in-time consistency.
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
