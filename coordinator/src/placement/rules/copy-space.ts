/** Keeps copies from filling thin pools. Existing data cannot be overcommitted. */
import { formatSize } from '@keelson/shared/model'
import type { PoolCandidate } from '../../state/index.ts'
import type { EffectivePolicy } from '../policy/index.ts'

/** Nodes report free space in steps of this size, so a smaller reserve would protect nothing. */
const MINIMUM_RESERVE_PERCENT = 1

/** The bytes that must stay free for a pool's other volumes when data is copied into the pool. */
export function copyReserveBytes(pool: PoolCandidate, policy: EffectivePolicy): number {
  const percent = Math.max(policy.minFreeDataPercent, MINIMUM_RESERVE_PERCENT)
  return Math.ceil((pool.totalBytes * percent) / 100)
}

/** The bytes that one more copy may write to a thin pool. */
export function spareCopyBytes(pool: PoolCandidate, policy: EffectivePolicy): number {
  return Math.max(0, pool.freeBytes - pool.incomingBytes - copyReserveBytes(pool, policy))
}

/**
 * Explains why a thin pool lacks the physical space to receive `copyBytes` of data; null if the
 * data fits. A thick pool always passes, because it reserves the volume's whole size anyway.
 */
export function whyCopyDoesNotFit(
  pool: PoolCandidate,
  policy: EffectivePolicy,
  copyBytes: number,
): string | null {
  if (!pool.thin || copyBytes <= spareCopyBytes(pool, policy)) return null

  const reserve = `${formatSize(copyReserveBytes(pool, policy))} must stay free`
  const others =
    pool.incomingBytes > 0 ? ` and other copies need ${formatSize(pool.incomingBytes)}` : ''

  return `the copy needs ${formatSize(copyBytes)}; ${formatSize(pool.freeBytes)} are physically free, of which ${reserve}${others}`
}
