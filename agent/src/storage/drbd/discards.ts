/**
 * Limits a backing device's discard size, so that a DRBD resync discards zeros and thin volumes
 * stay thin.
 */
import { readFile, realpath, writeFile } from 'node:fs/promises'
import { basename } from 'node:path'

const LONGEST_BYTES = 1024 ** 3

/**
 * Lets the kernel discard zeros on a disk instead of copying them. The module of 8.4 computes the
 * longest discard of a disk in 32 bits. It gets 0 for the 16 GiB that thin pools offer, and then a
 * copy takes the full size of the volume there. What cannot be changed costs space and no data.
 */
export async function limitDiscards(disk: string): Promise<void> {
  try {
    const name = basename(await realpath(disk))
    const path = `/sys/class/block/${name}/queue/discard_max_bytes`
    if (Number(await readFile(path, 'utf8')) > LONGEST_BYTES) {
      await writeFile(path, String(LONGEST_BYTES))
    }
  } catch {
    // The disk has no such limit, or is missing, which is reported elsewhere.
  }
}
