/** Reads the bandwidth limit of a storage migration from a request. */
import { int64 } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'

const MINIMUM_BYTES_PER_SECOND = 2 ** 20

/** In bytes per second, with 0 for no limit. Raises INVALID_ARGUMENT. */
export function readCopyLimit(value: bigint | undefined, field: string): number {
  const limit = int64.read(value ?? 0n, field)
  if (limit === 0 || limit >= MINIMUM_BYTES_PER_SECOND) return limit
  throw new KeelsonError(
    'INVALID_ARGUMENT',
    'the bandwidth limit must be at least 1 MiB per second',
  )
}
