/** Reads the last known size of a backing device, as recorded by DRBD's tools. */
import { readFile } from 'node:fs/promises'
import { readDeviceBytes } from '../pools/index.ts'

/**
 * Whether a disk is as large as the tools last saw it; false in any doubt. After a boot this saves
 * a process for each volume.
 */
export async function matchesLastKnownSize(minor: number, disk: string): Promise<boolean> {
  try {
    const known = await readFile(`/var/lib/drbd/drbd-minor-${minor}.lkbd`, 'utf8')
    return known.startsWith(`${await readDeviceBytes(disk)}\t${disk}\n`)
  } catch {
    return false
  }
}
