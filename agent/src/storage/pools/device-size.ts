/** Reads the size and sector size of a block device without opening it. */
import { existsSync } from 'node:fs'
import { readFile, realpath } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'

/** sysfs counts in 512-byte sectors, regardless of the disk's sector size. */
const SECTOR_BYTES = 512

/** Size of a device by any of its paths. Raises ENOENT if it is gone, or is no block device. */
export async function readDeviceBytes(device: string, sysroot = '/'): Promise<number> {
  const name = basename(await realpath(device))
  const sectors = await readFile(join(sysroot, 'sys/class/block', name, 'size'), 'utf8')
  return Number(sectors) * SECTOR_BYTES
}

/** Logical sector size of a disk or partition by any of its paths. Raises ENOENT if it is gone. */
export async function readSectorBytes(device: string): Promise<number> {
  const directory = await realpath(join('/sys/class/block', basename(await realpath(device))))

  // A partition has the queue of its disk, which is its parent directory.
  const disk = existsSync(join(directory, 'partition')) ? dirname(directory) : directory
  return Number(await readFile(join(disk, 'queue/logical_block_size'), 'utf8'))
}
