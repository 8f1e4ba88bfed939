/**
 * Maintains the plain files in a target's marker directory. They name the cluster that writes to
 * the target and the sources that were deleted, show that nodes share the target, and reserve the
 * space that a deletion needs.
 */
import { randomBytes } from 'node:crypto'
import { isS3Location, MARKER_REPOSITORY } from '@keelson/shared/backup-format'
import type { BackupTargetAccess } from '@keelson/shared/node-items'
import {
  BackupError,
  deleteFile,
  hashFile,
  isFailure,
  listFiles,
  listTarget,
  targetBytes,
  writeFile,
} from '@keelson/shared/restic'
import { isEphemeral } from '../pools/index.ts'
import { type JobContext, JobError } from './context.ts'

/** Followed by a cluster's ID, a repository's name or a token. */
type Prefix = 'writer-' | 'deleted-' | `token-${string}-`

const RESERVE = 'reserve'
const RESERVE_BYTES = 16 * 2 ** 20
const RESERVE_SHARE = 1 / 32
const PROBE = 'probe'
const PROBE_BYTES = 65_536

const pathOf = (name: string): string => `${MARKER_REPOSITORY}/${name}`

/**
 * Lists the backup target's marker files that start with `prefix`, and returns the rest of their
 * names: cluster IDs for "writer-", and repository names for "deleted-".
 */
export async function readMarkers(
  target: BackupTargetAccess,
  prefix: Prefix,
  { signal }: JobContext,
): Promise<string[]> {
  const files = await listTarget(target, MARKER_REPOSITORY, signal)
  return files.filter((file) => file.startsWith(prefix)).map((file) => file.slice(prefix.length))
}

/**
 * Creates or deletes the empty marker files "<prefix><name>" on the backup target, according to
 * each entry's `isSet` and in the given order.
 */
export async function setMarkers(
  target: BackupTargetAccess,
  prefix: Prefix,
  wanted: readonly (readonly [name: string, isSet: boolean])[],
  context: JobContext,
): Promise<void> {
  const present = new Set(await readMarkers(target, prefix, context))
  for (const [name, isSet] of wanted) {
    if (isSet === present.has(name)) continue
    if (isSet) await writeFile(target, pathOf(prefix + name), Buffer.alloc(0), context.signal)
    else await deleteFile(target, pathOf(prefix + name), context.signal)
  }
}

/**
 * Throws if the backup target's marker files name another cluster as its writer. `target.writer` is
 * this cluster's ID, and is unset for a read-only target, which needs no check.
 */
export async function requireWriter(
  target: BackupTargetAccess,
  context: JobContext,
): Promise<void> {
  if (!target.writer) return

  const writers = await readMarkers(target, 'writer-', context)
  const otherWriter = writers.find((writer) => writer !== target.writer)
  if (!otherWriter) return

  const error = new BackupError('Denied', 'another cluster writes to the backup target')
  throw new JobError(error, { otherWriter })
}

/**
 * Registers the cluster with the ID `writer` as the backup target's only writer, with a marker
 * file. If another cluster is registered, throws, or with `takeOver` removes that cluster's marker.
 * If two clusters register at once, both markers remain, and the later writes of both are refused.
 */
export async function claimTarget(
  target: BackupTargetAccess,
  writer: string,
  takeOver: boolean,
  context: JobContext,
): Promise<void> {
  if (!takeOver) await requireWriter(target, context)

  const previousWriters = takeOver ? await readMarkers(target, 'writer-', context) : []
  const otherWriters = previousWriters.filter((clusterId) => clusterId !== writer)

  // Each entry is a cluster ID, and whether its marker file should exist.
  const addition = [writer, true] as const
  const removals = otherWriters.map((clusterId) => [clusterId, false] as const)
  await setMarkers(target, 'writer-', [addition, ...removals], context)
}

const tokenPrefix = ({ writer }: BackupTargetAccess): Prefix => `token-${writer}-`

/** Leaves a token for the other nodes. They look for `previous` until the coordinator has it. */
export async function renewToken(
  target: BackupTargetAccess,
  token: string,
  previous: string | undefined,
  context: JobContext,
): Promise<void> {
  const present = await readMarkers(target, tokenPrefix(target), context)
  const outdated = present.filter((one) => one !== token && one !== previous)
  const removals = outdated.map((one) => [one, false] as const)
  await setMarkers(target, tokenPrefix(target), [[token, true], ...removals], context)
}

/** Throws unless this node sees the token that another has left. */
export async function requireToken(
  target: BackupTargetAccess,
  token: string,
  { signal }: JobContext,
): Promise<void> {
  // The file is opened by name, because NFS clients cache listings for up to a minute.
  if (await hashFile(target, pathOf(tokenPrefix(target) + token), signal)) return

  const message =
    'the location holds a separate copy of the backup target; mount the same shared file system at that path on every node, or use S3'

  throw new JobError(new BackupError('Unreachable', message), { isSeparate: true })
}

/** Throws if the backup target is a directory that would be lost with the agent's container. */
export async function requireDurable(
  { location }: BackupTargetAccess,
  { temporaryDirectory }: JobContext,
): Promise<void> {
  if (isS3Location(location) || !(await isEphemeral(location, temporaryDirectory))) return
  throw new BackupError(
    'Denied',
    `${location} is inside the agent's container and would be lost with it; use S3, or mount a share there, with Helm through agent.backupDirs`,
  )
}

/**
 * Throws unless a small test file can be written to the backup target. First creates the reserve
 * file, which sets space aside so that backups can still be deleted when the target is full.
 */
export async function testWrite(target: BackupTargetAccess, { signal }: JobContext): Promise<void> {
  // A small target gets a smaller reserve.
  const shareBytes = Math.floor((await targetBytes(target, signal)) * RESERVE_SHARE)
  const wantedBytes = Math.min(RESERVE_BYTES, shareBytes)
  const reservedBytes = (await listFiles(target, MARKER_REPOSITORY, signal)).get(RESERVE) ?? 0

  // The data is random, because zeros would take no space on a file system that compresses.
  if (reservedBytes < wantedBytes) {
    await writeFile(target, pathOf(RESERVE), randomBytes(wantedBytes), signal)
  }

  await writeFile(target, pathOf(PROBE), randomBytes(PROBE_BYTES), signal)
  await deleteFile(target, pathOf(PROBE), signal)
}

/**
 * Runs a deletion of backups. restic needs space for lock and index files even to delete. So if the
 * target is full, this removes the reserve file kept for that purpose, retries, and recreates it.
 */
export async function withReserve(
  target: BackupTargetAccess,
  context: JobContext,
  deletion: () => Promise<void>,
): Promise<void> {
  try {
    return await deletion()
  } catch (error) {
    if (!isFailure(error, 'Full')) throw error
  }

  await deleteFile(target, pathOf(RESERVE), context.signal)

  try {
    await deletion()
  } catch (error) {
    if (!isFailure(error, 'Full')) throw error
    throw new BackupError(
      'Full',
      'the backup target is too full even for a deletion; add space, or remove other files from it',
    )
  }

  // The write test also recreates the reserve file.
  await testWrite(target, context).catch((err) =>
    context.log.debug({ err }, 'cannot refill the reserve'),
  )
}
