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
  const deviceNumbers = await ifExists(readDiskAndPartitionNumbers(devicePath))
  if (deviceNumbers === undefined) return []

  // Search every mount namespace. `root`, such as /proc/<pid>/root, leads into that namespace.
  const mountTables = await readMountTables()
  return mountTables.flatMap(({ mountinfo, root }) =>
    parseDeviceMounts(mountinfo, deviceNumbers, devicePath).map(({ device, mountPoint }) => ({
      device,
      mountPoint,
      path: `${root}${mountPoint}`,
    })),
  )
}

/**
 * Returns the mounts in /proc mountinfo text that belong to a device. A mount matches if it has one
 * of the "major:minor" `deviceNumbers`, or if its source is `devicePath`. The path is needed for
 * btrfs, whose mounts show an anonymous device number.
 */
export function parseDeviceMounts(
  mountinfo: string,
  deviceNumbers: readonly string[],
  devicePath: string,
): Omit<Mount, 'path'>[] {
  return parseMounts(mountinfo)
    .filter(({ device, source }) => deviceNumbers.includes(device) || source === devicePath)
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

/** Parses the text of a /proc mountinfo file, skipping malformed lines. */
function parseMounts(mountinfo: string): MountEntry[] {
  return mountinfo.split('\n').flatMap((line) => {
    const entry = parseMountinfo(line)
    if (entry === undefined) return []

    const { deviceNumber: device, fileSystem: filesystem, mountPoint, source } = entry
    return [{ device, filesystem, mountPoint, source }]
  })
}

/**
 * Parses one line of /proc/<pid>/mountinfo; undefined if the line is incomplete. The format is `id
 * parent major:minor root mountPoint options… - fileSystem source options`.
 */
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
  // Bits 8–19 hold the major number. The minor number is split over bits 0–7 and 20–31.
  const major = (rdev >> 8) & 0xfff
  const minor = (rdev & 0xff) | ((rdev >> 12) & 0xfff00)
  return `${major}:${minor}`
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

/**
 * Reads the mountinfo text of each mount namespace on the node, starting with the agent's own.
 * `root` is the path prefix through which the agent reaches that namespace's mount points.
 */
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

/**
 * Returns the ID of a process's mount namespace. The read is synchronous for speed: it runs for
 * every process while a snapshot waits, and needs no disk I/O.
 */
function readMountNamespace(pid: number | string): string | undefined {
  try {
    return readlinkSync(`/proc/${pid}/ns/mnt`)
  } catch {
    // The process may have exited.
    return undefined
  }
}
