/**
 * Destroys a ZFS pool's deleted volumes and snapshots after they have waited in the trash, or at
 * once when their space is needed. Until then, a mistaken deletion can be undone by renaming the
 * dataset back. ZFS keeps a volume as long as it has snapshots, and a snapshot as long as it has
 * clones. So a deleted volume with snapshots is rolled back to the latest and kept as a "husk". If
 * that snapshot has a clone, the clone takes over all snapshots (`zfs promote`) and the volume is
 * destroyed. Only exactly named datasets are destroyed, never their descendants.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { sleep } from '@keelson/shared/runtime'
import type { PoolConfig, ReclaimResult } from '../driver.ts'
import { ALL_TRASH_CUTOFF, allocateWithTrashFallback, type SpaceRequest } from '../space.ts'
import { runZfsTool } from './command.ts'
import { findSnapshotClones, snapshotsOn, type ZfsPoolContents } from './contents.ts'
import type { ZfsContext } from './context.ts'
import type { Dataset } from './dataset.ts'
import { huskName, zpoolOf } from './names.ts'
import { openPool } from './open-pool.ts'

const DESTROY_TRIES = 5
const BUSY_RETRY_MS = 100

/** The space that destroying the pool's deleted volumes and snapshots would free. */
export function trashBytes(contents: ZfsPoolContents): number {
  return contents.trash.reduce((sum, item) => sum + item.dataset.ownBytes, 0)
}

/**
 * Destroys the datasets trashed at or before `removedUntil`, and deleted volumes that no snapshot
 * needs any more.
 */
export function emptyTrash(
  context: ZfsContext,
  pool: PoolConfig,
  removedUntil: number,
  signal?: AbortSignal,
): Promise<ReclaimResult> {
  return context.trashQueue.run(pool.uid, async () => {
    let removedCount = 0
    let freedBytes = 0

    // Promoting a clone moves snapshots, which can make more datasets destroyable, so a round that
    // promoted one asks for another. The loop ends, because each such round also destroys a volume.
    for (;;) {
      const round = await emptyTrashOnce(
        context,
        await openPool(context, pool),
        removedUntil,
        signal,
      )

      removedCount += round.removedCount
      freedBytes += round.freedBytes
      if (!round.again) return { removedCount, freedBytes }
    }
  })
}

/**
 * Makes one pass over the datasets trashed at or before `removedUntil`, and returns the number and
 * size of those reclaimed. `again` is true if a clone was promoted, in which case another pass may
 * reclaim more.
 */
async function emptyTrashOnce(
  context: ZfsContext,
  contents: ZfsPoolContents,
  removedUntil: number,
  signal: AbortSignal | undefined,
) {
  const expired = contents.trash.filter((item) => item.removedAt <= removedUntil)
  const destroyedSnapshots = new Set<Dataset>()
  let removedCount = 0
  let freedBytes = 0
  let hasPromotedClone = false

  const countRemoved = (dataset: Dataset) => {
    removedCount++
    freedBytes += dataset.ownBytes
  }

  // Snapshots go first, because ZFS cannot destroy a volume that has any. A snapshot with clones
  // must stay.
  for (const { dataset } of expired.filter((item) => item.dataset.type === 'snapshot')) {
    signal?.throwIfAborted()
    if (findSnapshotClones(contents, dataset.name).length > 0) continue
    if (!(await destroyDataset(context, dataset.name))) continue

    destroyedSnapshots.add(dataset)
    countRemoved(dataset)
  }

  const expiredVolumes = expired
    .map((item) => item.dataset)
    .filter((dataset) => dataset.type === 'volume')

  // A "husk" is a deleted volume that an earlier pass emptied and counted, but had to keep for its
  // snapshots. Those may be gone by now, so husks are tried again, without being counted twice.
  for (const dataset of [...expiredVolumes, ...contents.husks]) {
    signal?.throwIfAborted()
    const isHusk = contents.husks.includes(dataset)
    const remainingSnapshots = snapshotsOn(contents, dataset.name).filter(
      (item) => !destroyedSnapshots.has(item),
    )

    const outcome = await reclaimVolume(context, contents, dataset, remainingSnapshots, isHusk)
    if (outcome !== 'kept' && !isHusk) countRemoved(dataset)
    if (outcome === 'promoted') hasPromotedClone = true
  }

  return { removedCount, freedBytes, again: hasPromotedClone }
}

