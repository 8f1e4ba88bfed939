/**
 * Moves a file pool's deleted volumes and snapshots to a trash directory, and destroys them later.
 * Until then, a mistaken deletion can be undone by moving the file back to its old name. The trash
 * is emptied at once when its space is needed.
 */
import { rename, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { syncDirectory } from '@keelson/shared/exec'
import { checkSpace } from '../checks.ts'
import type { PoolConfig, PoolState, ReclaimResult } from '../driver.ts'
import { ifExists, wrapSystemErrors } from '../errno.ts'
import { ALL_TRASH_CUTOFF, type SpaceRequest, takeSpace } from '../space.ts'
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

/** Moves a file of the pool into its trash; one that is gone already stays gone. */
export async function moveToTrash(
  context: FileContext,
  directory: PoolDirectory,
  kind: TrashName['kind'],
  fileName: string,
): Promise<void> {
  const part = kind === 'volume' ? directory.volumes : directory.snapshots
  const target = join(directory.trash, trashFileName(kind, fileName, context.clock.now()))
  await wrapSystemErrors(`move ${fileName} to the trash`, () =>
    ifExists(rename(join(part, fileName), target)),
  )
  await syncDirectory(directory.trash)
  await syncDirectory(part)
  context.step(`${kind} in trash`)
}

/** Space the trash holds. */
export async function readTrashBytes(pool: PoolConfig, directory: PoolDirectory): Promise<number> {
  let totalBytes = 0
  for (const name of await listPoolSubdirectory(pool, directory, 'trash')) {
    if (parseTrashFileName(name) === undefined) continue

    totalBytes += (await readImage(join(directory.trash, name)))?.allocatedBytes ?? 0
  }

  return totalBytes
}

/**
 * Destroys what was removed until a moment, and unfinished files no call is working on. A file that
 * is attached as a device is left, whatever its name says.
 */
export async function emptyTrash(
  context: FileContext,
  pool: PoolConfig,
  directory: PoolDirectory,
  removedUntil: number,
  signal?: AbortSignal,
): Promise<ReclaimResult> {
  const due = [
    ...(await dueTrash(pool, directory, removedUntil)),
    ...(await unfinished(context, pool, directory)),
  ]
  if (due.length === 0) return { removedCount: 0, freedBytes: 0 }

  const loops = await findPoolLoops(context.runner, directory, (file) => due.includes(file))
  const attached = new Set(loops.map((loop) => loop.backingFile))
  let removedCount = 0
  let freedBytes = 0
  for (const path of due) {
    signal?.throwIfAborted()
    const image = await readImage(path)
    if (image === undefined || attached.has(path) || context.busy.has(path)) continue

    await wrapSystemErrors(`remove ${path}`, () => ifExists(unlink(path)))
    removedCount++
    freedBytes += image.allocatedBytes
  }

  return { removedCount, freedBytes }
}

async function dueTrash(
  pool: PoolConfig,
  directory: PoolDirectory,
  removedUntil: number,
): Promise<string[]> {
  const names = await listPoolSubdirectory(pool, directory, 'trash')
  const due = names.filter((name) => {
    const trashed = parseTrashFileName(name)
    return trashed !== undefined && trashed.removedAt <= removedUntil
  })

  return due.map((name) => join(directory.trash, name))
}

/** Files of ours in `incoming` that a crash left; a call under way is not disturbed. */
async function unfinished(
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

/** Whether a name in `incoming` is one of ours. */
export function isIncoming(name: string): boolean {
  if (name.startsWith(PROBE_PREFIX)) return true
  return (parseVolumeFileName(name) ?? parseSnapshotFileName(name)) !== undefined
}

/** Space that something needs, and how much there was when it began. */
interface RoomRequest extends SpaceRequest {
  readonly state: PoolState
}

/** Empties the trash if that frees enough space, and otherwise throws an error with the sizes. */
export async function ensureFreeSpace(
  context: FileContext,
  pool: PoolConfig,
  directory: PoolDirectory,
  { what, neededBytes, state }: RoomRequest,
): Promise<void> {
  checkSpace(pool, what, neededBytes, state)
  if (neededBytes > state.freeBytes) await emptyTrash(context, pool, directory, ALL_TRASH_CUTOFF)
}

/** See `takeSpace`. */
export async function withSpace(
  context: FileContext,
  pool: PoolConfig,
  directory: PoolDirectory,
  request: RoomRequest,
  action: () => Promise<void>,
): Promise<void> {
  const empty = () => emptyTrash(context, pool, directory, ALL_TRASH_CUTOFF)
  await takeSpace(pool, request, request.state, empty, action)
}
