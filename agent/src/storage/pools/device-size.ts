/** Reads the size of a block device without opening it. */
import { readFile, realpath } from 'node:fs/promises'
import { basename, join } from 'node:path'

/** sysfs counts in 512-byte sectors, regardless of the disk's sector size. */
const SECTOR_BYTES = 512

/** Size of a device by any of its paths. Raises ENOENT if it is gone, or is no block device. */
export async function readDeviceBytes(device: string, sysroot = '/'): Promise<number> {
  const name = basename(await realpath(device))
  const sectors = await readFile(join(sysroot, 'sys/class/block', name, 'size'), 'utf8')
  return Number(sectors) * SECTOR_BYTES
}
