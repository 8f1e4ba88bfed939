/**
 * Accesses single files in a backup target without restic, and checks that the target is
 * initialized. Listing needs no password and fails fast, whereas each restic run derives a key
 * first and retries an unreachable server for minutes.
 */
import { hash } from 'node:crypto'
import { basename } from 'node:path'
import { text } from 'node:stream/consumers'
import { isS3Location, MARKER_REPOSITORY } from '../backup-format/index.ts'
import { assert, isCode, KeelsonError } from '../errors/index.ts'
import { createLocalRunner, streamTool } from '../exec/index.ts'
import { BackupError, explainFailure } from './errors.ts'
import type { ReachedTarget } from './relayed-files.ts'
import { deleteObject, getObject, listObjects, putObject } from './s3.ts'

/** Enough for the packs of a repository of 50 TiB. */
const MAX_LISTING_BYTES = 256 * 2 ** 20

/** As `stat` names them. It calls ext4 "ext2/ext3". */
const LOCAL_FILE_SYSTEMS: ReadonlySet<string> = new Set(
  'ext2/ext3 xfs btrfs zfs f2fs jfs exfat msdos ntfs tmpfs ramfs overlayfs'.split(' '),
)

/** The URL or absolute path of a file in a target. */
export function locate({ location }: ReachedTarget, path: string): string {
  return `${location.replace(/(?<!\/)\/+$/, '')}/${path}`
}

/** The names directly below `path`; empty if it does not exist. */
export async function listTarget(
  target: ReachedTarget,
  path: string,
  signal?: AbortSignal,
): Promise<string[]> {
  if (target.relay) return (await target.relay.call({ type: 'List', path })).names ?? []

  if (isS3Location(target.location)) {
    return [...(await listObjects(target, path, 'Children', signal)).keys()]
  }

  const output = await runOnFile(target, ['ls'], path, signal)
  return output.split('\n').filter(Boolean)
}

/** The sizes of all files below `path`, by their base name. */
export async function listFiles(
  target: ReachedTarget,
  path: string,
  signal?: AbortSignal,
): Promise<Map<string, number>> {
  if (target.relay) return new Map((await target.relay.call({ type: 'ListFiles', path })).sizes)

  if (isS3Location(target.location)) {
    const sizes = await listObjects(target, path, 'Descendants', signal)
    return new Map([...sizes].map(([key, sizeBytes]) => [basename(key), sizeBytes]))
  }

  const find = ['find', '-ignore_readdir_race', '-type', 'f', '-printf', '%s %f\\n'] as const
  const lines = (await runOnFile(target, find, `${path}/`, signal)).matchAll(/^(\d+) (.+)$/gm)
  return new Map(Array.from(lines, ([, size, name]) => [name!, Number(size)]))
}

/** The SHA-256 of a file; undefined if it does not exist. */
export async function hashFile(
  target: ReachedTarget,
  path: string,
  signal?: AbortSignal,
): Promise<string | undefined> {
  if (target.relay) return (await target.relay.call({ type: 'Hash', path })).sha256

  if (!isS3Location(target.location)) {
    return (
      (await runOnFile(target, ['sha256sum', '--zero'], path, signal)).slice(0, 64) || undefined
    )
  }

  const data = await getObject(target, locate(target, path), signal)
  return data && hash('sha256', data)
}

/** Drops a file from this computer's page cache, which would hide what a share has stored. */
export async function evictFile(
  target: ReachedTarget,
  path: string,
  signal?: AbortSignal,
): Promise<void> {
  // The node of a relay does this itself.
  if (target.relay || isS3Location(target.location)) return

  // The read that follows reports a missing or unreadable file.
  const args = [`if=${locate(target, path)}`, 'iflag=nocache', 'count=0', 'status=none']
  await createLocalRunner()
    .run({ file: 'dd', args, timeoutMs: 60_000, signal })
    .catch(() => signal?.throwIfAborted())
}

/** Creates or replaces a file in an existing directory. A failure can leave part of it. */
export async function writeFile(
  target: ReachedTarget,
  path: string,
  data: Buffer,
  signal?: AbortSignal,
): Promise<void> {
  if (isS3Location(target.location)) return putObject(target, locate(target, path), data, signal)

  await text(
    streamTool({
      file: 'dd',
      args: [`of=${locate(target, path)}`, 'bs=64K', 'conv=fsync', 'status=none'],
      input: [data],
      signal,
      stallMs: 600_000,
      explain: (failure) => explainFailure(failure, target.location),
    }),
  )
}

