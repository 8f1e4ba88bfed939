/**
 * Finds the loop devices of a pool. The kernel names a backing file relative to the mount through
 * which it was attached. Once that mount is gone, as when the agent's pod is replaced, the path
 * leads nowhere and only device and inode identify the file.
 */
import { existsSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import type { CommandRunner } from '@keelson/shared/exec'
import { ifExists } from '../errno.ts'
import { formatDeviceNumber } from '../mounts.ts'
import { findLoops, type LoopDevice } from './loop.ts'
import { parseVolumeFileName } from './names.ts'
import type { PoolDirectory } from './pool-directory.ts'

/**
 * Returns the loop devices that are backed by files of this pool, optionally filtered by path.
 *
 * The kernel's path of a file can be incomplete. If an earlier agent pod attached the device, its
 * mount is gone, and `/pool/volumes/a` may show as `/volumes/a`. So this guesses the full path in
 * this pool, confirms the guess, and returns it as `backingFile`.
 */
export async function findPoolLoops(
  runner: CommandRunner,
  { records, root }: PoolDirectory,
  isWanted: (file: string) => boolean = () => true,
): Promise<LoopDevice[]> {
  // Where the file would be in this pool: the root plus the path's last two components.
  const toPoolPath = (file: string): string =>
    file.startsWith(`${root}/`) ? file : join(root, basename(dirname(file)), basename(file))

  let backingInodes: Promise<ReadonlyMap<string, string>> | undefined

  /**
   * Whether the loop device really uses this pool's file, and not a file of the same name in
   * another pool. `loop.kernelPath` is the possibly incomplete path that the kernel shows, such as
   * `/volumes/a`. `loop.backingFile` is the guess to confirm, such as `/pool/volumes/a`.
   */
  async function isBackedByPoolFile(loop: LoopDevice): Promise<boolean> {
    if (loop.backingFile === loop.kernelPath) return true

    // A deleted file has no inode to compare, but the pool still has the volume's record.
    if (loop.backingDeleted) {
      const volume = parseVolumeFileName(basename(loop.kernelPath))
      const isRecorded = volume !== undefined && existsSync(join(records, volume.uid))
      return isRecorded && loop.backingFile.endsWith(loop.kernelPath)
    }

    const poolFileInode = await inodeOf(loop.backingFile)
    if (poolFileInode === undefined) return false

    const kernelPathInode = await inodeOf(loop.kernelPath)
    if (kernelPathInode !== undefined) return kernelPathInode === poolFileInode

    // The kernel's path does not exist here, so ask losetup for the inode, once for all devices.
    backingInodes ??= readBackingInodes(runner)
    return (await backingInodes).get(loop.path) === poolFileInode
  }

  const candidates = findLoops((file) => isWanted(toPoolPath(file))).map((loop) => ({
    ...loop,
    backingFile: toPoolPath(loop.kernelPath),
  }))

  const matches = await Promise.all(candidates.map(isBackedByPoolFile))
  return candidates.filter((_, index) => matches[index])
}

/** Device and inode of a file, such as "8:1 1234". */
async function inodeOf(path: string): Promise<string | undefined> {
  const stats = await ifExists(stat(path, { bigint: true }))
  return stats && `${formatDeviceNumber(Number(stats.dev))} ${stats.ino}`
}

/** Device and inode of every backing file, by loop device. sysfs does not have them. */
async function readBackingInodes(runner: CommandRunner): Promise<ReadonlyMap<string, string>> {
  const args = ['--list', '--noheadings', '--output', 'NAME,BACK-MAJ:MIN,BACK-INO']
  const { stdout } = await runner.run({ file: 'losetup', args, timeoutMs: 60_000 })
  const rows = stdout.split('\n').map((line) => line.trim().split(/\s+/))
  return new Map(rows.map(([name = '', device, inode]) => [name, `${device} ${inode}`]))
}
