/** Estimates the physical space that copies of a volume take in thin pools. */

import {
  isBackupBase,
  isExpendable,
  isRestoring,
  type Replica,
  type Snapshot,
  type SnapshotReplica,
  type Volume,
  wasTaken,
} from '@keelson/shared/model'
import { dataReplicas } from './replicas.ts'

/** A snapshot as it is stored. */
export interface SnapshotRecord extends Snapshot {
  /** What its volume took at the time. The size of a copy-on-write snapshot does not show that. */
  readonly dataBytes?: number
  /** The nodes that take it as a full copy. */
  readonly fullCopyNodes?: readonly string[]
}

/** The bytes that a thin copy of the volume takes, judging by its replicas. */
export function dataBytesOf(volume: Volume): number {
  const taken = dataReplicas(volume).map((replica) =>
    Math.max(replica.allocatedBytes, awaitedBytes(volume, replica) ?? 0),
  )

  return Math.min(volume.spec.sizeBytes, Math.max(0, ...taken))
}

/** The bytes that a running or planned copy has yet to write to a diskful replica. */
export function incomingBytesOf(volume: Volume, replica: Replica): number {
  const { allocatedBytes, phase } = replica
  if (phase === 'Deleting') return 0

  // A moved or added replica is Pending until it has the data of its peers.
  const bytes = awaitedBytes(volume, replica) ?? (phase === 'Pending' ? dataBytesOf(volume) : 0)
  return Math.max(0, bytes - allocatedBytes)
}

/** The replica's reservation, while its first data is still arriving. */
function awaitedBytes(
  volume: Volume,
  { expectedBytes, phase, sizeBytes }: Replica,
): number | undefined {
  if (expectedBytes === undefined) return undefined

  const isCopy = volume.status.temporaryFor !== undefined || isRestoring(volume)
  const isNew = sizeBytes === 0 || (phase === 'Pending' && !volume.status.initialized)
  return isCopy || isNew ? expectedBytes : undefined
}

/** The bytes that a thin copy of the snapshot takes. */
export function snapshotDataBytes({ dataBytes = 0, status }: SnapshotRecord): number {
  const taken = status.replicas.map(({ allocatedBytes }) => allocatedBytes)
  return Math.min(status.sizeBytes, Math.max(dataBytes, ...taken))
}

/** The bytes that a transfer or a full copy has yet to write to one copy of a snapshot. */
export function incomingSnapshotBytes(snapshot: SnapshotRecord, copy: SnapshotReplica): number {
  const isCopied =
    copy.transferOperation !== undefined || snapshot.fullCopyNodes?.includes(copy.node)
  if (!isCopied || copy.phase !== 'Pending' || wasTaken(copy)) return 0

  return Math.max(0, snapshotDataBytes(snapshot) - copy.allocatedBytes)
}

/**
 * The capacity that each copy of a snapshot reserves, so that its volume can be rewritten in full.
 * In a thin pool, that is the snapshot's data. Expendable snapshots reserve nothing there, because
 * they are deleted when the space is needed.
 */
export function snapshotPromise(snapshot: SnapshotRecord, isThinPool: boolean): number {
  if (isThinPool) return isExpendable(snapshot) ? 0 : snapshotDataBytes(snapshot)
  return isBackupBase(snapshot) ? 0 : snapshot.status.sizeBytes
}
