/**
 * Renames an LVM pool's deleted volumes and snapshots into a trash, and destroys them later. Until
 * then, a mistaken deletion can be undone with `lvrename` to the old name. The trash is emptied at
 * once when its space is needed.
 */
import { isCode } from '@keelson/shared/errors'
import type { PoolConfig, ReclaimOptions, ReclaimResult } from '../driver.ts'
import {
  ALL_TRASH_CUTOFF,
  allocateWithTrashFallback,
  type SpaceRequest,
  trashCutoff,
} from '../space.ts'
import type { LvmPoolContents, StoredItem } from './contents.ts'
import type { LvmContext } from './context.ts'
import { COW_PREFIX, trashName } from './names.ts'
import { openPool } from './open-pool.ts'
import type { LogicalVolume } from './report.ts'
import { allocatedBytesOf, freeBytes, trashBytes } from './sizes.ts'

/** The number of names that safely fits on one command line. */
const MAX_NAMES_PER_COMMAND = 100

/**
 * Destroys LVs that have been in the trash for `trashHoldMs` or longer, and abandoned temporary
 * LVs.
 */
export function reclaim(
  context: LvmContext,
  pool: PoolConfig,
  options: ReclaimOptions,
): Promise<ReclaimResult> {
  const removedUntil = trashCutoff(context.clock.now(), context.trashHoldMs, options)
  return emptyTrash(context, pool, removedUntil, options.signal)
}

/** Puts an inactive volume or snapshot into the trash. */
export async function moveToTrash(
  context: LvmContext,
  { group }: LvmPoolContents,
  item: StoredItem,
): Promise<void> {
  const { name } = item.volume
  const target = trashName(name, context.clock.now(), allocatedBytesOf(item))
  await context.change(group.name, ['lvrename', group.name, name, target])
  context.step('moved to trash')
}

/** Destroys the LVs trashed at or before `removedUntil`, and abandoned temporary LVs. */
export async function emptyTrash(
  context: LvmContext,
  pool: PoolConfig,
  removedUntil: number,
  signal?: AbortSignal,
): Promise<ReclaimResult> {
  signal?.throwIfAborted()
  const contents = await openPool(context, pool)
  const expired = contents.trash.filter((item) => item.removedAt <= removedUntil)

  // A temporary LV that no running call has marked as busy was left by a crash or a failure. Its
  // space is computed from the LV alone, without tags (`marks`).
  const abandoned = contents.unfinished
    .filter(({ name }) => !context.busy.has(`${contents.group.name}/${name}`))
    .map((volume) => ({ volume, takenBytes: allocatedBytesOf({ marks: {}, volume }) }))

  const candidates = [...expired, ...abandoned]
  if (candidates.length === 0) return { removedCount: 0, freedBytes: 0 }

  const volumes = candidates.map((item) => item.volume)
  await destroyLogicalVolumes(context, pool, contents.group.name, volumes, signal)

  // LVs in use are skipped without an error, so read the group again to see which are gone.
  const remainingNames = new Set(
    (await openPool(context, pool)).group.volumes.map((volume) => volume.name),
  )

  const destroyed = candidates.filter((item) => !remainingNames.has(item.volume.name))
  return {
    removedCount: destroyed.length,
    freedBytes: destroyed.reduce((sum, item) => sum + item.takenBytes, 0),
  }
}

/**
 * Destroys the named LVs in batches, skipping any that a running call has marked as busy.
 *
 * Two safeguards apply. The commands select only LVs that have this pool's tag. And LVM keeps an LV
 * that is open or has unmanaged snapshots, because its prompts about them are never confirmed.
 */
export async function destroyLogicalVolumes(
  context: LvmContext,
  pool: PoolConfig,
  group: string,
  volumes: readonly Pick<LogicalVolume, 'name' | 'isActive'>[],
  signal?: AbortSignal,
): Promise<void> {
  for (let start = 0; start < volumes.length; start += MAX_NAMES_PER_COMMAND) {
    signal?.throwIfAborted()
    const batch = volumes.slice(start, start + MAX_NAMES_PER_COMMAND)
    await context.changeTogether(group, async (run) => {
      const idle = batch.filter(({ name }) => !context.busy.has(`${group}/${name}`))
      const isCowSnapshot = ({ name }: { readonly name: string }) => name.startsWith(COW_PREFIX)
      const cowSnapshots = idle.filter(isCowSnapshot)
      const others = idle.filter((volume) => !isCowSnapshot(volume))
      const active = others.filter((volume) => volume.isActive)

      // A COW snapshot cannot be deactivated without its origin, so it is removed while active.
      if (cowSnapshots.length > 0) {
        await skipIfInUse(run(['lvremove', '--yes', ...selectArgs(pool, cowSnapshots), group]))
      }

      if (active.length > 0) {
        await skipIfInUse(run(['lvchange', '--activate', 'n', ...selectArgs(pool, active), group]))
      }

      if (others.length > 0) {
        await skipIfInUse(run(['lvremove', ...selectArgs(pool, others), group]))
      }
    })
    context.step('trash destroyed')
  }
}

/** Arguments that select logical volumes by name, only if they are the pool's. */
function selectArgs(pool: PoolConfig, volumes: readonly { readonly name: string }[]): string[] {
  const anyName = volumes.map(({ name }) => `lv_name="${name}"`).join(' || ')
  return ['--select', `lv_tags="keelson.pool=${pool.uid}" && (${anyName})`]
}

/** Ignores failures for LVs that are in use or already gone. A later `reclaim` retries. */
async function skipIfInUse(command: Promise<void>): Promise<void> {
  try {
    await command
  } catch (error) {
    if (!isCode(error, 'FAILED_PRECONDITION') && !isCode(error, 'NOT_FOUND')) throw error
  }
}

/**
 * Runs an action that allocates `request.neededBytes` in an LVM pool. If free space is short, first
 * destroys the deleted LVs in the pool's trash. Throws RESOURCE_EXHAUSTED if that is not enough.
 */
export async function withSpace<T>(
  context: LvmContext,
  pool: PoolConfig,
  contents: LvmPoolContents,
  request: SpaceRequest,
  action: () => Promise<T>,
): Promise<T> {
  const space = { freeBytes: freeBytes(contents), trashBytes: trashBytes(contents) }
  return allocateWithTrashFallback(
    pool,
    request,
    space,
    () => emptyTrash(context, pool, ALL_TRASH_CUTOFF),
    action,
  )
}
