/** Finds failed pools, whose replicas an online node can neither use nor delete. */
import type { Replica, StoragePool } from '@keelson/shared/model'
import { createSelection, poolId, type StateView } from '../../../state/index.ts'
import { isShutDown } from '../../common/lookup.ts'
import { replicationSettings } from '../replication/settings.ts'

/** The pools that are missing or do not answer. */
export const failedPools: (pools: StateView['pools']) => readonly StoragePool[] = createSelection(
  ({ status }: StoragePool) => status.phase === 'Failed',
)

/** Whether the replica's pool is missing or does not answer. A locked pool has not failed. */
export function isInFailedPool(state: StateView, { node, pool }: Replica): boolean {
  return state.pools.get(poolId(node, pool))?.status.phase === 'Failed'
}

/** The pools of online nodes that have been Failed for longer than the healing delay. */
export function longFailedPools(state: StateView, now: number): readonly StoragePool[] {
  const { heal, healAfterMs } = replicationSettings(state)
  if (!heal || isShutDown(state)) return []

  return failedPools(state.pools).filter(({ spec, status }) => {
    const { maintenanceUntil = now, phase: nodePhase } = state.nodes.get(spec.node)?.status ?? {}

    // Without a Ready condition to date the failure, it counts as new.
    const failedAt = status.conditions.find(({ type }) => type === 'Ready')?.lastTransitionAt ?? now

    const isInMaintenance = now < maintenanceUntil
    const failedForMs = now - failedAt
    return nodePhase === 'Online' && !isInMaintenance && failedForMs >= healAfterMs
  })
}
