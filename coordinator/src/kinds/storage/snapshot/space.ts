/** Keeps the data of snapshots within the capacity of their thin pools. */
import { KeelsonError } from '@keelson/shared/errors'
import { formatSize, isImageCopy, type Snapshot, type SnapshotReplica } from '@keelson/shared/model'
import { endOperation, runningOperation } from '../../../operations/index.ts'
import { provisionableBytes } from '../../../placement/index.ts'
import { type Draft, type PoolCandidate, poolId, snapshotPromise } from '../../../state/index.ts'
import { copyOn } from '../replica/snapshot-copies.ts'
import { dropSnapshots } from './consistency-group.ts'

/** The refusal of a snapshot whose data the pool cannot keep while its volume is rewritten. */
export function snapshotDoesNotFit(
  { pool: { meta, spec } }: PoolCandidate,
  snapshot: Snapshot,
  neededBytes: number,
  availableBytes: number,
): KeelsonError {
  const id = poolId(spec.node, meta.name)
  const available = formatSize(Math.max(0, availableBytes))
  return new KeelsonError(
    'RESOURCE_EXHAUSTED',
    `pool ${id} has insufficient capacity: a snapshot of volume "${snapshot.spec.volume}" keeps ${formatSize(neededBytes)} of data, ${available} can be provisioned`,
    {
      reason: 'not-placeable',
      details: [
        'delete snapshots or volumes, extend the pool, or take a backup, which reserves nothing',
        `an administrator can accept the risk of a full pool: keelson pool update ${id} --overcommit 2`,
      ],
    },
  )
}

/**
 * Fails a snapshot that its node has just taken if it holds more data than the pool can reserve.
 * It was admitted by the volume's last report, which lacks the newest writes. Returns whether it
 * has failed.
 */
export function failIfTooLarge(draft: Draft, taken: Snapshot, copy: SnapshotReplica): boolean {
  const { state } = draft
  const pool = state.nodeIndex.candidate(poolId(copy.node, copy.pool))
  const admitted = state.snapshots.get(taken.meta.name)

  // The space for the snapshot of a cached image was checked with the image's full size.
  if (!pool?.thin || !admitted || isImageCopy(taken.spec.volume)) return false

  const isThinPool = true
  const neededBytes = snapshotPromise(taken, isThinPool)
  const reservedBytes = snapshotPromise(admitted, isThinPool)
  if (neededBytes <= reservedBytes) return false

  const spareBytes = provisionableBytes(pool) - growthIn(draft, pool, taken)
  const availableBytes = reservedBytes + Math.max(0, spareBytes)
  if (neededBytes <= availableBytes) return false

  // The operation of a consistency group belongs to its first member.
  const first = taken.status.moment?.snapshots[0] ?? taken.meta.name
  const operation = runningOperation(draft, 'SnapshotCreate', `snapshot/${first}`)
  if (!operation) return false

  const { message } = snapshotDoesNotFit(pool, taken, neededBytes, availableBytes)
  dropSnapshots(draft, taken)
  endOperation(draft, operation, 'Failed', message)
  return true
}

/** What the same report has already added to the promises of the pool's other snapshots. */
function growthIn(draft: Draft, { pool }: PoolCandidate, { meta }: Snapshot): number {
  const { state } = draft
  const isThinPool = true
  let bytes = 0

  for (const name of state.nodeIndex.snapshotsOn(pool.spec.node)) {
    const before = state.snapshots.get(name)!
    const after = draft.get('snapshot', name)
    if (!after || after === before || name === meta.name || after.status.phase === 'Deleting') {
      continue
    }

    if (copyOn(after, pool.spec.node)?.pool !== pool.meta.name) continue

    bytes += snapshotPromise(after, isThinPool) - snapshotPromise(before, isThinPool)
  }

  return bytes
}
