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

/** Records how the node's part of a snapshot fares. */
export function recordSnapshot(draft: Draft, node: string, item: ObservedSnapshot): void {
  const name = draft.state.nodeIndex.snapshotByUid(item.uid)
  const snapshot = name === undefined ? undefined : draft.get('snapshot', name)
  const replica = snapshot?.status.replicas.find((candidate) => candidate.node === node)
  if (name === undefined || !snapshot || !replica) return

  const others = snapshot.status.replicas.filter((other) => other !== replica)
  const volume = draft.get('volume', snapshot.spec.volume)
  if (isUnwantedCopy(volume, replica)) {
    if (item.phase !== 'Absent') return

    draft.touchNode(node)

    if (others.length > 0) {
      return putSnapshot(draft, { ...snapshot, status: { ...snapshot.status, replicas: others } })
    }

    // After a restore, a clone can be found complete while its snapshot is still being taken.
    const taking = runningOperation(draft, 'SnapshotCreate', `snapshot/${name}`)
    if (taking) endOperation(draft, taking, 'Failed', 'the snapshot was deleted')

    draft.remove('snapshot', name)
    touchSuspendingNodes(draft, snapshot)
    draft.event('Normal', 'SnapshotDeleted', `snapshot/${name}`, 'removed from all nodes')
    return
  }

  const next = snapshotWithReport(replica, item)
  if (sameData(next, replica)) return

  const replicas = snapshot.status.replicas.map((other) => (other === replica ? next : other))

  // LVM and ZFS round devices up, and a transfer to another kind of pool keeps that tail.
  const receivedBytes = replica.transferOperation === undefined ? 0 : item.sizeBytes
  const sizeBytes = Math.max(snapshot.status.sizeBytes, receivedBytes)
  putSnapshot(draft, { ...snapshot, status: { ...snapshot.status, replicas, sizeBytes } })
  if (wasTaken(next) && !wasTaken(replica)) draft.touchNode(node)

  followSnapshot(draft, draft.get('snapshot', name)!)

  if (next.phase === 'Failed' && replica.phase !== 'Failed' && !replica.transferOperation) {
    draft.event('Warning', 'SnapshotFailed', `snapshot/${name}`, `on ${node}: ${item.message}`)
  }
}

function snapshotWithReport(replica: SnapshotReplica, item: ObservedSnapshot): SnapshotReplica {
  return {
    ...replica,
    phase: item.phase === 'Ready' ? 'Ready' : item.phase === 'Failed' ? 'Failed' : 'Pending',
    message: item.message,
    allocatedBytes: item.allocatedBytes,
    copiedBytes: item.copiedBytes,
    ...(item.phase === 'Ready' && item.method !== undefined && { method: item.method }),
  }
}

/** Advances the snapshot's operation at the pace of the slowest node. */
function followSnapshot(draft: Draft, snapshot: Snapshot): void {
  const { moment, replicas, sizeBytes } = snapshot.status
  const operation = runningOperation(draft, 'SnapshotCreate', `snapshot/${snapshot.meta.name}`)
  if (!operation) return

  if (replicas.every(({ phase }) => phase === 'Ready')) {
    // A single report cannot establish point-in-time consistency.
    if (!moment) takeStep(draft, snapshotCreate, operation, snapshot)
    return
  }

  const copied = Math.min(...replicas.map((r) => (r.phase === 'Ready' ? sizeBytes : r.copiedBytes)))
  const progressPercent = sizeBytes === 0 ? 0 : Math.floor((copied * 100) / sizeBytes)
  const failed = replicas.find((replica) => replica.phase === 'Failed')
  const message = failed ? `${failed.node}: ${failed.message}` : operation.message
  recordProgress(draft, operation.meta.name, { progressPercent, message })
}
