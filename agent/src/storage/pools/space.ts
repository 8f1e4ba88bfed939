/** Checks a pool's free space before an allocation, and empties the trash if needed. */
import { isCode } from '@keelson/shared/errors'
import { checkSpace } from './checks.ts'
import type { PoolConfig, ReclaimResult } from './driver.ts'

/**
 * A cutoff that empties the whole trash, including entries dated in the future after a clock
 * change.
 */
export const ALL_TRASH_CUTOFF = Number.POSITIVE_INFINITY

/** What is about to be written. */
export interface SpaceRequest {
  /** For messages: "volume data". */
  readonly what: string
  readonly neededBytes: number
}

/** What a pool has to give. */
export interface Space {
  readonly freeBytes: number
  readonly trashBytes: number
}

/**
 * Acts where `neededBytes` more will be taken: refuses with numbers what cannot be had, and empties
 * the trash for what can only be had so.
 */
export async function takeSpace<T>(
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

    // Others took the space meanwhile, and some may have been removed since.
    const { removedCount } = await emptyTrash()
    if (removedCount === 0) throw error
    return action()
  }
}
