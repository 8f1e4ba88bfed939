/** Reads the last known size of a backing device, as recorded by DRBD's tools. */
import { readFile } from 'node:fs/promises'
import { readDeviceBytes } from '../pools/index.ts'

/**
 * Whether a disk still has the size that DRBD's tools last recorded; false if that is unknown.
 * After a boot, this saves one `drbdmeta` run per volume.
 */
export async function matchesLastKnownSize(minor: number, disk: string): Promise<boolean> {
  try {
    const recorded = await readFile(`/var/lib/drbd/drbd-minor-${minor}.lkbd`, 'utf8')
    return recorded.startsWith(`${await readDeviceBytes(disk)}\t${disk}\n`)
  } catch {
    return false
  }
}
