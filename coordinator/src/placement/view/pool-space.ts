/** Computes how much space can still be provisioned in a pool. */
import type { PoolCandidate } from '../../state/index.ts'

/** The pool fields that the computation reads. */
export type PoolSpace = Pick<
  PoolCandidate,
  | 'thin'
  | 'totalBytes'
  | 'freeBytes'
  | 'overcommitPercent'
  | 'promisedBytes'
  | 'allocatedBytes'
  | 'unmadeBytes'
>

/**
 * The bytes that can still be provisioned. The file system may be shared, so a pool's size is the
 * free space plus its own usage. Thick pools are also limited to the free space minus pending
 * allocations; thin pools apply their overcommit ratio.
 */
export function provisionableBytes(pool: PoolSpace): number {
  const { allocatedBytes, freeBytes, overcommitPercent, thin } = pool
  const { promisedBytes: provisionedBytes, unmadeBytes: pendingBytes } = pool

  const sizeBytes = Math.min(pool.totalBytes, freeBytes + allocatedBytes)
  if (thin) return Math.floor((sizeBytes * overcommitPercent) / 100) - provisionedBytes
  return Math.min(sizeBytes - provisionedBytes, freeBytes - pendingBytes)
}
