/**
 * Finds the mounts of a block device. Searches every mount namespace, because a container may have
 * a mount that the host does not see.
 */
import { readlinkSync } from 'node:fs'
import { readdir, readFile, stat } from 'node:fs/promises'
import { listPids } from '../../processes/index.ts'
import { ifExists } from './errno.ts'

/** A mounted file system. */
export interface Mount {
  /** The same for every mount of one file system, such as "7:3". */
  readonly device: string
  /** The mount point within its own mount namespace. */
  readonly mountPoint: string
  /** The path by which this process reaches the mount. */
  readonly path: string
}

/** Every mount of a device such as `/dev/loop3`, and of partitions on it; none if it is gone. */
export async function findMounts(devicePath: string): Promise<Mount[]> {
  const numbers = await ifExists(readDiskAndPartitionNumbers(devicePath))
  if (numbers === undefined) return []
  return (await readMountTables()).flatMap(({ mountinfo, root }) =>
    parseDeviceMounts(mountinfo, numbers, devicePath).map(({ device, mountPoint }) => ({
      device,
      mountPoint,
      path: `${root}${mountPoint}`,
    })),
  )
}

/** Mounts in mountinfo text, by device number or, as btrfs needs it, by the device's path. */
export function parseDeviceMounts(
  mountinfo: string,
  numbers: readonly string[],
  devicePath: string,
): Omit<Mount, 'path'>[] {
  return parseMounts(mountinfo)
    .filter(({ device, source }) => numbers.includes(device) || source === devicePath)
    .map(({ device, mountPoint }) => ({ device, mountPoint }))
}

/** The mounts in this process's namespace. If several share a mount point, the last is on top. */
export async function readOwnMounts(): Promise<readonly MountEntry[]> {
  return parseMounts(await readFile('/proc/self/mountinfo', 'utf8'))
}

/** One line of mountinfo. */
export interface MountEntry extends Omit<Mount, 'path'> {
  /** Such as "ext4". */
  readonly filesystem: string
  readonly source: string
}

function parseMounts(mountinfo: string): MountEntry[] {
  return mountinfo.split('\n').flatMap((line) => {
    const entry = parseMountinfo(line)
    if (entry === undefined) return []

    const { deviceNumber: device, fileSystem: filesystem, mountPoint, source } = entry
    return [{ device, filesystem, mountPoint, source }]
  })
}

/** A line of mountinfo (proc_pid_mountinfo(5)). */
export function parseMountinfo(line: string) {
  const [mountFields, filesystemFields] = line.split(' - ')
  const deviceNumber = mountFields?.split(' ')[2]
  const mountPoint = mountFields?.split(' ')[4]
  const [fileSystem, source] = filesystemFields?.split(' ') ?? []
  if (!deviceNumber || !mountPoint || !fileSystem || !source) return undefined
  return {
    deviceNumber,
    mountPoint: decodeOctalEscapes(mountPoint),
    fileSystem,
    source: decodeOctalEscapes(source),
  }
}

/** Decodes the kernel's octal escapes, such as "\040" for a space. */
function decodeOctalEscapes(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, octal: string) =>
    String.fromCharCode(Number.parseInt(octal, 8)),
  )
}

/** A device's "major:minor" number, such as "7:3". */
export async function readDeviceNumber(devicePath: string): Promise<string> {
  return formatDeviceNumber((await stat(devicePath)).rdev)
}

/** Decodes a Linux device number to "major:minor". */
export function formatDeviceNumber(rdev: number): string {
  return `${(rdev >> 8) & 0xfff}:${(rdev & 0xff) | ((rdev >> 12) & 0xfff00)}`
}

/** The "major:minor" numbers of a device and its partitions. */
async function readDiskAndPartitionNumbers(devicePath: string): Promise<string[]> {
  const number = await readDeviceNumber(devicePath)
  const directory = `/sys/dev/block/${number}`
  const children = await readdir(directory).catch(() => [])
  const partitions = await Promise.all(
    children.map(async (child) => {
      const isPartition = await stat(`${directory}/${child}/partition`).catch(() => undefined)
      return isPartition ? (await readFile(`${directory}/${child}/dev`, 'utf8')).trim() : []
    }),
  )

  return [number, ...partitions.flat()]
}

/** One table for each mount namespace, ours first. */
async function readMountTables(): Promise<{ mountinfo: string; root: string }[]> {
  const pids = await listPids()
  const seenNamespaces = new Set<string>()
  const tables: { mountinfo: string; root: string }[] = []
  for (const pid of ['self', ...pids]) {
    const namespace = readMountNamespace(pid)
    if (namespace === undefined || seenNamespaces.has(namespace)) continue

    const mountinfo = await readFile(`/proc/${pid}/mountinfo`, 'utf8').catch(() => undefined)
    if (mountinfo === undefined) continue

    seenNamespaces.add(namespace)
    tables.push({ mountinfo, root: pid === 'self' ? '' : `/proc/${pid}/root` })
  }

  return tables
}

/** Synchronous for speed: it runs for every process while a snapshot waits, and does no I/O. */
function readMountNamespace(pid: number | string): string | undefined {
  try {
    return readlinkSync(`/proc/${pid}/ns/mnt`)
  } catch {
    // The process may have exited.
    return undefined
  }
}
