/** Distinguishes the node's own block devices from volumes, whose content belongs to guests. */
import { readdir, readFile } from 'node:fs/promises'
import { ifExists } from './errno.ts'
import { findLoops } from './file/loop.ts'

const VOLUME_FILE = /\/volumes\/[a-z0-9-]+\.[a-z0-9-]+\.img$/
const GUEST_DATA_LV = /[-.](volume|snap|cow)\.[a-z0-9-]+$/m

/** Loop devices that are volumes of FILE pools. */
export function findVolumeLoopPaths(): string[] {
  return findLoops((file) => VOLUME_FILE.test(file)).map(({ path }) => path)
}

/**
 * Returns the paths of the node's own block devices, on which a pool may be stored. Leaves out
 * devices whose content belongs to guests: DRBD devices, zvols, and Keelson's loop devices and LVs.
 */
export async function listNodeDevices(): Promise<Set<string>> {
  const volumeLoops = findVolumeLoopPaths()
  const devices = new Set<string>()
  for (const name of await readdir('/sys/class/block')) {
    if (/^(drbd|zd)\d/.test(name)) continue

    // Matching only the start of the name also covers partitions, such as `loop3p1`.
    const loopName = /^loop\d+/.exec(name)?.[0]
    const isOnVolumeLoop = loopName !== undefined && volumeLoops.includes(`/dev/${loopName}`)
    if (isOnVolumeLoop) continue

    const mapperName = await ifExists(readFile(`/sys/class/block/${name}/dm/name`, 'utf8'))
    if (!GUEST_DATA_LV.test(mapperName ?? '')) devices.add(`/dev/${name}`)
  }

  return devices
}
