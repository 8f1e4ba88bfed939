/** Refuses a request whose snapshots could take the space of a thin pool's volumes. */
import { isDiskful, isExpendable } from '@keelson/shared/model'
import { provisionableBytes } from '../../../placement/index.ts'
import {
  poolId,
  type StateView,
  snapshotDataBytes,
  snapshotPromise,
  type Write,
} from '../../../state/index.ts'
import { isBackupSnapshot } from '../../backups/backup/base.ts'
import { isShortOfSpace, unpromisedBytes } from '../../backups/backup/eviction.ts'
import { snapshotDoesNotFit } from '../snapshot/space.ts'

/**
 * Raises RESOURCE_EXHAUSTED unless each thin pool can reserve the data of the snapshots that are
 * taken or pinned, beside the volumes that the same request creates. A scheduled snapshot reserves
 * nothing, but is refused if it would be evicted at once.
 */
export function requireSnapshotSpace(state: StateView, writes: readonly Write[]): void {
  const isThinPool = true
  const addedBytes = new Map<string, number>()

  for (const { id, kind, value } of writes) {
    if (kind !== 'snapshot' || !value || isBackupSnapshot(value)) continue

    const before = state.snapshots.get(id)
    if (before && isExpendable(before) === isExpendable(value)) continue

    for (const { node, pool: name } of value.status.replicas) {
      const pool = state.nodeIndex.candidate(poolId(node, name))
      if (!pool?.thin) continue

      const dataBytes = snapshotDataBytes(value)
      const isEvicted = isShortOfSpace(pool) && dataBytes > unpromisedBytes(pool)
      if (!before && isExpendable(value) && isEvicted) {
        throw snapshotDoesNotFit(pool, value, dataBytes, unpromisedBytes(pool))
      }

      const promisedBytes = snapshotPromise(value, isThinPool)
      if (promisedBytes === 0) continue

      const key = poolId(node, name)
      const earlierBytes = addedBytes.get(key) ?? newVolumeBytes(state, writes, key)
      const availableBytes = provisionableBytes(pool) - earlierBytes
      if (promisedBytes > availableBytes) {
        throw snapshotDoesNotFit(pool, value, promisedBytes, availableBytes)
      }

      addedBytes.set(key, earlierBytes + promisedBytes)
    }
  }
}

function newVolumeBytes(state: StateView, writes: readonly Write[], id: string): number {
  return writes
    .flatMap(
      (write) => (write.kind === 'volume' && !state.volumes.has(write.id) && write.value) || [],
    )
    .filter(({ status }) =>
      status.replicas.some((one) => isDiskful(one) && poolId(one.node, one.pool) === id),
    )
    .reduce((sum, { spec }) => sum + spec.sizeBytes, 0)
}
