/**
 * Caches the last report of each volume group until the driver changes it, because a snapshot
 * cannot wait for LVM while I/O is suspended.
 */
import { type Clock, createSteadyClock } from '@keelson/shared/runtime'
import { coalesceCalls } from '../coalesce-calls.ts'
import type { LogicalVolume, VolumeGroup } from './report.ts'

/** Longest age of a reading that is used again; pools are looked at more often than that. */
const RECENT_MS = 30_000

/** Cached reports by group name. */
export interface VolumeGroupCache {
  /** Reads a group as it is now; callers that ask at once share one reading. */
  read(name: string): Promise<VolumeGroup | undefined>
  /** The last reading if it still holds as far as this driver knows; a new one otherwise. */
  recent(name: string): Promise<VolumeGroup | undefined>
  /**
   * Changes a group; changes of one group must not overlap. If all it does is to add the volume
   * `adds`, the last reading holds on with that in it.
   */
  whileChanging<T>(name: string, change: () => Promise<T>, adds?: LogicalVolume): Promise<T>
}

/** Caches the results of `read`. */
export function createVolumeGroupCache(
  wall: Clock,
  read: (name: string) => Promise<VolumeGroup | undefined>,
): VolumeGroupCache {
  const clock = createSteadyClock(wall)
  const known = new Map<string, { readonly group: VolumeGroup; readonly readAt: number }>()

  /** Counts beginnings and ends: during a change, of which there is one at a time, it is odd. */
  const changes = new Map<string, number>()

  const noteChange = (name: string) => {
    known.delete(name)
    changes.set(name, (changes.get(name) ?? 0) + 1)
  }

  const readNow = coalesceCalls(async (name) => {
    const before = changes.get(name) ?? 0
    const readAt = clock.now()
    const group = await read(name)
    const isWhole = before % 2 === 0 && (changes.get(name) ?? 0) === before
    if (group && isWhole) known.set(name, { group, readAt })
    return group
  })

  return {
    read: readNow,
    async recent(name) {
      const last = known.get(name)
      return last && clock.now() - last.readAt <= RECENT_MS ? last.group : readNow(name)
    },
    async whileChanging(name, change, adds) {
      const last = known.get(name)
      noteChange(name)
      const result = await change().finally(() => noteChange(name))
      if (last && adds) {
        known.set(name, {
          ...last,
          group: { ...last.group, volumes: [...last.group.volumes, adds] },
        })
      }

      return result
    },
  }
}
