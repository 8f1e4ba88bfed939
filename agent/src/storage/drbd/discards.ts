/**
 * Limits a backing device's discard size, so that a DRBD resync discards zeros and thin volumes
 * stay thin.
 */
import { readFile, realpath, writeFile } from 'node:fs/promises'
import { basename } from 'node:path'

const MAX_DISCARD_BYTES = 1024 ** 3

/**
 * Caps a disk's maximum discard size, so that a resync discards zeros instead of writing them. DRBD
 * 8.4 holds that size in 32 bits, so the 16 GiB of thin pools overflows to 0, and a resync then
 * allocates the whole volume. Errors are ignored, because they cost only space, not data.
 */
export async function limitDiscards(disk: string): Promise<void> {
  try {
    const name = basename(await realpath(disk))
    const path = `/sys/class/block/${name}/queue/discard_max_bytes`
    if (Number(await readFile(path, 'utf8')) > MAX_DISCARD_BYTES) {
      await writeFile(path, String(MAX_DISCARD_BYTES))
    }
  } catch {
    // The disk has no such limit, or is missing, which is reported elsewhere.
  }
}
