/** Checks that a VM's volume devices are usable, and reads their sizes. */
import { constants } from 'node:fs'
import { open, realpath } from 'node:fs/promises'
import { join } from 'node:path'
import { findHolders, readDeviceBytes } from '../storage/pools/index.ts'
import { seedPath, writeSeed } from './cloud-init/index.ts'
import type { DiskSpec } from './spec.ts'

/** The device size in bytes of each volume that has a device, by name. */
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
 * Returns why a VM cannot use a disk, or undefined if it can. The reason is the error from opening
 * the device or, for a writable disk, another user of it, such as an unmanaged VM: two writers
 * would corrupt the volume. As a side effect, rebuilds the disk's cloud-init seed.
 */
export async function whyDiskUnusable(
  { isReadOnly, seed, volume }: Pick<DiskSpec, 'isReadOnly' | 'seed' | 'volume'>,
  deviceDirectory: string,
): Promise<string | undefined> {
  try {
    if (seed) await writeSeed(seedPath(deviceDirectory, seed.name), seed.files)

    // Open and close the device, only to test that it is accessible.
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