/** Renames a file, if it exists. */
export async function moveFile(
  target: ReachedTarget,
  from: string,
  to: string,
  signal?: AbortSignal,
): Promise<void> {
  if (target.relay) {
    await target.relay.call({ type: 'Move', path: from, to })
    return
  }

  if (!isS3Location(target.location)) {
    await runOnFile(target, ['mv', locate(target, to)], from, signal)
    return
  }

  const data = await getObject(target, locate(target, from), signal)
  if (data) await writeFile(target, to, data, signal)

  await deleteFile(target, from, signal)
}

/** The size of a directory target's file system; infinite if it is unknown, as for S3. */
export async function targetBytes(target: ReachedTarget, signal?: AbortSignal): Promise<number> {
  if (isS3Location(target.location)) return Infinity

  const output = await runOnFile(target, ['stat', '--file-system', '--format=%b %S'], '', signal)
  const [blocks, blockBytes] = output.split(' ')
  return Number(blocks) * Number(blockBytes) || Infinity
}

/** Whether the target is a directory on one of this computer's own disks. */
export async function isLocalDirectory(
  target: ReachedTarget,
  signal?: AbortSignal,
): Promise<boolean> {
  if (isS3Location(target.location)) return false

  const type = await runOnFile(target, ['stat', '--file-system', '--format=%T'], '', signal)
  return LOCAL_FILE_SYSTEMS.has(type.trim())
}

/** Deletes one file, if it exists. */
export async function deleteFile(
  target: ReachedTarget,
  path: string,
  signal?: AbortSignal,
): Promise<void> {
  if (target.relay) await target.relay.call({ type: 'Delete', path })
  else if (isS3Location(target.location)) await deleteObject(target, locate(target, path), signal)
  else await runOnFile(target, ['rm'], path, signal)
}

/** Deletes the half-written packs that a stopped restic leaves in a directory and never prunes. */
export async function deletePartialPacks(
  target: ReachedTarget,
  repository: string,
  signal?: AbortSignal,
): Promise<void> {
  if (isS3Location(target.location)) return

  if (target.relay) {
    await target.relay.call({ type: 'DeletePartialPacks', path: repository })
  } else {
    await runOnFile(target, ['find', '-name', '*-tmp-*', '-delete'], `${repository}/data`, signal)
  }
}

/** Whether the location has been initialized as a target. */
export async function isTarget(target: ReachedTarget, signal?: AbortSignal): Promise<boolean> {
  return (await listTarget(target, MARKER_REPOSITORY, signal)).includes('config')
}

/** Keeps backups from being written to an empty mount point, or being declared lost there. */
export async function requireTarget(target: ReachedTarget, signal?: AbortSignal): Promise<void> {
  if (await isTarget(target, signal)) return

  const advice = isS3Location(target.location)
    ? 'check the bucket and prefix'
    : 'mount the same shared file system at that path on every node, or use S3'

  throw new BackupError('Unreachable', `no backup target was found at its location; ${advice}`)
}

/** Uses a process, because a hung NFS mount would block this process's I/O threads for good. */
export async function runOnFile(
  target: ReachedTarget,
  [file, ...args]: readonly [string, ...string[]],
  path: string,
  signal: AbortSignal | undefined,
): Promise<string> {
  assert(!target.relay, `a relay does not offer ${file}`)

  const command = {
    file,
    args: [locate(target, path), ...args],
    timeoutMs: file === 'find' ? 600_000 : 60_000,
    maxOutputBytes: MAX_LISTING_BYTES,
    signal,
  }

  try {
    return (await createLocalRunner().run(command)).stdout
  } catch (error) {
    signal?.throwIfAborted()

    if (isCode(error, 'DEADLINE_EXCEEDED')) {
      throw new BackupError('Unreachable', "the backup target's file system does not respond")
    }

    const failure = KeelsonError.from(error)
    if (failure.details.at(-1)?.endsWith('No such file or directory')) return ''
    throw explainFailure(failure, target.location)
  }
}
