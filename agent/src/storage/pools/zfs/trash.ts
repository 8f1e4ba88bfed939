/**
 * Destroys a ZFS pool's deleted volumes and snapshots after they have waited in the trash, or at
 * once when their space is needed. Until then, a mistaken deletion can be undone by renaming the
 * dataset back. ZFS keeps a volume as long as it has snapshots, and a snapshot as long as it has
 * clones. So a deleted volume that cannot go yet is emptied down to its latest snapshot (a husk);
 * if that snapshot has a clone, the clone takes over all snapshots (`zfs promote`) and the volume
 * goes. Only exactly named datasets are destroyed, never their descendants.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { sleep } from '@keelson/shared/runtime'
import type { PoolConfig, ReclaimResult } from '../driver.ts'
import { ALL_TRASH_CUTOFF, type SpaceRequest, takeSpace } from '../space.ts'
import { runZfsTool } from './command.ts'
import { findSnapshotClones, snapshotsOn, type ZfsPoolContents } from './contents.ts'
import type { ZfsContext } from './context.ts'
import type { Dataset } from './dataset.ts'
import { huskName, zpoolOf } from './names.ts'
import { openPool } from './open-pool.ts'

const DESTROY_TRIES = 5
const BUSY_MS = 100

/** Space the trash holds. */
export function trashBytes(contents: ZfsPoolContents): number {
  return contents.trash.reduce((sum, item) => sum + item.dataset.ownBytes, 0)
}

/** Destroys what was removed until a moment, and husks that nothing needs any more. */
export function emptyTrash(
  context: ZfsContext,
  pool: PoolConfig,
  removedUntil: number,
  signal?: AbortSignal,
): Promise<ReclaimResult> {
  return context.trashQueue.run(pool.uid, async () => {
    let removedCount = 0
    let freedBytes = 0

    // What one round takes away may have held something else; each round removes a dataset.
    for (;;) {
      const round = await emptyOnce(context, await openPool(context, pool), removedUntil, signal)
      removedCount += round.removedCount
      freedBytes += round.freedBytes
      if (!round.again) return { removedCount, freedBytes }
    }
  })
}

async function emptyOnce(
  context: ZfsContext,
  contents: ZfsPoolContents,
  removedUntil: number,
  signal: AbortSignal | undefined,
) {
  const due = contents.trash.filter((item) => item.removedAt <= removedUntil)
  const destroyed = new Set<Dataset>()
  let removedCount = 0
  let freedBytes = 0
  let again = false

  const count = (dataset: Dataset) => {
    removedCount++
    freedBytes += dataset.ownBytes
  }

  for (const { dataset } of due.filter((item) => item.dataset.type === 'snapshot')) {
    signal?.throwIfAborted()
    if (findSnapshotClones(contents, dataset.name).length > 0) continue
    if (!(await destroy(context, dataset.name))) continue

    destroyed.add(dataset)
    count(dataset)
  }

  const removed = due.map((item) => item.dataset).filter((dataset) => dataset.type === 'volume')
  for (const dataset of [...removed, ...contents.husks]) {
    signal?.throwIfAborted()
    const isHusk = contents.husks.includes(dataset)
    const kept = snapshotsOn(contents, dataset.name).filter((item) => !destroyed.has(item))
    const outcome = await discard(context, contents, dataset, kept, isHusk)
    if (outcome !== 'kept' && !isHusk) count(dataset)
    if (outcome === 'promoted') again = true
  }

  return { removedCount, freedBytes, again }
}

/** Gets rid of a removed volume, or of as much of it as its snapshots allow. */
async function discard(
  context: ZfsContext,
  contents: ZfsPoolContents,
  dataset: Dataset,
  snapshots: readonly Dataset[],
  isHusk: boolean,
): Promise<'destroyed' | 'promoted' | 'emptied' | 'kept'> {
  const latest = snapshots.at(-1)
  if (latest === undefined) return (await destroy(context, dataset.name)) ? 'destroyed' : 'kept'

  const [heir] = findSnapshotClones(contents, latest.name)
  if (heir !== undefined && (await succeeds(context, ['promote', heir.name]))) {
    context.step('clone promoted')

    // What hung on the volume hangs on its clone now.
    return (await destroy(context, dataset.name)) ? 'promoted' : 'kept'
  }

  if (isHusk) return 'kept'

  const release = ['set', 'refreservation=none', 'volmode=none', dataset.name]
  if (!(await succeeds(context, release))) return 'kept'
  if (!(await succeeds(context, ['rollback', latest.name]))) return 'kept'

  const uid = dataset.marks.volume ?? ''
  const base = contents.base.name
  const husk = `${base}/${huskName(dataset.guid, uid)}`
  return (await succeeds(context, ['rename', dataset.name, husk])) ? 'emptied' : 'kept'
}

/** Destroys one dataset that nothing depends on; false when something does, or it is in use. */
async function destroy(context: ZfsContext, name: string): Promise<boolean> {
  for (let tries = 1; ; tries++) {
    const refusal = await findRefusal(context, ['destroy', name])
    if (refusal === undefined) break

    // udev looks into a device whenever its name has changed.
    if (!refusal.message.includes('busy') || tries === DESTROY_TRIES) return false

    await sleep(context.clock, BUSY_MS)
  }

  context.step('dataset destroyed')
  return true
}

/**
 * Runs `zfs` on something removed. What ZFS refuses is left for a later time: it is open, or a
 * person made a snapshot or clone of it.
 */
async function findRefusal(
  context: ZfsContext,
  args: readonly string[],
): Promise<KeelsonError | undefined> {
  try {
    await runZfsTool(context.runner, 'zfs', args)
    return undefined
  } catch (error) {
    const refusals = ['FAILED_PRECONDITION', 'NOT_FOUND', 'ALREADY_EXISTS', 'RESOURCE_EXHAUSTED']
    if (error instanceof KeelsonError && refusals.includes(error.code)) return error
    throw error
  }
}

async function succeeds(context: ZfsContext, args: readonly string[]): Promise<boolean> {
  return (await findRefusal(context, args)) === undefined
}

/** See `takeSpace`. */
export async function withSpace<T>(
  context: ZfsContext,
  pool: PoolConfig,
  contents: ZfsPoolContents,
  request: SpaceRequest,
  action: () => Promise<T>,
): Promise<T> {
  const space = { freeBytes: contents.base.availableBytes, trashBytes: trashBytes(contents) }
  return takeSpace(pool, request, space, () => freeSpace(context, pool), action)
}

/** Empties the trash and waits until ZFS has given back the space, which it does afterwards. */
async function freeSpace(context: ZfsContext, pool: PoolConfig): Promise<ReclaimResult> {
  const reclaimed = await emptyTrash(context, pool, ALL_TRASH_CUTOFF)
  await runZfsTool(context.runner, 'zpool', ['wait', '-t', 'free', zpoolOf(pool.path)])
  return reclaimed
}
