/**
 * Renames an LVM pool's deleted volumes and snapshots into a trash, and destroys them later. Until
 * then, a mistaken deletion can be undone with `lvrename` to the old name. The trash is emptied at
 * once when its space is needed.
 */
import { isCode } from '@keelson/shared/errors'
import type { CallOptions, PoolConfig, ReclaimResult } from '../driver.ts'
import { ALL_TRASH_CUTOFF, type SpaceRequest, takeSpace } from '../space.ts'
import type { LvmPoolContents, StoredItem } from './contents.ts'
import type { LvmContext } from './context.ts'
import { FROZEN_PREFIX, trashName } from './names.ts'
import { openPool } from './open-pool.ts'
import type { LogicalVolume } from './report.ts'
import { freeBytes, takenBytes, trashBytes } from './sizes.ts'

/** The number of names that safely fits on one command line. */
const MOST_NAMES = 100

/** See StorageDriver.reclaim. */
export function reclaim(
  context: LvmContext,
  pool: PoolConfig,
  { signal }: CallOptions,
): Promise<ReclaimResult> {
  return emptyTrash(context, pool, context.clock.now() - context.trashHoldMs, signal)
}

/** Puts an inactive volume or snapshot into the trash. */
export async function moveToTrash(
  context: LvmContext,
  { group }: LvmPoolContents,
  item: StoredItem,
): Promise<void> {
  const { name } = item.volume
  const target = trashName(name, context.clock.now(), takenBytes(item))
  await context.change(group.name, ['lvrename', group.name, name, target])
  context.step('moved to trash')
}

/** Destroys what was removed until a moment, and unfinished volumes no call is working on. */
export async function emptyTrash(
  context: LvmContext,
  pool: PoolConfig,
  removedUntil: number,
  signal?: AbortSignal,
): Promise<ReclaimResult> {
  signal?.throwIfAborted()
  const before = await openPool(context, pool)
  const due = [
    ...before.trash.filter((item) => item.removedAt <= removedUntil),
    ...before.unfinished
      .filter(({ name }) => !context.busy.has(`${before.group.name}/${name}`))
      .map((volume) => ({ volume, takenBytes: takenBytes({ marks: {}, volume }) })),
  ]
  if (due.length === 0) return { removedCount: 0, freedBytes: 0 }

  const volumes = due.map((item) => item.volume)
  await destroyLogicalVolumes(context, pool, before.group.name, volumes, signal)

  const left = new Set((await openPool(context, pool)).group.volumes.map((volume) => volume.name))
  const gone = due.filter((item) => !left.has(item.volume.name))
  return {
    removedCount: gone.length,
    freedBytes: gone.reduce((sum, item) => sum + item.takenBytes, 0),
  }
}

/**
 * Destroys the pool's logical volumes by name. LVM rechecks the pool's tag, and keeps volumes that
 * are open or have foreign snapshots, because its prompts are never confirmed.
 */
export async function destroyLogicalVolumes(
  context: LvmContext,
  pool: PoolConfig,
  group: string,
  volumes: readonly Pick<LogicalVolume, 'name' | 'isActive'>[],
  signal?: AbortSignal,
): Promise<void> {
  for (let start = 0; start < volumes.length; start += MOST_NAMES) {
    signal?.throwIfAborted()
    const some = volumes.slice(start, start + MOST_NAMES)
    await context.changeTogether(group, async (run) => {
      const idle = some.filter(({ name }) => !context.busy.has(`${group}/${name}`))
      const isFrozen = ({ name }: { readonly name: string }) => name.startsWith(FROZEN_PREFIX)
      const frozen = idle.filter(isFrozen)
      const others = idle.filter((volume) => !isFrozen(volume))
      const active = others.filter((volume) => volume.isActive)
      // A frozen view is active as long as its volume, so it goes as it is.
      if (frozen.length > 0) {
        await unlessHeld(run(['lvremove', '--yes', ...selection(pool, frozen), group]))
      }

      if (active.length > 0) {
        await unlessHeld(run(['lvchange', '--activate', 'n', ...selection(pool, active), group]))
      }

      if (others.length > 0) await unlessHeld(run(['lvremove', ...selection(pool, others), group]))
    })
    context.step('trash destroyed')
  }
}

/** Arguments that select logical volumes by name, only if they are the pool's. */
function selection(pool: PoolConfig, volumes: readonly { readonly name: string }[]): string[] {
  const anyName = volumes.map(({ name }) => `lv_name="${name}"`).join(' || ')
  return ['--select', `lv_tags="keelson.pool=${pool.uid}" && (${anyName})`]
}

/** What cannot be destroyed now is left for a later time. */
async function unlessHeld(run: Promise<void>): Promise<void> {
  try {
    await run
  } catch (error) {
    if (!isCode(error, 'FAILED_PRECONDITION') && !isCode(error, 'NOT_FOUND')) throw error
  }
}

/** See `takeSpace`. */
export async function withSpace<T>(
  context: LvmContext,
  pool: PoolConfig,
  contents: LvmPoolContents,
  request: SpaceRequest,
  action: () => Promise<T>,
): Promise<T> {
  const space = { freeBytes: freeBytes(contents), trashBytes: trashBytes(contents) }
  return takeSpace(pool, request, space, () => emptyTrash(context, pool, ALL_TRASH_CUTOFF), action)
}