/**
 * Frees the space of a deleted volume, given its remaining `snapshots`, oldest first. ZFS cannot
 * destroy a volume that has snapshots, so the outcome is one of:
 *
 * - `destroyed`: the volume had no snapshots.
 * - `promoted`: a clone took over the snapshots, and the volume was then destroyed.
 * - `emptied`: the volume became a "husk", which holds only the data of its snapshots.
 * - `kept`: ZFS refused a step, or the volume already is a husk (`isHusk`).
 */
async function reclaimVolume(
  context: ZfsContext,
  contents: ZfsPoolContents,
  dataset: Dataset,
  snapshots: readonly Dataset[],
  isHusk: boolean,
): Promise<'destroyed' | 'promoted' | 'emptied' | 'kept'> {
  const latestSnapshot = snapshots.at(-1)
  if (latestSnapshot === undefined) {
    return (await destroyDataset(context, dataset.name)) ? 'destroyed' : 'kept'
  }

  const [clone] = findSnapshotClones(contents, latestSnapshot.name)
  if (clone !== undefined && (await tryZfs(context, ['promote', clone.name]))) {
    context.step('clone promoted')

    // The volume's snapshots now belong to the clone.
    return (await destroyDataset(context, dataset.name)) ? 'promoted' : 'kept'
  }

  if (isHusk) return 'kept'

  // Drop the volume's reservation, its device, and all data written since the latest snapshot.
  const releaseArgs = ['set', 'refreservation=none', 'volmode=none', dataset.name]
  if (!(await tryZfs(context, releaseArgs))) return 'kept'
  if (!(await tryZfs(context, ['rollback', latestSnapshot.name]))) return 'kept'

  const uid = dataset.marks.volume ?? ''
  const base = contents.base.name
  const husk = `${base}/${huskName(dataset.guid, uid)}`
  return (await tryZfs(context, ['rename', dataset.name, husk])) ? 'emptied' : 'kept'
}

/** Destroys one dataset. Returns false if it has dependents or is in use. */
async function destroyDataset(context: ZfsContext, name: string): Promise<boolean> {
  for (let tries = 1; ; tries++) {
    const refusal = await runCatchingRefusal(context, ['destroy', name])
    if (refusal === undefined) break

    // Retry while busy: udev briefly opens a device after each rename.
    if (!refusal.message.includes('busy') || tries === DESTROY_TRIES) return false

    await sleep(context.clock, BUSY_RETRY_MS)
  }

  context.step('dataset destroyed')
  return true
}

/**
 * Runs a `zfs` command on a dataset in the trash. Returns undefined on success, and returns the
 * error if ZFS refuses, for example because the dataset is open or has a manual snapshot or clone.
 * A later `reclaim` retries those cases. Other errors are thrown.
 */
async function runCatchingRefusal(
  context: ZfsContext,
  args: readonly string[],
): Promise<KeelsonError | undefined> {
  try {
    await runZfsTool(context.runner, 'zfs', args)
    return undefined
  } catch (error) {
    const refusalCodes = [
      'FAILED_PRECONDITION',
      'NOT_FOUND',
      'ALREADY_EXISTS',
      'RESOURCE_EXHAUSTED',
    ]
    if (error instanceof KeelsonError && refusalCodes.includes(error.code)) return error
    throw error
  }
}

/**
 * Runs a `zfs` command. Returns true on success, and false if ZFS refuses, as for a busy dataset.
 */
async function tryZfs(context: ZfsContext, args: readonly string[]): Promise<boolean> {
  return (await runCatchingRefusal(context, args)) === undefined
}

/**
 * Runs an action that allocates `request.neededBytes` in a ZFS pool. If free space is short, first
 * destroys the deleted datasets in the pool's trash. Throws RESOURCE_EXHAUSTED if that is not
 * enough.
 */
export async function withSpace<T>(
  context: ZfsContext,
  pool: PoolConfig,
  contents: ZfsPoolContents,
  request: SpaceRequest,
  action: () => Promise<T>,
): Promise<T> {
  const space = { freeBytes: contents.base.availableBytes, trashBytes: trashBytes(contents) }
  return allocateWithTrashFallback(pool, request, space, () => freeSpace(context, pool), action)
}

/** Empties the trash and waits for the space, which ZFS frees asynchronously. */
async function freeSpace(context: ZfsContext, pool: PoolConfig): Promise<ReclaimResult> {
  const reclaimed = await emptyTrash(context, pool, ALL_TRASH_CUTOFF)
  await runZfsTool(context.runner, 'zpool', ['wait', '-t', 'free', zpoolOf(pool.path)])
  return reclaimed
}
