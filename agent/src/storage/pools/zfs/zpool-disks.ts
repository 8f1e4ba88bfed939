/**
 * Frees the disks of a destroyed zpool, whose two ZFS partitions would otherwise keep them from
 * counting as free. Only ZFS's own labels and partitions are removed, and failed or reused disks
 * are skipped.
 */
import { readdir, readFile, realpath } from 'node:fs/promises'
import { basename, dirname } from 'node:path'
import type { CommandRunner } from '@keelson/shared/exec'
import { readSignatures } from '../disk-check.ts'
import { ifExists } from '../errno.ts'

/** Sectors of the partition that ZFS puts at the end of a disk. */
const RESERVED_SECTORS = '16384'

/**
 * Maps vdev names from `zpool status` to the kernel paths of the disks that were given to ZFS.
 * Skips missing disks, and groups such as `mirror-0`.
 */
export async function disksOfVdevs(names: readonly string[]): Promise<string[]> {
  const disks: string[] = []
  for (const name of names.filter((name) => name.startsWith('/dev/'))) {
    const device = await ifExists(realpath(name))
    if (device === undefined) continue

    // Given a whole disk, ZFS partitions it and lists a partition as the vdev. In sysfs, a
    // partition's parent directory is its disk.
    const parent = dirname(await realpath(`/sys/class/block/${basename(device)}`))
    const disk = `/dev/${basename(parent)}`
    const wasPartitionedByZfs = (await findZfsPartitions(disk)).includes(device)
    disks.push(wasPartitionedByZfs ? disk : device)
  }

  return disks
}

/** Removes ZFS's partitions and labels from disks that no zpool uses. */
export async function releaseDisks(runner: CommandRunner, disks: readonly string[]): Promise<void> {
  for (const disk of disks) {
    const partitions = await findZfsPartitions(disk)
    if (partitions.length === 0) {
      // ZFS did not partition this device, so any labels are on the device itself.
      await eraseLabels(runner, disk)
      continue
    }

    let areAllPartitionsFree = true
    for (const partition of partitions) {
      const isFree = await eraseLabels(runner, partition)
      if (!isFree) areAllPartitionsFree = false
    }

    // Erase the partition table only if no partition may hold other data.
    if (areAllPartitionsFree) await eraseSignatures(runner, disk)
  }
}

/**
 * Returns a disk's partitions if they have the layout that ZFS gives a whole disk: partition 1 for
 * data, and a reserved partition 9 of 8 MiB. Returns an empty list for any other layout.
 */
async function findZfsPartitions(disk: string): Promise<string[]> {
  const name = basename(disk)

  // Partitions are named like `sdb1`, or like `nvme0n1p1` if the disk's name ends in a digit.
  const prefix = /\d$/.test(name) ? `${name}p` : name
  const directory = `/sys/class/block/${name}`
  const entries = await readdir(directory).catch(() => [])

  // In a disk's sysfs directory, only partitions start with the disk's name.
  const partitions = entries.filter((entry) => entry.startsWith(name))
  if (partitions.sort().join() !== `${prefix}1,${prefix}9`) return []

  const sectors = await readFile(`${directory}/${prefix}9/size`, 'utf8')
  return sectors.trim() === RESERVED_SECTORS ? partitions.map((entry) => `/dev/${entry}`) : []
}

/**
 * Erases a device's ZFS labels, if any, and returns true. Returns false, and erases nothing, if the
 * device is unreadable or has other signatures.
 */
async function eraseLabels(runner: CommandRunner, device: string): Promise<boolean> {
  const signatures = await readSignatures(runner, device).catch(() => undefined)
  // An unreadable partition may hold other data, so its disk must keep the partition table.
  if (!signatures) return false

  const hasOnlyZfsLabels = signatures.every((signature) => signature.type === 'zfs_member')
  if (signatures.length > 0 && hasOnlyZfsLabels) await eraseSignatures(runner, device)
  return hasOnlyZfsLabels
}

/** Erases all signatures. wipefs refuses a device that is in use, and that failure is ignored. */
async function eraseSignatures(runner: CommandRunner, device: string): Promise<void> {
  const args = ['--all', '--', device]
  await runner.run({ file: 'wipefs', args, timeoutMs: 60_000, acceptExitCodes: [0, 1] })
}
