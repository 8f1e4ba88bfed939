/** Creates the file system of a new volume, and detects existing content. */
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import type { Filesystem } from '@keelson/shared/model'
import type { CallOptions } from './driver.ts'

/**
 * No discard, which would take minutes on a large device. Sectors and blocks have 4096 bytes
 * whatever this disk has, because another replica may be on a 4Kn disk.
 */
const MKFS_OPTIONS: Readonly<Record<Filesystem, readonly string[]>> = {
  ext4: ['-q', '-E', 'nodiscard', '-b', '4096'],
  xfs: ['-q', '-K', '-s', 'size=4096'],
}

/** blkid's exit code for a device without signatures. */
const NOTHING_FOUND = 2

/**
 * Creates a file system on a blank device. An existing one of the same type is accepted, unless its
 * creation was interrupted. Throws FAILED_PRECONDITION for any other content, which is user data.
 */
export async function ensureFilesystem(
  runner: CommandRunner,
  device: string,
  filesystem: Filesystem,
  { signal }: CallOptions = {},
): Promise<void> {
  const existingType = await probeSignatureType(runner, device, { signal })
  const hasRequestedXfs = existingType === 'xfs' && filesystem === 'xfs'

  // An XFS whose mkfs was interrupted holds no user data, so mkfs is forced to overwrite it.
  const isIncompleteXfs = hasRequestedXfs && (await isXfsIncomplete(runner, device, signal))
  if (existingType === filesystem && !isIncompleteXfs) return

  if (existingType !== undefined && !isIncompleteXfs) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `cannot create ${filesystem} on ${device}: it already contains ${existingType}`,
    )
  }

  const args = [...MKFS_OPTIONS[filesystem], ...(isIncompleteXfs ? ['-f'] : []), device]
  await runner.run({
    file: `mkfs.${filesystem}`,
    args,
    timeoutMs: 3_600_000,
    stallMs: 60_000,
    signal,
  })
}

/** The device's signature type, such as "ext4"; undefined if blkid finds none. */
export async function probeSignatureType(
  runner: CommandRunner,
  device: string,
  { signal }: CallOptions = {},
): Promise<string | undefined> {
  const { exitCode, stdout } = await runner.run({
    file: 'blkid',
    args: ['--probe', '--output', 'export', device],
    timeoutMs: 30_000,
    acceptExitCodes: [0, NOTHING_FOUND],
    signal,
  })
  if (exitCode === NOTHING_FOUND) return undefined

  // blkid prints TYPE for content such as a file system, and PTTYPE for a partition table.
  return /^(?:PT)?TYPE=(.*)$/m.exec(stdout)?.[1] ?? 'something unknown'
}

/**
 * Whether mkfs.xfs was interrupted. The superblock's `inprogress` flag is set until mkfs completes
 * and prevents mounting, so such a file system has no user data.
 */
async function isXfsIncomplete(
  runner: CommandRunner,
  device: string,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const { stdout } = await runner.run({
    file: 'xfs_db',
    args: ['-r', '-c', 'sb 0', '-c', 'print inprogress', device],
    timeoutMs: 30_000,
    // A file system that xfs_db cannot read counts as complete, and needs manual repair.
    acceptExitCodes: [0, 1],
    signal,
  })

  return stdout.trim() === 'inprogress = 1'
}
