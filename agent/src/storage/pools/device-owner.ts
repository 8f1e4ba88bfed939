/**
 * Identifies the volume behind a device path by name, so that different drivers can share one
 * symlink directory. Loop devices are reused, so the kernel is asked for the backing file; all
 * other devices have names that are never reused.
 */
import { access } from 'node:fs/promises'
import { basename } from 'node:path'
import { ifExists } from './errno.ts'
import { readLoopAt } from './file/loop.ts'
import { parseVolumeFileName } from './file/names.ts'

const VOLUME_DEVICE = /^volume\.([a-z0-9-]+)$/

/** The name of a volume's LV or zvol, which ends its device path: `volume.<uid>`. */
export function volumeDeviceName(uid: string): string {
  return `volume.${uid}`
}

/** Extracts the volume UID from a device name; undefined for a name that is not Keelson's. */
export function parseVolumeDeviceName(name: string): string | undefined {
  return VOLUME_DEVICE.exec(name)?.[1]
}

/**
 * Returns the UID of the volume whose block device is currently at `path`. Returns undefined if the
 * path is no volume's device, or is the loop device of a volume not called `volumeName`.
 */
export async function findDeviceOwner(
  path: string,
  volumeName: string,
): Promise<string | undefined> {
  // Loop device numbers are reused, so only the backing file's name identifies the volume.
  const loop = readLoopAt(path)
  if (loop !== undefined) {
    const volume = parseVolumeFileName(basename(loop.backingFile))
    return volume?.name === volumeName ? volume.uid : undefined
  }

  // The path of an LV or zvol ends in `volume.<uid>`.
  const uid = parseVolumeDeviceName(basename(path))
  const deviceExists = uid !== undefined && (await ifExists(access(path).then(() => true)))
  return deviceExists ? uid : undefined
}
