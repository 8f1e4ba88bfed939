/**
 * Mount and file system operations of the CSI node plugin. They can be repeated, also after a
 * crash.
 */
import { open, realpath, rmdir, stat, unlink } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import type { Filesystem } from '@keelson/shared/model'
import {
  ensureFilesystem,
  ifExists,
  type MountEntry,
  probeSignatureType,
  readDeviceNumber,
  readOwnMounts,
  wrapSystemErrors,
} from '../pools/index.ts'

/** The timeout of `mount` and `umount`, which allows for a journal replay. */
const MOUNT_TIMEOUT_MS = 300_000
const GROW_TIMEOUT_MS = 3_600_000

/** The canonical path, as in the mount table; undefined if its parent directory is missing. */
export function resolveMountPath(path: string): Promise<string | undefined> {
  return ifExists(realpath(dirname(path)).then((parent) => join(parent, basename(path))))
}

/** The topmost mount at `path`, if any. */
export async function findMountAt(path: string): Promise<MountEntry | undefined> {
  return (await readOwnMounts()).findLast(({ mountPoint }) => mountPoint === path)
}

/** Whether the device is mounted at `path`. Throws FAILED_PRECONDITION if another device is. */
export async function isMounted(device: string, path: string): Promise<boolean> {
  const entry = await findMountAt(path)
  if (entry === undefined) return false
  if (entry.device === (await readDeviceNumber(device))) return true
  throw new KeelsonError('FAILED_PRECONDITION', `${entry.source} is already mounted at ${path}`)
}

export async function mount(runner: CommandRunner, args: readonly string[]): Promise<void> {
  await runner.run({ file: 'mount', args, timeoutMs: MOUNT_TIMEOUT_MS, failureCode: 'INTERNAL' })
}

/** Unmounts every mount stacked at `path`. Throws FAILED_PRECONDITION if a mount is busy. */
export async function unmount(runner: CommandRunner, path: string): Promise<void> {
  const failureCode = 'FAILED_PRECONDITION'
  while (await findMountAt(path)) {
    await runner.run({ file: 'umount', args: [path], timeoutMs: MOUNT_TIMEOUT_MS, failureCode })
  }
}

/**
 * Removes a pod's unmounted mount point, a directory or a file. Throws if it is not empty, because
 * it then holds data that was written while no volume was mounted.
 */
export async function removeMountPoint(path: string): Promise<void> {
  const stats = await ifExists(stat(path))
  if (stats === undefined) return

  if (stats.isFile() && stats.size > 0) {
    throw new KeelsonError('FAILED_PRECONDITION', `${path} is a file with ${stats.size} bytes`)
  }

  await wrapSystemErrors(`remove ${path}`, () => (stats.isDirectory() ? rmdir(path) : unlink(path)))
}

/**
 * Returns the device's file system type, after formatting the device if it is blank. Throws
 * FAILED_PRECONDITION if it holds anything but `requestedType`. An empty type accepts ext4 or XFS.
 */
export async function prepareFilesystem(
  runner: CommandRunner,
  device: string,
  requestedType: string,
): Promise<Filesystem> {
  // An unreadable device would look blank and be formatted. So test a read first, and keep the
  // device open until the end, so that it stays readable.
  const handle = await wrapSystemErrors(`open ${device}`, () => open(device))
  try {
    await wrapSystemErrors(`read ${device}`, () => handle.read(Buffer.alloc(4096), 0, 4096, 0))

    const type = requestedType || (await probeSignatureType(runner, device))

    // ext4 is the default. `ensureFilesystem` refuses content other than the chosen type.
    const filesystem = type === 'xfs' ? 'xfs' : 'ext4'
    await ensureFilesystem(runner, device, filesystem)
    return filesystem
  } finally {
    await handle.close()
  }
}

/** Raises FAILED_PRECONDITION if the device's sectors are too large for its file system. */
export async function checkSectorSize(runner: CommandRunner, device: string): Promise<void> {
  const readNumber = (file: string, ...args: string[]): Promise<number> =>
    runner.run({ file, args: [...args, device], timeoutMs: 30_000 }).then(
      ({ stdout }) => Number.parseInt(stdout, 10),
      () => Number.NaN,
    )

  const blockSize = await readNumber(
    'blkid',
    '--probe',
    '--match-tag',
    'BLOCK_SIZE',
    '--output',
    'value',
  )

  const sectorSize = await readNumber('blockdev', '--getss')
  // If either size could not be read, it is NaN and the check passes.
  if (blockSize < sectorSize) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `the file system on ${device} needs sectors of at most ${blockSize} bytes, but this node's ` +
        `pool has ${sectorSize}: move the replica to a pool with 512-byte sectors`,
    )
  }
}

/** Grows a mounted file system to the size of its device. */
export async function growFilesystem(
  runner: CommandRunner,
  device: string,
  path: string,
): Promise<void> {
  const { filesystem } = (await findMountAt(path)) ?? {}
  const [file, args] = filesystem === 'xfs' ? ['xfs_growfs', ['-d', path]] : ['resize2fs', [device]]

  await runner.run({ file, args, timeoutMs: GROW_TIMEOUT_MS, failureCode: 'INTERNAL' })
}
