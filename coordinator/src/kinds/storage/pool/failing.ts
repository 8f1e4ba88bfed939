/** Selects the pools to drain automatically because a disk is failing. */
import { DISK_FAILING, isLocked, poolDiskHealth, type StoragePool } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { workloadsOn } from '../../cluster/rebalance/drain-target.ts'
import { replicationSettings } from '../replication/settings.ts'

/** Limits data movement if faulty firmware reports a whole series of healthy disks as failing. */
const MAX_CONCURRENT_DRAINS = 2

/**
 * The next pools to drain. Cordoned pools are skipped: their drain has been tried, and what remains
 * needs an administrator.
 */
export function poolsToDrain(state: StateView): readonly StoragePool[] {
  if (!replicationSettings(state).evacuateFailingDisks) return []

  const failing = [...state.pools.values()].filter(
    (pool) =>
      poolDiskHealth(pool)?.status === 'False' && poolDiskHealth(pool)?.reason === DISK_FAILING,
  )

  const isDraining = ({ meta, spec }: StoragePool) =>
    state.runningOperation('PoolDrain', `pool/${spec.node}/${meta.name}`) !== undefined

  const freeSlots = MAX_CONCURRENT_DRAINS - failing.filter(isDraining).length
  return failing
    .filter((pool) => !isLocked(pool))
    .filter(({ meta, spec, status }) => {
      if (spec.cordoned || status.phase === 'Deleting') return false
      if (state.nodes.get(spec.node)?.status.phase !== 'Online') return false
      return workloadsOn(state, { node: spec.node, pool: meta.name }).length > 0
    })
    .slice(0, Math.max(0, freeSlots))
}
