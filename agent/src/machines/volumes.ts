/** Whether the devices of volumes can be used, and how large they are. */
import { constants } from 'node:fs'
import { open, readFile, realpath } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { seedPath, writeSeed } from '../seeds/index.ts'
import { findHolders } from '../storage/index.ts'
import type { DiskSpec } from './spec.ts'

/** The kernel counts in sectors of this size, whatever those of the disk are. */
const SECTOR_BYTES = 512

/** Sizes in bytes of the devices that are there, by volume. */
export async function readSizes(
  volumes: readonly string[],
  { deviceDirectory, sysroot }: { readonly deviceDirectory: string; readonly sysroot: string },
): Promise<ReadonlyMap<string, number>> {
  const sizes = await Promise.all(
    volumes.map(async (volume) => {
      const size = await sizeOf(join(deviceDirectory, volume), sysroot)
      return size > 0 ? ([[volume, size]] as const) : []
    }),
  )
  return new Map(sizes.flat())
}

async function sizeOf(device: string, sysroot: string): Promise<number> {
  try {
    const name = basename(await realpath(device))
    const sectors = await readFile(join(sysroot, 'sys/class/block', name, 'size'), 'utf8')
    return Number(sectors) * SECTOR_BYTES
  } catch {
    return 0
  }
}

/**
 * Why a disk cannot be used now as the machine will; undefined if it can. Somebody may run a
 * machine of his own on the volume: two that write would destroy what is on it. The seed that goes
 * with it is made anew.
 */
export async function whyClosed(
  { isReadOnly, seed, volume }: Pick<DiskSpec, 'isReadOnly' | 'seed' | 'volume'>,
  deviceDirectory: string,
): Promise<string | undefined> {
  try {
    if (seed) await writeSeed(seedPath(deviceDirectory, seed.name), seed.files)
    const mode = isReadOnly ? constants.O_RDONLY : constants.O_RDWR
    const device = join(deviceDirectory, volume)
    const file = await open(device, mode)
    await file.close()
    const [holder] = isReadOnly ? [] : await findHolders(await realpath(device))
    return holder
  } catch (error) {
    return (error as NodeJS.ErrnoException).code ?? String(error)
  }
}
