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
  findContent,
  ifExists,
  type MountEntry,
  readDeviceNumber,
  readOwnMounts,
  wrapSystemErrors,
} from '../pools/index.ts'

/** Longest run of a tool that only changes mounts; replaying a journal takes part of it. */
const MOUNT_MS = 300_000
const GROW_MS = 3_600_000

/** The path as the mount table has it; undefined if its directory is missing. */
export function resolveMountPath(path: string): Promise<string | undefined> {
  return ifExists(realpath(dirname(path)).then((parent) => join(parent, basename(path))))
}

/** What is mounted at a place; undefined if nothing is. */
export async function findMountAt(place: string): Promise<MountEntry | undefined> {
  return (await readOwnMounts()).findLast(({ mountPoint }) => mountPoint === place)
}

/** Whether the device is mounted at a place; FAILED_PRECONDITION if something else is. */
export async function isMounted(device: string, place: string): Promise<boolean> {
  const found = await findMountAt(place)
  if (found === undefined) return false
  if (found.device === (await readDeviceNumber(device))) return true
  throw new KeelsonError('FAILED_PRECONDITION', `${found.source} is already mounted at ${place}`)
}

/** Runs mount. */
export async function mount(runner: CommandRunner, args: readonly string[]): Promise<void> {
  await runner.run({ file: 'mount', args, timeoutMs: MOUNT_MS, failureCode: 'INTERNAL' })
}

/** Takes away what is mounted at a place; FAILED_PRECONDITION while it is used. */
export async function unmount(runner: CommandRunner, place: string): Promise<void> {
  const failureCode = 'FAILED_PRECONDITION'
  while (await findMountAt(place)) {
    await runner.run({ file: 'umount', args: [place], timeoutMs: MOUNT_MS, failureCode })
  }
}

/**
 * Removes a pod's mount point if it is empty. Any files in it were written while nothing was
 * mounted.
 */
export async function removeMountPoint(place: string): Promise<void> {
  const found = await ifExists(stat(place))
  if (found === undefined) return

  if (found.isFile() && found.size > 0) {
    throw new KeelsonError('FAILED_PRECONDITION', `${place} is a file with ${found.size} bytes`)
  }

  await wrapSystemErrors(`remove ${place}`, () =>
    found.isDirectory() ? rmdir(place) : unlink(place),
  )
}

/**
 * The file system of a device: what it has, or a new one if it is empty. Raises FAILED_PRECONDITION
 * when there is anything else on it than `wanted`, which may be empty.
 */
export async function prepareFilesystem(
  runner: CommandRunner,
  device: string,
  wanted: string,
): Promise<Filesystem> {
  // A device that cannot be read would pass for an empty one. While it is open, it stays readable.
  const handle = await wrapSystemErrors(`open ${device}`, () => open(device))
  try {
    await wrapSystemErrors(`read ${device}`, () => handle.read(Buffer.alloc(4096), 0, 4096, 0))
    const filesystem = (wanted || (await findContent(runner, device))) === 'xfs' ? 'xfs' : 'ext4'
    await ensureFilesystem(runner, device, filesystem)
    return filesystem
  } finally {
    await handle.close()
  }
}

/** Raises FAILED_PRECONDITION if the device's sectors are too large for its file system. */
export async function checkSectorSize(runner: CommandRunner, device: string): Promise<void> {
  const read = (file: string, ...args: string[]): Promise<number> =>
    runner.run({ file, args: [...args, device], timeoutMs: 30_000 }).then(
      ({ stdout }) => Number.parseInt(stdout, 10),
      () => Number.NaN,
    )

  const needed = await read('blkid', '--probe', '--match-tag', 'BLOCK_SIZE', '--output', 'value')
  const actual = await read('blockdev', '--getss')
  if (needed < actual) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `the file system on ${device} needs sectors of at most ${needed} bytes, but this node's ` +
        `pool has ${actual}: move the replica to a pool with 512-byte sectors`,
    )
  }
}

/** Lets a mounted file system have all of its device. */
export async function growFilesystem(
  runner: CommandRunner,
  device: string,
  place: string,
): Promise<void> {
  const { filesystem } = (await findMountAt(place)) ?? {}
  const [file, args] =
    filesystem === 'xfs' ? ['xfs_growfs', ['-d', place]] : ['resize2fs', [device]]

  await runner.run({ file, args, timeoutMs: GROW_MS, failureCode: 'INTERNAL' })
}
