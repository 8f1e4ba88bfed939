/**
 * Maintains each volume's stable path: a symlink with the volume's name to its current block
 * device. Drivers of all kinds share one directory. It belongs on a tmpfs such as /run, so that no
 * link outlives the boot its device belongs to.
 */
import { readlink, rename, symlink, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { findDeviceOwner } from './device-owner.ts'
import { errnoOf, ifExists } from './errno.ts'
import { makePublicDirectory } from './public-directory.ts'

/** The volume that a link belongs to. */
export interface LinkedVolume {
  readonly name: string
  readonly uid: string
}

/** Path of a volume's link. */
export function devicePathOf(deviceDirectory: string, name: string): string {
  return join(deviceDirectory, name)
}

/** Returns the link's target, or undefined if the link does not exist. */
export async function readDeviceLink(path: string): Promise<string | undefined> {
  try {
    return await readlink(path)
  } catch (error) {
    const errno = errnoOf(error)
    if (errno === 'ENOENT') return undefined

    const isOtherFileType = errno === 'EINVAL'
    if (!isOtherFileType) throw error
    throw new KeelsonError('FAILED_PRECONDITION', `${path} is in the way: it is not a symlink`)
  }
}

/**
 * Checks that a volume may use the symlink `<deviceDirectory>/<volume name>`, and returns the
 * link's current target, if any. Throws ALREADY_EXISTS if the link points to another existing
 * volume, and FAILED_PRECONDITION if the path is not a symlink.
 */
export async function checkDeviceLink(
  deviceDirectory: string,
  volume: LinkedVolume,
): Promise<string | undefined> {
  const path = devicePathOf(deviceDirectory, volume.name)
  const target = await readDeviceLink(path)
  const owner = await ownerOf(target, volume.name)
  if (owner === undefined || owner === volume.uid) return target
  throw new KeelsonError('ALREADY_EXISTS', `${path} belongs to volume ${owner}`)
}

/**
 * Creates or atomically replaces the symlink that is the volume's stable device path. `device` must
 * be a loop device or a path that ends in `volume.<uid>`, so that the volume that owns the link can
 * later be identified from the link's target.
 */
export async function ensureDeviceLink(
  deviceDirectory: string,
  volume: LinkedVolume,
  device: string,
): Promise<void> {
  const target = await checkDeviceLink(deviceDirectory, volume)
  if (target === device) return

  await makePublicDirectory(deviceDirectory)

  const temporary = join(deviceDirectory, `.${volume.name}.tmp`)
  await ifExists(unlink(temporary))
  await symlink(device, temporary)
  await rename(temporary, devicePathOf(deviceDirectory, volume.name))
}

/** A DRBD device shares its backing volume's name. The replication driver manages its link. */
const DRBD_DEVICE = /^\/dev\/drbd\d+$/

/** Removes the volume's link, unless it points to a DRBD device or to another existing volume. */
export async function removeDeviceLink(
  deviceDirectory: string,
  volume: LinkedVolume,
): Promise<void> {
  const path = devicePathOf(deviceDirectory, volume.name)
  const target = await readDeviceLink(path)
  if (target === undefined || DRBD_DEVICE.test(target)) return

  const owner = await ownerOf(target, volume.name)
  if (owner === undefined || owner === volume.uid) await ifExists(unlink(path))
}

/** Removes a link only if it points to `device`. */
export async function removeLinkTo(
  deviceDirectory: string,
  name: string,
  device: string,
): Promise<void> {
  const path = devicePathOf(deviceDirectory, name)
  if ((await readDeviceLink(path)) === device) await ifExists(unlink(path))
}

/**
 * The UID of the volume whose device is a link's `target`; undefined for a missing or stale link.
 */
async function ownerOf(
  target: string | undefined,
  volumeName: string,
): Promise<string | undefined> {
  return target === undefined ? undefined : findDeviceOwner(target, volumeName)
}
