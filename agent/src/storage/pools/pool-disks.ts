/** Which disks a pool is to get that are not part of it: somebody named them after it was made. */
import { realpath } from 'node:fs/promises'

/** Names below it stay with their disk over reboots; `/dev/sdb` may be another one tomorrow. */
const STABLE_NAMES = '/dev/disk/'

/**
 * Those of the `wanted` disks that are on this host and not among the `members`, as they are named.
 * One with a name of the kernel's counts only if all members are wanted by name too: else it may be
 * called so instead of a member that has another name by now.
 */
export async function findAddedDisks(
  wanted: readonly string[],
  members: readonly string[],
  resolve: (disk: string) => Promise<string | undefined> = kernelPathOf,
): Promise<string[]> {
  const own = new Set(await Promise.all(members.map(resolve)))
  const named = new Map<string | undefined, string>()
  for (const disk of wanted) named.set(await resolve(disk), disk)
  const isEachNamed = [...own].every((device) => named.has(device))
  return [...named].flatMap(([device, disk]) =>
    device === undefined || own.has(device) || !(isEachNamed || disk.startsWith(STABLE_NAMES))
      ? []
      : [disk],
  )
}

/** What `PoolState.repair` says of them; undefined for none. */
export function describeAddedDisks(disks: readonly string[]): string | undefined {
  if (disks.length === 0) return undefined
  return `${disks.join(', ')} ${disks.length === 1 ? 'is' : 'are'} not part of it yet`
}

/** The kernel's path of a disk; undefined when it is not there. */
async function kernelPathOf(disk: string): Promise<string | undefined> {
  return realpath(disk).catch(() => undefined)
}
