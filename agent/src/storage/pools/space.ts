/** Checks a pool's free space before an allocation, and empties the trash if needed. */
import { isCode } from '@keelson/shared/errors'
import { checkSpace } from './checks.ts'
import type { PoolConfig, ReclaimOptions, ReclaimResult } from './driver.ts'

/**
 * A cutoff that empties the whole trash, including entries dated in the future after a clock
 * change.
 */
export const ALL_TRASH_CUTOFF = Number.POSITIVE_INFINITY

/** The time up to which removed objects are destroyed by a `reclaim` call at `now`. */
export function trashCutoff(now: number, holdMs: number, { isUrgent }: ReclaimOptions): number {
  return isUrgent ? ALL_TRASH_CUTOFF : now - holdMs
}

/** A planned allocation. */
export interface SpaceRequest {
  /** The purpose, for error messages, such as "volume data". */
  readonly what: string
  readonly neededBytes: number
}

/** A pool's free and reclaimable space. */
export interface Space {
  readonly freeBytes: number
  readonly trashBytes: number
}

/**
 * Runs an action that allocates `neededBytes`, emptying the trash first if the free space is too
 * small. Throws RESOURCE_EXHAUSTED, with the sizes, if that would not be enough.
 */
export async function allocateWithTrashFallback<T>(
  pool: PoolConfig,
  { what, neededBytes }: SpaceRequest,
  space: Space,
  emptyTrash: () => Promise<ReclaimResult>,
  action: () => Promise<T>,
): Promise<T> {
  checkSpace(pool, what, neededBytes, space)
  if (neededBytes > space.freeBytes) await emptyTrash()

  try {
    return await action()
  } catch (error) {
    if (!isCode(error, 'RESOURCE_EXHAUSTED')) throw error

    // A concurrent allocation may have taken the space. Retry once if the trash frees some.
    const { removedCount } = await emptyTrash()
    if (removedCount === 0) throw error
    return action()
  }
}
