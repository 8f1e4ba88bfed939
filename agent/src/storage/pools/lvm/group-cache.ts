/**
 * Caches the last report of each volume group until the driver changes it, because a snapshot
 * cannot wait for LVM while I/O is suspended.
 */
import { type Clock, createSteadyClock } from '@keelson/shared/runtime'
import { coalesceCalls } from '../coalesce-calls.ts'
import type { LogicalVolume, VolumeGroup } from './report.ts'

/** Maximum age of a reused report. Pools are polled more often than this. */
const MAX_AGE_MS = 30_000

/** Cached reports by group name. */
export interface VolumeGroupCache {
  /** Reads a fresh report. Concurrent callers share one read. */
  read(name: string): Promise<VolumeGroup | undefined>
  /** Returns the cached report, unless it has expired or was invalidated. */
  recent(name: string): Promise<VolumeGroup | undefined>
  /**
   * Runs `change` and invalidates the report. Changes of one group must not overlap. If the only
   * effect is to create the LV `adds`, the cached report is kept with that LV appended.
   */
  whileChanging<T>(name: string, change: () => Promise<T>, adds?: LogicalVolume): Promise<T>
}

/**
 * Creates a cache of the volume group reports that `read` returns. A report is reused until it is
 * `MAX_AGE_MS` old or the group is changed through `whileChanging`.
 */
export function createVolumeGroupCache(
  wallClock: Clock,
  read: (name: string) => Promise<VolumeGroup | undefined>,
): VolumeGroupCache {
  const clock = createSteadyClock(wallClock)
  const reports = new Map<string, { readonly group: VolumeGroup; readonly readAt: number }>()

  /** Incremented when a change starts and when it ends, so odd during a change (a seqlock). */
  const sequences = new Map<string, number>()

  const invalidate = (name: string) => {
    reports.delete(name)
    sequences.set(name, (sequences.get(name) ?? 0) + 1)
  }

  const readFresh = coalesceCalls(async (name) => {
    const startSequence = sequences.get(name) ?? 0
    const readAt = clock.now()
    const group = await read(name)

    // A report that overlapped a change may already be outdated, so it is not cached.
    const startedDuringChange = startSequence % 2 !== 0
    const changedDuringRead = (sequences.get(name) ?? 0) !== startSequence
    if (group && !startedDuringChange && !changedDuringRead) reports.set(name, { group, readAt })
    return group
  })

  return {
    read: readFresh,
    async recent(name) {
      const cached = reports.get(name)
      return cached && clock.now() - cached.readAt <= MAX_AGE_MS ? cached.group : readFresh(name)
    },
    async whileChanging(name, change, addedVolume) {
      const cached = reports.get(name)
      invalidate(name)
      const result = await change().finally(() => invalidate(name))

      // If the change only created one known LV, the previous report plus that LV is still valid.
      if (cached && addedVolume) {
        reports.set(name, {
          ...cached,
          group: { ...cached.group, volumes: [...cached.group.volumes, addedVolume] },
        })
      }

      return result
    },
  }
}
