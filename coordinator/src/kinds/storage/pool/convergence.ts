/** Says why a pool is not as requested. */
import { isLocked, type StoragePool } from '@keelson/shared/model'
import {
  type ConvergenceCheck,
  notReady,
  type Problem,
  SETUP_DELAY_MS,
} from '../../common/convergence.ts'

const POOL_LOCKED: Problem = {
  reason: 'PoolLocked',
  urgency: 'Now',
  one: 'Pool {} is locked',
  many: '{} pools are locked',
}

const POOL_NOT_READY = notReady('PoolNotReady', 'pool')

/** A pool is as requested when its node has opened it. */
export const poolCheck: ConvergenceCheck<StoragePool> = {
  title: 'pool',
  isSettled: ({ status }) => status.phase === 'Ready',
  nodesOf: ({ spec }) => [spec.node],
  divergences(pool) {
    const { conditions, phase } = pool.status
    const ready = conditions.find(({ type }) => type === 'Ready')
    const details = {
      message: ready?.message || `${pool.spec.node} has not set it up`,
      since: ready?.lastTransitionAt,
      causes: [`node/${pool.spec.node}`],
    }

    if (isLocked(pool)) return [{ ...details, problem: POOL_LOCKED }]
    if (phase === 'Failed') return [{ ...details, problem: POOL_NOT_READY }]
    return [{ ...details, problem: POOL_NOT_READY, delayMs: SETUP_DELAY_MS }]
  },
}
