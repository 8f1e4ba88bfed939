/** Reads the bandwidth limit of a storage migration from a request. */
import { int64 } from '@keelson/shared/codec'
import { checkCopyLimit } from '../placement/index.ts'

/** In bytes per second, with 0 for no limit. Raises INVALID_ARGUMENT. */
export function readCopyLimit(value: bigint | undefined, field: string): number {
  const limit = int64.read(value ?? 0n, field)
  checkCopyLimit(limit)
  return limit
}
