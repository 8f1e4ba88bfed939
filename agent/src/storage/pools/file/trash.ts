/**
 * Moves a file pool's deleted volumes and snapshots to a trash directory, and destroys them later.
 * Until then, a mistaken deletion can be undone by moving the file back to its old name. The trash
 * is emptied at once when its space is needed.
 */
import { rename, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { syncDirectory } from '@keelson/shared/exec'
import { isThin, poolReserveBytes } from '@keelson/shared/model'
import { checkSpace } from '../checks.ts'
import type { PoolConfig, PoolState, ReclaimResult } from '../driver.ts'
import { ifExists, wrapSystemErrors } from '../errno.ts'
import { ALL_TRASH_CUTOFF, allocateWithTrashFallback, type SpaceRequest } from '../space.ts'
import type { FileContext } from './context.ts'
import { readImage } from './image.ts'
import {
  parseSnapshotFileName,
  parseTrashFileName,
  parseVolumeFileName,
  type TrashName,
  trashFileName,
} from './names.ts'
import { listPoolSubdirectory, type PoolDirectory } from './pool-directory.ts'
import { findPoolLoops } from './pool-loops.ts'
import { PROBE_PREFIX } from './pool-state.ts'

/** Moves a volume or snapshot file to the trash. Succeeds if the file does not exist. */
export async function moveToTrash(
  context: FileContext,
  directory: PoolDirectory,
  kind: TrashName['kind'],
  fileName: string,
): Promise<void> {
  const sourceDirectory = kind === 'volume' ? directory.volumes : directory.snapshots
  const target = join(directory.trash, trashFileName(kind, fileName, context.clock.now()))
  await wrapSystemErrors(`move ${fileName} to the trash`, () =>
    ifExists(rename(join(sourceDirectory, fileName), target)),
  )
  await syncDirectory(directory.trash)
  await syncDirectory(sourceDirectory)
  context.step(`${kind} in trash`)
}

/** The disk space still taken by the deleted volumes and snapshots in the pool's trash. */
export async function readTrashBytes(pool: PoolConfig, directory: PoolDirectory): Promise<number> {
  let totalBytes = 0
  for (const name of await listPoolSubdirectory(pool, directory, 'trash')) {
    if (parseTrashFileName(name) === undefined) continue

    totalBytes += (await readImage(join(directory.trash, name)))?.allocatedBytes ?? 0
  }

  return totalBytes
}

/**
 * Deletes the files trashed at or before `removedUntil`, and abandoned incomplete files. Skips any
 * file that backs a loop device.
 */
export async function emptyTrash(
  context: FileContext,
  pool: PoolConfig,
  directory: PoolDirectory,
  removedUntil: number,
  signal?: AbortSignal,
): Promise<ReclaimResult> {
  const candidates = [
    ...(await listExpiredTrash(pool, directory, removedUntil)),
    ...(await listAbandonedFiles(context, pool, directory)),
  ]
  if (candidates.length === 0) return { removedCount: 0, freedBytes: 0 }

  const loops = await findPoolLoops(context.runner, directory, (file) => candidates.includes(file))
  const attached = new Set(loops.map((loop) => loop.backingFile))

  let removedCount = 0
  let freedBytes = 0
  for (const path of candidates) {
    signal?.throwIfAborted()
    const image = await readImage(path)

    // Check `busy` again: a retried creation may have reused an abandoned file's path by now.
    if (image === undefined || attached.has(path) || context.busy.has(path)) continue

    await wrapSystemErrors(`remove ${path}`, () => ifExists(unlink(path)))
    removedCount++
    freedBytes += image.allocatedBytes
  }

  return { removedCount, freedBytes }
}

/** The paths of the files that were moved to the trash at or before `removedUntil` (epoch ms). */
async function listExpiredTrash(
  pool: PoolConfig,
  directory: PoolDirectory,
  removedUntil: number,
): Promise<string[]> {
  const names = await listPoolSubdirectory(pool, directory, 'trash')
  const expired = names.filter((name) => {
    const trashed = parseTrashFileName(name)
    return trashed !== undefined && trashed.removedAt <= removedUntil
  })

  return expired.map((name) => join(directory.trash, name))
}

/**
 * The incomplete volume and snapshot files that a crash left in the staging directory `incoming`.
 * Excludes files that this process is still writing (`context.busy`), and the temporary files with
 * which it probes the file system's features.
 */
async function listAbandonedFiles(
  context: FileContext,
  pool: PoolConfig,
  directory: PoolDirectory,
): Promise<string[]> {
  const names = await listPoolSubdirectory(pool, directory, 'incoming')
  return names
    .filter((name) => isIncoming(name) && !name.startsWith(PROBE_PREFIX))
    .map((name) => join(directory.incoming, name))
    .filter((path) => !context.busy.has(path))
}

/**
 * Whether the driver could have created this file in the staging directory `incoming`: as a probe
 * of file system features, or as an incomplete volume or snapshot.
 */
export function isIncoming(name: string): boolean {
  if (name.startsWith(PROBE_PREFIX)) return true
  return (parseVolumeFileName(name) ?? parseSnapshotFileName(name)) !== undefined
}

/** A planned allocation, with the pool's state from before the operation began. */
interface FileSpaceRequest extends SpaceRequest {
  readonly state: PoolState
}

/** Empties the trash if its space is needed. Throws RESOURCE_EXHAUSTED if that is not enough. */
export async function ensureFreeSpace(
  context: FileContext,
  pool: PoolConfig,
  directory: PoolDirectory,
  { what, neededBytes, state }: FileSpaceRequest,
): Promise<void> {
  checkSpace(pool, what, neededBytes, state)
  if (neededBytes > state.freeBytes) await emptyTrash(context, pool, directory, ALL_TRASH_CUTOFF)
}

/**
 * Runs an action that allocates `request.neededBytes` in a file pool. If the free space in
 * `request.state` is too small, first empties the pool's trash of deleted volumes and snapshots.
 */
export async function withSpace(
  context: FileContext,
  pool: PoolConfig,
  directory: PoolDirectory,
  request: FileSpaceRequest,
  action: () => Promise<void>,
): Promise<void> {
  // What a thin pool allocates is a copy, which must leave the reserve to the other volumes.
  const { freeBytes, totalBytes, trashBytes } = request.state
  const reserveBytes = isThin(pool.kind) ? poolReserveBytes(totalBytes) : 0
  const space = { freeBytes: Math.max(0, freeBytes - reserveBytes), trashBytes }

  const emptyAllTrash = () => emptyTrash(context, pool, directory, ALL_TRASH_CUTOFF)
  await allocateWithTrashFallback(pool, request, space, emptyAllTrash, action)
}
