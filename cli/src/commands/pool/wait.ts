/** Waits until a pool is ready or deleted. */
import { StoragePoolPhase } from '@keelson/shared/api'
import { waiterFor } from '../../noun/index.ts'
import { poolKind, poolPhase } from './kind.ts'

/** Waits until the pool is ready, or gone; returns its last state. Raises as `waitFor` does. */
export const waitForPool = waiterFor({
  resource: 'StoragePool',
  kind: poolKind,
  isReady: ({ status }) => status?.phase === StoragePoolPhase.STORAGE_POOL_PHASE_READY,
  standing(pool) {
    const summary = poolPhase(pool)
    const messages = (pool.status?.conditions ?? [])
      .map(({ message }) => message)
      .filter((message) => message !== '')

    const why = messages.join('; ') || 'no reason given'
    return { summary, problems: summary === 'Failed' ? [`${summary}: ${why}`] : [] }
  },
})
