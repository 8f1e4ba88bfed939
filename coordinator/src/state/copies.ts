/** Counts the disks that a replicated write is on. */
import type { Volume } from '@keelson/shared/model'

/** A replicated write is never on fewer disks without a recorded sole copy. */
export const MINIMUM_COPIES = 2

/** The disks that a write needs if there are this many data replicas. */
export function copiesFor(replicaCount: number): number {
  return Math.max(MINIMUM_COPIES, Math.floor(replicaCount / 2) + 1)
}

/** The disks that have each earlier write, unless a sole copy is recorded. */
export function recordedCopies({ status }: Volume): number {
  return status.copies ?? MINIMUM_COPIES
}
