/** Computes how much space can still be provisioned in a pool. */
import { POOL_RESERVE_PERCENT, poolReserveBytes } from '@keelson/shared/model'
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
 * allocations. A thin pool keeps its reserve, unless it may be overcommitted.
 */
export function provisionableBytes(pool: PoolSpace): number {
  const { allocatedBytes, freeBytes, overcommitPercent, thin } = pool
  const { promisedBytes: provisionedBytes, unmadeBytes: pendingBytes } = pool

  const sizeBytes = Math.min(pool.totalBytes, freeBytes + allocatedBytes)
  if (!thin) return Math.min(sizeBytes - provisionedBytes, freeBytes - pendingBytes)

  if (overcommitPercent > 100) {
    return Math.floor((sizeBytes * overcommitPercent) / 100) - provisionedBytes
  }

  return sizeBytes - poolReserveBytes(pool.totalBytes) - provisionedBytes
}

/** The growth after which a pool can provision `missingBytes` more. Its reserve grows with it. */
export function growthToProvision(pool: PoolSpace, missingBytes: number): number {
  if (!pool.thin || pool.overcommitPercent > 100) return missingBytes
  return Math.ceil((missingBytes * 100) / (100 - POOL_RESERVE_PERCENT))
}
