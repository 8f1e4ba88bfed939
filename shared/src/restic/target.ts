/**
 * Lists and deletes files in a backup target without restic, and checks that the target is
 * initialized. Listing needs no password and fails fast, whereas each restic run derives a key
 * first and retries an unreachable server for minutes.
 */
import { isS3Location, MARKER_REPOSITORY } from '../backup-format/index.ts'
import { isCode, KeelsonError } from '../errors/index.ts'
import { createLocalRunner } from '../exec/index.ts'
import type { BackupTargetAccess } from '../node-items/index.ts'
import { BackupError, explainFailure } from './errors.ts'
import { deleteObject, listObjects } from './s3.ts'

/** The URL or absolute path of a file in a target. */
export function locate({ location }: BackupTargetAccess, path: string): string {
  return `${location.replace(/\/+$/, '')}/${path}`
}

/** The names directly below `path`; empty if it does not exist. */
export async function listTarget(
  target: BackupTargetAccess,
  path: string,
  signal?: AbortSignal,
): Promise<string[]> {
  if (isS3Location(target.location)) return listObjects(target, path, signal)
  const output = await runOnFile(target, ['ls'], path, signal)
  return output.split('\n').filter(Boolean)
}

/** Deletes one file, if it exists. */
export async function deleteFile(
  target: BackupTargetAccess,
  path: string,
  signal?: AbortSignal,
): Promise<void> {
  if (isS3Location(target.location)) await deleteObject(target, locate(target, path), signal)
  else await runOnFile(target, ['rm'], path, signal)
}

/** Deletes the half-written packs that a stopped restic leaves in a directory and never prunes. */
export async function deletePartialPacks(
  target: BackupTargetAccess,
  repository: string,
  signal?: AbortSignal,
): Promise<void> {
  if (isS3Location(target.location)) return
  await runOnFile(target, ['find', '-name', '*-tmp-*', '-delete'], `${repository}/data`, signal)
}

/** Whether the location has been initialized as a target. */
export async function isTarget(target: BackupTargetAccess, signal?: AbortSignal): Promise<boolean> {
  return (await listTarget(target, MARKER_REPOSITORY, signal)).includes('config')
}

/** Keeps backups from being written to an empty mount point, or being declared lost there. */
export async function requireTarget(
  target: BackupTargetAccess,
  signal?: AbortSignal,
): Promise<void> {
  if (await isTarget(target, signal)) return
  const advice = isS3Location(target.location)
    ? 'check the bucket and prefix'
    : 'mount the same shared file system at that path on every node, or use S3'
  throw new BackupError('Unreachable', `no backup target was found at its location; ${advice}`)
}

/** Uses a process, because a hung NFS mount would block this process's I/O threads for good. */
async function runOnFile(
  target: BackupTargetAccess,
  [file, ...args]: readonly [string, ...string[]],
  path: string,
  signal: AbortSignal | undefined,
): Promise<string> {
  const command = { file, args: [locate(target, path), ...args], timeoutMs: 60_000, signal }
  try {
    return (await createLocalRunner().run(command)).stdout
  } catch (error) {
    signal?.throwIfAborted()
    if (isCode(error, 'DEADLINE_EXCEEDED'))
      throw new BackupError('Unreachable', "the backup target's file system does not respond")
    const failure = KeelsonError.from(error)
    if (failure.details.at(-1)?.endsWith('No such file or directory')) return ''
    throw explainFailure(failure, target.location)
  }
}
