/** Records the pool status that a node reports. */
import {
  formatSize,
  type ItemPhase,
  type ObservedPool,
  POOL_LOCKED,
  type StoragePool,
  sameData,
  setCondition,
  wasPoolProvisioned,
} from '@keelson/shared/model'
import type { Draft } from '../../../state/index.ts'
import { withSpaceCondition } from './space.ts'

/** Records a node's report on a pool. A Deleting pool is removed once it is reported Absent. */
export function recordPool(draft: Draft, node: string, item: ObservedPool): void {
  const id = [...draft.state.nodeIndex.poolsOn(node)].find(
    (candidate) => draft.state.pools.get(candidate)?.meta.uid === item.uid,
  )

  const pool = id === undefined ? undefined : draft.get('pool', id)
  if (id === undefined || !pool) return

  if (pool.status.phase === 'Deleting' && item.phase === 'Absent') {
    draft.remove('pool', id)
    draft.touchNode(node)
    draft.event('Normal', 'PoolDeleted', `pool/${id}`, `removed from node ${node}`)
    return
  }

  const next = withSpaceCondition(draft, withReport(pool, item, draft.stamp.now))
  if (sameData(next.status, pool.status)) return

  draft.put('pool', id, next)

  // The node's desired state says whether the pool has been set up, so resend it if that changes.
  if (wasPoolProvisioned(next.status) !== wasPoolProvisioned(pool.status)) draft.touchNode(node)
  if (next.status.phase === pool.status.phase) return

  if (next.status.phase === 'Ready') {
    draft.event('Normal', 'PoolReady', `pool/${id}`, `${formatSize(item.totalBytes)} in total`)
  }

  if (next.status.phase === 'Failed') {
    draft.event('Warning', 'PoolFailed', `pool/${id}`, item.message)
  }
}

/** The pool with the phase, Ready condition and capacity that its node has reported. */
function withReport(pool: StoragePool, item: ObservedPool, now: number): StoragePool {
  const phase = pool.status.phase === 'Deleting' ? 'Deleting' : poolPhase(item.phase)
  const isReady = item.phase === 'Ready'
  const notReadyReason = item.locked ? POOL_LOCKED : 'PoolNotReady'
  const conditions = setCondition(
    pool.status.conditions,
    {
      type: 'Ready',
      status: isReady ? 'True' : 'False',
      reason: isReady ? 'PoolReady' : notReadyReason,
      message: item.message,
    },
    now,
  )

  // `unzeroed` marks a thin pool that does not zero new blocks. Only a Ready report can change it.
  const { unzeroed: wasUnzeroed, ...status } = pool.status
  const unzeroed = isReady ? item.unzeroed : wasUnzeroed
  return {
    ...pool,
    status: {
      ...status,
      phase,
      conditions,
      // A pool that cannot be read keeps its last sizes: unknown is not zero.
      totalBytes: isReady ? item.totalBytes : pool.status.totalBytes,
      freeBytes: isReady ? item.freeBytes : pool.status.freeBytes,
      reflink: isReady ? item.reflink : pool.status.reflink,
      foreignFiles: item.orphans,
      ...(isReady && metadataOf(item)),
      ...(isReady && item.sectorBytes !== undefined && { sectorBytes: item.sectorBytes }),
      ...(unzeroed && { unzeroed }),
    },
  }
}

/** The status fields for a thin pool's metadata space; empty if the node reports none. */
function metadataOf({ metadataFreeBytes, metadataTotalBytes }: ObservedPool) {
  return metadataTotalBytes ? { metadataTotalBytes, metadataFreeBytes: metadataFreeBytes ?? 0 } : {}
}

function poolPhase(phase: ItemPhase): StoragePool['status']['phase'] {
  if (phase === 'Ready') return 'Ready'
  return phase === 'Failed' ? 'Failed' : 'Pending'
}
