/** Finds the disks that were added to a pool's spec and are not members yet. */
import { realpath } from 'node:fs/promises'

/** Names below it stay with their disk over reboots; `/dev/sdb` may be another one tomorrow. */
const STABLE_NAMES = '/dev/disk/'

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
