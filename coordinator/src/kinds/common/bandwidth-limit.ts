/** Validates the interface bandwidth limits of VMs and tenants. */
import { formatBitRate } from '@keelson/shared/bit-rate'
import { refuseField } from './rules.ts'

const MIN_BITS_PER_SECOND = 1e6
const MAX_BITS_PER_SECOND = 1e12

/** INVALID_ARGUMENT outside the range; 0 is no limit. */
export function checkBandwidthLimit(path: string, bitsPerSecond = 0): void {
  if (bitsPerSecond === 0) return

  if (bitsPerSecond < MIN_BITS_PER_SECOND || bitsPerSecond > MAX_BITS_PER_SECOND) {
    refuseField(path, `${formatBitRate(bitsPerSecond)} is not between 1 Mbit/s and 1 Tbit/s`)
  }
}
