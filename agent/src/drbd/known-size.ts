/** What DRBD's tools remember of the size of a backing device. */
import { readFile, realpath } from 'node:fs/promises'
import { basename } from 'node:path'

const SECTOR_BYTES = 512

/**
 * Whether a disk is as large as the tools last saw it; false in any doubt. After a boot this saves
 * a process for each volume.
 */
export async function hasKeptItsSize(minor: number, disk: string): Promise<boolean> {
  try {
    const known = await readFile(`/var/lib/drbd/drbd-minor-${minor}.lkbd`, 'utf8')
    const name = basename(await realpath(disk))
    const sectors = await readFile(`/sys/class/block/${name}/size`, 'utf8')
    return known.startsWith(`${Number(sectors) * SECTOR_BYTES}\t${disk}\n`)
  } catch {
    return false
  }
}
