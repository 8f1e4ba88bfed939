/** Whether the devices of volumes can be used, and how large they are. */
import { constants } from 'node:fs'
import { open, realpath } from 'node:fs/promises'
import { join } from 'node:path'
import { findHolders, readDeviceBytes } from '../storage/pools/index.ts'
import { seedPath, writeSeed } from './cloud-init/index.ts'
import type { DiskSpec } from './spec.ts'

/** Sizes in bytes of the devices that are there, by volume. */
export async function readSizes(
  volumes: readonly string[],
  { deviceDirectory, sysroot }: { readonly deviceDirectory: string; readonly sysroot: string },
): Promise<ReadonlyMap<string, number>> {
  const sizes = await Promise.all(
    volumes.map(async (volume) => {
      const size = await readDeviceBytes(join(deviceDirectory, volume), sysroot).catch(() => 0)
      return size > 0 ? ([[volume, size]] as const) : []
    }),
  )
  return new Map(sizes.flat())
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
