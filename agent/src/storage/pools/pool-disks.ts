/** Finds the disks that were added to a pool's spec and are not members yet. */
import { realpath } from 'node:fs/promises'

/** Paths in this directory identify the same disk after a reboot, unlike `/dev/sdb`. */
const STABLE_PATH_PREFIX = '/dev/disk/'

/**
 * Returns the disks in a pool's spec that exist on this node but are not among the pool's current
 * `members`. Paths are compared after `resolve` has mapped them to kernel devices.
 */
export async function findAddedDisks(
  specDisks: readonly string[],
  members: readonly string[],
  resolve: (disk: string) => Promise<string | undefined> = kernelPathOf,
): Promise<string[]> {
  const memberDevices = new Set(await Promise.all(members.map(resolve)))
  const specDiskByDevice = new Map<string | undefined, string>()
  for (const disk of specDisks) specDiskByDevice.set(await resolve(disk), disk)

  // A reboot can reassign kernel names such as /dev/sdb. If a member matches no disk in the spec,
  // it may have been renamed, and its old name in the spec may now be an unrelated disk. In that
  // case, only stable paths (/dev/disk/…) are trusted.
  const areAllMembersInSpec = [...memberDevices].every((device) => specDiskByDevice.has(device))

  const addedDisks: string[] = []
  for (const [device, disk] of specDiskByDevice) {
    const isPresent = device !== undefined
    const isNewDevice = isPresent && !memberDevices.has(device)
    const isNameReliable = areAllMembersInSpec || disk.startsWith(STABLE_PATH_PREFIX)
    if (isNewDevice && isNameReliable) addedDisks.push(disk)
  }

  return addedDisks
}

/** The `PoolState.repair` message for disks that are yet to be added; undefined for none. */
export function describeAddedDisks(disks: readonly string[]): string | undefined {
  if (disks.length === 0) return undefined
  return `${disks.join(', ')} ${disks.length === 1 ? 'is' : 'are'} not in the pool yet`
}

/** The kernel's path of a disk; undefined when it is not there. */
async function kernelPathOf(disk: string): Promise<string | undefined> {
  return realpath(disk).catch(() => undefined)
}
