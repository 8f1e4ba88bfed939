/** Finds the disks that were added to a pool's spec and are not members yet. */
import { realpath } from 'node:fs/promises'

/** Paths in this directory identify the same disk after a reboot, unlike `/dev/sdb`. */
const STABLE_PATH_PREFIX = '/dev/disk/'

/**
 * The `wanted` disks that exist on this node and are not `members`, under their given names. A
 * kernel name counts only if all members are also wanted by name; otherwise it may be the former
 * name of a renamed member.
 */
export async function findAddedDisks(
  wanted: readonly string[],
  members: readonly string[],
  resolve: (disk: string) => Promise<string | undefined> = kernelPathOf,
): Promise<string[]> {
  const memberDevices = new Set(await Promise.all(members.map(resolve)))
  const wantedByDevice = new Map<string | undefined, string>()
  for (const disk of wanted) wantedByDevice.set(await resolve(disk), disk)

  const areAllMembersWanted = [...memberDevices].every((device) => wantedByDevice.has(device))
  return [...wantedByDevice].flatMap(([device, disk]) => {
    if (device === undefined || memberDevices.has(device)) return []

    const isNameReliable = areAllMembersWanted || disk.startsWith(STABLE_PATH_PREFIX)
    return isNameReliable ? [disk] : []
  })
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
